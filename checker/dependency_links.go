package checker

import "slices"

// dependencyKind is the reason why a transaction depends on an operation of another transaction, for example because it
// read that operation's write.
type dependencyKind uint8

const (
	linkReadsFrom   dependencyKind = iota // a read returned the write, or the initial state
	linkListElement                       // a list read contains the element, but not as its last
	linkToken                             // the request carried the operation's token
	linkAppendOrder                       // the append follows the other in the list, causally related or not
	linkUnresolved                        // the read has no write assigned yet, or cannot be determined

	// The remaining kinds mark invalid reads, which violate every consistency level.
	linkUnwritten      // no write fits the read
	linkIntermediate   // the write was replaced within its transaction
	linkMissedOwnWrite // the read misses a write of its own transaction
	linkIncompatible   // the list contradicts itself, another list or an append
)

// isCausal reports whether the link is part of the causal order.
func (k dependencyKind) isCausal() bool { return k <= linkToken }

// impliesOrder reports whether the link puts one transaction before another.
func (k dependencyKind) impliesOrder() bool { return k <= linkAppendOrder }

// dependencyLink records that an operation depends on an earlier one, its origin. For example, a read depends on the
// write that it returned.
type dependencyLink struct {
	operation  int32
	origin     int32 // an operation, or None
	from       int32 // the node of origin in the latest graph, or None
	key        int32
	kind       dependencyKind
	mayBeStale bool // a read whose key is written between from and itself, in the latest graph
}

// ambiguousRead is a read that matches several writes. Elsewhere it is also called a choice.
type ambiguousRead struct {
	link   int32
	writes []int32 // ascending; None is the initial state
}

// dependencyBuilder builds the dependency links of a historyIndex.
type dependencyBuilder struct {
	*historyIndex
	latest []int32            // by key: the latest write among the transactions so far, or None
	usable map[*int32][]int32 // caches withoutOverwrittenWrites, by the first element of its argument
	orders *listOrders
}

// buildDependencies finds the dependencies of each transaction. A read that matches several writes gets a link of kind
// linkUnresolved.
func (x *historyIndex) buildDependencies(limits Limits) {
	l := dependencyBuilder{historyIndex: x}
	if x.next != nil {
		l.markOverwrittenWrites()
	}
	most := int64(x.reads)
	if x.lists {
		l.orders = newListOrders(x)
		switch needed := x.maxDependencyCount(); {
		case x.unsupported != "":
		case needed > afterAllNodes || linkBytes*(needed-most) > newBudget(x, limits).bytes:
			x.unsupported = limits.outOfMemoryVerdict().Reason
		default:
			x.longest, most = l.orders.longest, needed
		}
	}
	x.links = make([]dependencyLink, 0, most)
	x.firstLink = make([]int32, len(x.head)+1)
	for t := range int32(len(x.head)) {
		for i := range x.operationsOf(t) {
			l.addOperationDependencies(t, i)
		}
		x.firstLink[t+1] = int32(len(x.links))
	}
}

// maxDependencyCount returns an upper bound on the number of dependency links in a history with lists. Each list
// element that was read needs one.
func (x *historyIndex) maxDependencyCount() (most int64) {
	for i := range int32(len(x.key)) {
		if x.hasFlag(i, flagHasToken) {
			most++
		}
		if x.hasFlag(i, flagRead|flagList) {
			most++
		}
		if x.hasFlag(i, flagRead) {
			for range x.history.Operations[i].List.All() {
				most++
			}
		}
	}
	return most
}

func (l *dependencyBuilder) markOverwrittenWrites() {
	l.latest = filledWithNone(len(l.keys))
	for t := range int32(len(l.head)) {
		for i := range l.operationsOf(t) {
			if l.hasFlag(i, flagWrite) {
				if own := l.latestOwnWrite(t, i); own != None {
					l.flags[own] |= flagOverwritten
				}
				l.latest[l.key[i]] = i
			}
		}
	}
	l.latest = filledWithNone(len(l.keys))
}

