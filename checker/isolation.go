package checker

import "slices"

// isolation decides ReadCommitted or ReadAtomic. At these levels every visible write is one edge away from the read,
// so no clocks are needed.
func (g *graph) isolation(level Level) Verdict {
	i := isolator{order: newOrder(g), level: level, met: nones(len(g.of)), firstRead: nones(len(g.keys))}
	defer i.release()
	for n := range g.nodes() {
		if i.visit(n); i.missed != nil {
			return i.missedWrite(level, i.missed, i.missedWriter)
		}
	}
	if g.budget.exhausted() {
		return g.budget.limits.outOfMemory()
	}
	if i.spans == nil {
		return holds()
	}
	i.spans.merge()
	component, cyclic := i.cycles(i.spans)
	if len(cyclic) == 0 {
		return holds()
	}
	return i.conflictCycle(level, component, cyclic)
}

type isolator struct {
	*order
	level Level
	spans regions

	met []int32 // by node: the last node that had a link to it

	// The reads of the current node, as indices into its links.
	firstRead []int32 // by key, or None
	nextRead  []int32 // by link index: another read of the same key, or None

	missed       *link // a read that had to see missedWriter and did not
	missedWriter int32
}

// shows reports whether a link makes its origin visible at a level of isolation.
func (l *link) shows(level Level) bool {
	return l.from != None && l.kind.causal() && (l.kind != viaToken || level == ReadAtomic)
}

func (i *isolator) visit(n int32) {
	links := i.into(n)
	i.nextRead = slices.Grow(i.nextRead[:0], len(links))[:len(links)]
	for place := range links {
		if l := &links[place]; l.kind == returned {
			i.nextRead[place], i.firstRead[l.key] = i.firstRead[l.key], int32(place)
			if i.level == ReadAtomic {
				i.seeOwn(n, l)
			}
		}
	}
	for place := range links {
		if l := &links[place]; l.shows(i.level) && i.met[l.from] != n && !i.budget.exhausted() {
			i.met[l.from] = n
			i.seeSource(links, l)
		}
	}
	for _, l := range links {
		i.firstRead[l.key] = None
	}
}

// seeOwn makes the session's last write of the key visible to read l of node n.
func (i *isolator) seeOwn(n int32, l *link) {
	if i.before[n] == None {
		return
	}
	lane, sorted := uint64(i.sessionOf(n)), i.writersByLane(l.key)
	if at, _ := slices.BinarySearch(sorted, lane<<32|uint64(i.before[n]+1)); at > 0 && sorted[at-1]>>32 == lane {
		i.see(int32(uint32(sorted[at-1])), l)
	}
}

// seeSource makes the writes of source's origin visible to the reads in links. It iterates over the writes or over
// the reads, depending on which is cheaper.
func (i *isolator) seeSource(links []link, source *link) {
	t := source.from
	see := func(l *link) {
		if i.level == ReadAtomic || l.operation > source.operation {
			i.see(t, l)
		}
	}
	left := 8 * len(links)
	for w := range i.operationsOf(i.of[t]) {
		if left--; left < 0 {
			break
		}
		for place := i.firstRead[i.key[w]]; place != None && i.isLastWrite(w); place = i.nextRead[place] {
			see(&links[place])
		}
	}
	for place := 0; left < 0 && place < len(links); place++ {
		if l := &links[place]; l.kind == returned && i.writes(t, l.key) {
			see(l)
		}
	}
}

// see records that node t, which writes the key of read l, is visible to that read.
func (i *isolator) see(t int32, l *link) {
	switch {
	case t == l.from:
	case l.from == None || t > l.from && i.is(l.operation, listing):
		if i.missed == nil {
			i.missed, i.missedWriter = l, t
		}
	default:
		if i.add(t, l); t > l.from {
			i.spans.add(i.graph, l.from, t)
		}
	}
}

// directPast returns the one edge by which a read could see a write at a level of isolation.
func (g *graph) directPast(level Level, write, read int32) []Edge {
	links := g.linksOf(g.transaction[read])
	for i := range links {
		if l := &links[i]; l.shows(level) && l.from == g.nodeOf(write) {
			return []Edge{l.edge()}
		}
	}
	return []Edge{{From: int(write), To: int(read), Kind: SessionOrder, Read: None}}
}

// missedWrite returns the verdict on an empty read, or a list read, that missed the write of t.
func (i *isolator) missedWrite(level Level, l *link, t int32) Verdict {
	newer := i.writeOf(t, l.key)
	return i.overwritten(l, newer, nil, i.directPast(level, newer, l.operation))
}
