package checker

import "slices"

// linkKind is the way in which a transaction depends on an operation of another one.
type linkKind uint8

const (
	returned  linkKind = iota // a read returned the write, or the initial state
	contained                 // a list read contains the element, but not as its last
	viaToken                  // the request carried the operation's token
	appended                  // the append follows the other in the list, causally related or not
	open                      // the read's write is not chosen yet, or cannot be determined

	// Invalid reads, which no level allows.
	unwritten    // no write fits the read
	intermediate // the write was replaced within its transaction
	notOwn       // the read misses the write, which its own transaction had made
	incompatible // the list contradicts the operation, another list or an append
)

// causal reports whether the link is part of the causal order.
func (k linkKind) causal() bool { return k <= viaToken }

// orders reports whether the link puts one transaction before another.
func (k linkKind) orders() bool { return k <= appended }

// link leads from an operation back to one that it depends on.
type link struct {
	operation int32
	origin    int32 // an operation, or None
	from      int32 // the node of origin in the latest graph, or None
	key       int32
	kind      linkKind
	doubtful  bool // a read whose key is written between from and itself, in the latest graph
}

// choice is a read that matches several writes.
type choice struct {
	link   int32
	writes []int32 // ascending; None is the initial state
}

// linker makes the links of an index.
type linker struct {
	*index
	latest []int32            // by key: the latest write among the transactions so far, or None
	usable map[*int32][]int32 // by the start of a list of fitting writes: those that are not replaced
	orders *listOrders
}

// link finds the dependencies of each transaction. A read that matches several writes gets an open link.
func (x *index) link(limits Limits) {
	l := linker{index: x}
	if x.next != nil {
		l.markReplaced()
	}
	most := int64(x.reads)
	if x.lists {
		if l.orders = newListOrders(x); x.unsupported != "" {
			return
		}
		x.longest, most = l.orders.longest, x.maxLinks()
		if most > never || linkBytes*(most-int64(x.reads)) > newBudget(x, limits).bytes {
			x.unsupported = limits.outOfMemory().Reason
			return
		}
	}
	x.links = make([]link, 0, most)
	x.firstLink = make([]int32, len(x.head)+1)
	for t := range int32(len(x.head)) {
		for i := range x.operationsOf(t) {
			l.linkOperation(t, i)
		}
		x.firstLink[t+1] = int32(len(x.links))
	}
}

// maxLinks returns an upper bound on the links of a history with lists. Each element read needs one.
func (x *index) maxLinks() (most int64) {
	for i := range int32(len(x.key)) {
		if x.is(i, follows) {
			most++
		}
		if x.is(i, reading|listing) {
			most++
		}
		if x.is(i, reading) {
			for range x.history.Operations[i].List.All() {
				most++
			}
		}
	}
	return most
}

func (l *linker) markReplaced() {
	l.latest = nones(len(l.keys))
	for t := range int32(len(l.head)) {
		for i := range l.operationsOf(t) {
			if l.is(i, writing) {
				if own := l.ownWrite(t, i); own != None {
					l.traits[own] |= replaced
				}
				l.latest[l.key[i]] = i
			}
		}
	}
	l.latest = nones(len(l.keys))
}

// ownWrite returns the latest write of an operation's key in its transaction so far, or None.
func (l *linker) ownWrite(t, i int32) int32 {
	if l.latest == nil {
		return None
	}
	if w := l.latest[l.key[i]]; w != None && l.transaction[w] == t {
		return w
	}
	return None
}

func (l *linker) add(kind linkKind, operation, origin int32) {
	l.links = append(l.links, link{kind: kind, operation: operation, origin: origin, key: l.key[operation]})
}

func (l *linker) linkOperation(t, i int32) {
	if l.is(i, follows) {
		if giver, known := l.tokens[l.history.Operations[i].After]; known && l.transaction[giver] != t {
			l.add(viaToken, i, giver)
		}
	}
	switch {
	case l.is(i, listing):
		l.linkList(t, i)
	case l.is(i, reading):
		l.linkRead(t, i)
	}
	if l.latest != nil && l.is(i, writing) {
		l.latest[l.key[i]] = i
	}
}

func (l *linker) linkRead(t, i int32) {
	if own := l.ownWrite(t, i); own != None {
		if w := &l.history.Operations[own]; w.Version == "" && w.Kind != Delete && l.isUnattributed(i) {
			l.unattributed = append(l.unattributed, i)
		} else if !l.versions.fits(l.index, own, i) {
			l.add(notOwn, i, own)
		}
		return
	}
	write, fitting, found := l.versions.fitting(l.index, i)
	all := l.lastWrites(fitting)
	foreign := func(w int32) bool { return w == None || l.transaction[w] != t }
	if len(all) == 1 && foreign(all[0]) {
		write = all[0]
	} else if at := slices.IndexFunc(fitting, foreign); at >= 0 {
		write = fitting[at]
	}
	switch {
	case !found && l.isUnattributed(i):
		l.unattributed = append(l.unattributed, i)
		l.add(open, i, None)
	case !found:
		l.add(unwritten, i, None)
	case len(all) > 1:
		l.choices = append(l.choices, choice{link: int32(len(l.links)), writes: all})
		l.add(open, i, None)
	case write != None && l.is(write, replaced) && l.transaction[write] != t:
		l.add(intermediate, i, write)
	default:
		l.add(returned, i, write)
	}
}

// isUnattributed reports whether it is impossible to determine if any write created the version of a read.
func (l *linker) isUnattributed(read int32) bool {
	if !l.readsUnknownVersion(read) {
		return false
	}
	_, suspect := l.unversioned.fitting(l.index, read)
	return suspect != None
}

// lastWrites returns writes without those that were overwritten within their own transactions.
func (l *linker) lastWrites(writes []int32) []int32 {
	if writes == nil || l.next == nil {
		return writes
	}
	usable, known := l.usable[&writes[0]]
	if !known {
		usable = slices.DeleteFunc(slices.Clone(writes), func(w int32) bool { return w != None && l.is(w, replaced) })
		l.usable = put(l.usable, &writes[0], usable)
	}
	return usable
}

// linksOf returns the links of a transaction, in the order of its operations.
func (x *index) linksOf(transaction int32) []link {
	return x.links[x.firstLink[transaction]:x.firstLink[transaction+1]]
}