// latestOwnWrite returns the latest write of an operation's key in its transaction so far, or None.
func (l *dependencyBuilder) latestOwnWrite(t, i int32) int32 {
	if l.latest == nil {
		return None
	}
	if w := l.latest[l.key[i]]; w != None && l.transaction[w] == t {
		return w
	}
	return None
}

func (l *dependencyBuilder) addLink(kind dependencyKind, operation, origin int32) {
	l.links = append(l.links, dependencyLink{kind: kind, operation: operation, origin: origin, key: l.key[operation]})
}

func (l *dependencyBuilder) addOperationDependencies(t, i int32) {
	if l.hasFlag(i, flagHasToken) {
		if giver, known := l.tokens[l.history.Operations[i].After]; known && l.transaction[giver] != t {
			l.addLink(linkToken, i, giver)
		}
	}
	switch {
	case l.hasFlag(i, flagList) && l.unsupported != "": // the search for anomalies still uses the other links
	case l.hasFlag(i, flagList):
		l.addListDependencies(t, i)
	case l.hasFlag(i, flagRead):
		l.addReadDependency(t, i)
	}
	if l.latest != nil && l.hasFlag(i, flagWrite) {
		l.latest[l.key[i]] = i
	}
}

func (l *dependencyBuilder) addReadDependency(t, i int32) {
	if own := l.latestOwnWrite(t, i); own != None {
		if w := &l.history.Operations[own]; w.Version == "" && w.Outcome == Indeterminate && l.isSourceWriteUnknown(i) {
			l.unattributed = append(l.unattributed, i)
		} else if !l.versions.writeMatchesRead(l.historyIndex, own, i) {
			l.addLink(linkMissedOwnWrite, i, own)
		}
		return
	}
	write, fitting, found := l.versions.matchingWrites(l.historyIndex, i)
	all := l.withoutOverwrittenWrites(fitting)
	foreign := func(w int32) bool { return w == None || l.transaction[w] != t }
	if len(all) == 1 && foreign(all[0]) {
		write = all[0]
	} else if at := slices.IndexFunc(fitting, foreign); at >= 0 {
		write = fitting[at]
	}
	switch {
	case !found && l.isSourceWriteUnknown(i):
		l.unattributed = append(l.unattributed, i)
		l.addLink(linkUnresolved, i, None)
	case !found:
		l.addLink(linkUnwritten, i, None)
	case len(all) > 1:
		l.choices = append(l.choices, ambiguousRead{link: int32(len(l.links)), writes: all})
		l.addLink(linkUnresolved, i, None)
	case write != None && l.hasFlag(write, flagOverwritten) && l.transaction[write] != t:
		l.addLink(linkIntermediate, i, write)
	default:
		l.addLink(linkReadsFrom, i, write)
	}
}

// isSourceWriteUnknown reports whether it is impossible to determine if any write created the version of a read.
func (l *dependencyBuilder) isSourceWriteUnknown(read int32) bool {
	return l.matchUnversioned(read).Suspects != nil
}

// withoutOverwrittenWrites returns writes without those that were overwritten within their own transactions.
func (l *dependencyBuilder) withoutOverwrittenWrites(writes []int32) []int32 {
	if writes == nil || l.next == nil {
		return writes
	}
	usable, known := l.usable[&writes[0]]
	if !known {
		usable = slices.DeleteFunc(slices.Clone(writes), func(w int32) bool {
			return w != None && l.hasFlag(w, flagOverwritten)
		})
		l.usable = setInMap(l.usable, &writes[0], usable)
	}
	return usable
}

// dependenciesOf returns the dependency links of a transaction, in the order of its operations.
func (x *historyIndex) dependenciesOf(transaction int32) []dependencyLink {
	return x.links[x.firstLink[transaction]:x.firstLink[transaction+1]]
}
