package checker

// listOrders holds the order of the appends to each list, which is taken from the longest result of any read of that
// list.
type listOrders struct {
	longest  []int32   // by key: the read, or None
	elements [][]int32 // by key: the append of each element of that read; None if there is none
	before   []int32   // by append: its predecessor, or None. Unread appends follow the last one read
	repeated []int32   // by key: the index of the first repeated element, or None
}

// newListOrders derives the list orders from x. If the history is unsupported, it sets x.unsupported and returns nil.
func newListOrders(x *historyIndex) *listOrders {
	keys := len(x.keys)
	o := &listOrders{
		longest: filledWithNone(keys), elements: make([][]int32, keys), before: filledWithNone(len(x.key)),
		repeated: filledWithNone(keys),
	}
	first := filledWithNone(keys)
	for i := range int32(len(x.key)) {
		if !x.hasFlag(i, flagRead|flagWrite) {
			continue
		}
		op, key := &x.history.Operations[i], x.key[i]
		if first[key] == None {
			first[key] = i
		}
		switch other := first[key]; {
		case x.hasFlag(i, flagList) != x.hasFlag(other, flagList):
			x.unsupported = x.operationLocation(int(other)) + " and " + x.operationLocation(int(i)) + " use " +
				truncateText(op.Key) +
				" as a list and as a single value; only linearizability is decided for such a key"
			return nil
		case op.Kind == Append && x.versions.duplicates[i] != nil:
			x.unsupported = x.operationLocation(int(i)) + " and " +
				x.operationLocation(int(x.versions.duplicates[i][1])) + " append " +
				truncateText(op.Version) + " to " + truncateText(op.Key) + "; give every append a unique element"
			return nil
		case op.Kind == ReadList:
			if r := o.longest[key]; r == None || len(op.List.encoded) > len(x.history.Operations[r].List.encoded) {
				o.longest[key] = i
			}
		}
	}
	o.resolveAppendOrder(x)
	return o
}

// resolveAppendOrder finds the append of each element in the longest read of each list, and records in o.before which
// append precedes which.
func (o *listOrders) resolveAppendOrder(x *historyIndex) {
	seen := make([]bool, len(x.key))
	last := filledWithNone(len(o.longest))
	for key, read := range o.longest {
		if read == None {
			continue
		}
		for element := range x.history.Operations[read].List.All() {
			w := x.versions.firstWriteOf(x, int32(key), element)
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
		if x.hasFlag(i, flagList) && x.hasFlag(i, flagWrite) && !seen[i] {
			o.before[i] = last[x.key[i]]
		}
	}
}

// addListDependencies adds the dependency links of operation i, an append or a list read in transaction t.
func (l *dependencyBuilder) addListDependencies(t, i int32) {
	switch before := l.orders.before[i]; {
	case l.hasFlag(i, flagRead):
		l.addListElementDependencies(t, i)
	case before == None:
	case l.transaction[before] != t:
		l.addLink(linkAppendOrder, i, before)
	case before > i:
		l.addLink(linkIncompatible, l.orders.longest[l.key[i]], i)
	}
}

func (l *dependencyBuilder) addListElementDependencies(t, read int32) {
	key, list := l.key[read], l.history.Operations[read].List
	if longest := l.orders.longest[key]; !l.history.Operations[longest].List.HasPrefix(list) {
		l.addLink(linkIncompatible, read, longest)
		return
	}
	length := int32(0)
	for range list.All() {
		length++
	}
	if twice := l.orders.repeated[key]; twice != None && twice < length {
		l.addLink(linkIncompatible, read, read)
		return
	}
	elements, own := l.orders.elements[key][:length], l.latestOwnWrite(t, read)
	last := int32(None)
	for _, w := range elements {
		switch {
		case w == None:
			l.addLink(linkUnwritten, read, None)
			return
		case last != None && l.transaction[last] != l.transaction[w] && (l.transaction[last] != t || last > read):
			l.addLink(linkListElement, read, last)
		}
		last = w
	}
	switch {
	case own != None && last != own:
		l.addLink(linkMissedOwnWrite, read, own)
	case own != None:
	case last != None && l.hasFlag(last, flagOverwritten) && l.transaction[last] != t:
		l.addLink(linkIntermediate, read, last)
	default:
		l.addLink(linkReadsFrom, read, last)
	}
}
