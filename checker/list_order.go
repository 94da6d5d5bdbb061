package checker

// listOrders is the order of the appends to each list, as its longest read shows it.
type listOrders struct {
	longest  []int32   // by key: the read, or None
	elements [][]int32 // by key: the append of each element of that read; None if there is none
	before   []int32   // by append: its predecessor, or None. Unread appends follow the last one read
	repeated []int32   // by key: the index of the first repeated element, or None
}

// newListOrders derives the list orders from x. If the history is unsupported, it sets x.unsupported and returns nil.
func newListOrders(x *index) *listOrders {
	keys := len(x.keys)
	o := &listOrders{
		longest: nones(keys), elements: make([][]int32, keys), before: nones(len(x.key)), repeated: nones(keys),
	}
	first := nones(keys)
	for i := range int32(len(x.key)) {
		if !x.is(i, reading|writing) {
			continue
		}
		op, key := &x.history.Operations[i], x.key[i]
		if first[key] == None {
			first[key] = i
		}
		switch other := first[key]; {
		case x.is(i, listing) != x.is(other, listing):
			x.unsupported = x.locate(int(other)) + " and " + x.locate(int(i)) + " use " + clip(op.Key) +
				" as a list and as a single value; only linearizability is decided for such a key"
			return nil
		case op.Kind == Append && x.versions.duplicates[i] != nil:
			x.unsupported = x.locate(int(i)) + " and " + x.locate(int(x.versions.duplicates[i][1])) + " append " +
				clip(op.Version) + " to " + clip(op.Key) + "; give every append a unique element"
			return nil
		case op.Kind == ReadList:
			if r := o.longest[key]; r == None || len(op.List.encoded) > len(x.history.Operations[r].List.encoded) {
				o.longest[key] = i
			}
		}
	}
	o.chain(x)
	return o
}

// chain resolves each element to its append and fills in before.
func (o *listOrders) chain(x *index) {
	seen := make([]bool, len(x.key))
	last := nones(len(o.longest))
	for key, read := range o.longest {
		if read == None {
			continue
		}
		for element := range x.history.Operations[read].List.All() {
			w := x.versions.find(x, int32(key), element)
			switch {
			case w == None:
			case !seen[w]:
				seen[w], o.before[w], last[key] = true, last[key], w
			case o.repeated[key] == None:
				o.repeated[key] = int32(len(o.elements[key]))
			}
			o.elements[key] = append(o.elements[key], w)
		}
	}
	for i := range int32(len(x.key)) {
		if x.is(i, listing) && x.is(i, writing) && !seen[i] {
			o.before[i] = last[x.key[i]]
		}
	}
}

// linkList makes the links of an append, or of a read of a list.
func (l *linker) linkList(t, i int32) {
	switch before := l.orders.before[i]; {
	case l.is(i, reading):
		l.linkElements(t, i)
	case before == None:
	case l.transaction[before] != t:
		l.add(appended, i, before)
	case before > i:
		l.add(incompatible, l.orders.longest[l.key[i]], i)
	}
}

func (l *linker) linkElements(t, read int32) {
	key, list := l.key[read], l.history.Operations[read].List
	if longest := l.orders.longest[key]; !l.history.Operations[longest].List.HasPrefix(list) {
		l.add(incompatible, read, longest)
		return
	}
	length := int32(0)
	for range list.All() {
		length++
	}
	if twice := l.orders.repeated[key]; twice != None && twice < length {
		l.add(incompatible, read, read)
		return
	}
	elements, own := l.orders.elements[key][:length], l.ownWrite(t, read)
	last := int32(None)
	for _, w := range elements {
		switch {
		case w == None:
			l.add(unwritten, read, None)
			return
		case last != None && l.transaction[last] != l.transaction[w] && (l.transaction[last] != t || last > read):
			l.add(contained, read, last)
		}
		last = w
	}
	switch {
	case own != None && last != own:
		l.add(notOwn, read, own)
	case own != None:
	case last != None && l.is(last, replaced) && l.transaction[last] != t:
		l.add(intermediate, read, last)
	default:
		l.add(returned, read, last)
	}
}
