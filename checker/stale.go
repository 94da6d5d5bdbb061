package checker

import (
	"cmp"
	"slices"
)

// maxSuspects is the number of stale reads from which a check chooses the clearest.
const maxSuspects = 32

// suspect is a read and a write of its key that was visible to it. The read is stale if that write is newer than its
// source.
type suspect struct {
	read   *link
	writer int32
}

// suspects collects suspects. Once there are many, it drops repeated register reads for the same pair of writes. List
// reads are always kept, since they are stale regardless of how the writes are related.
type suspects struct {
	*graph
	all    []suspect
	source []int32 // by writer: the source of its last suspect; see add
}

func (s *suspects) add(l *link, t int32) {
	if s.budget.exhausted() {
		return
	}
	if len(s.all) >= maxSuspects*maxSuspects && !s.is(l.operation, listing) {
		if s.source == nil {
			s.source = make([]int32, len(s.of))
		}
		if s.source[t] == l.from+2 { // 0 is none, 1 the initial state
			return
		}
		s.source[t] = l.from + 2
	}
	s.all = append(s.all, suspect{l, t})
	s.budget.spend(conflictBytes)
}

// stale returns the first suspects that are stale. If some are empty reads, it returns only those.
func (s *suspects) stale() (found []suspect) {
	var questions []pastQuery
	for _, c := range s.all {
		if c.read.from != None {
			questions = append(questions, pastQuery{c.read.from, c.writer})
		} else if len(found) < maxSuspects {
			found = append(found, c)
		}
	}
	if len(found) > 0 || len(questions) == 0 {
		return found
	}
	newer, _ := s.inPast(questions)
	for i, c := range s.all {
		if (newer[i] || s.is(c.read.operation, listing)) && len(found) < maxSuspects {
			found = append(found, c)
		}
	}
	return found
}

// staleRead decides Causal or a session guarantee. These levels differ only in which writes are visible to a read.
func (g *graph) staleRead(level Level) Verdict {
	s := &suspects{graph: g}
	defer func() { g.budget.release(conflictBytes * int64(len(s.all))) }()
	var reverted []*link
	switch level {
	case LevelMonotonicReads:
		reverted = s.readBefore()
	case Causal:
		sw := newClockPass(g, 1, g.firstOverwriter)
		sw.run(func(n int32, past clock) { sw.eachNewer(n, past, s.add) })
	default:
		sw := newClockPass(g, 2, g.firstOverwriter)
		sw.run(func(n int32, past clock) { sw.eachNewer(n, sw.guaranteed(level, n, past), s.add) })
	}
	switch found := s.stale(); {
	case len(found) > 0:
		return g.clearestStale(level, found)
	case reverted != nil:
		return g.revertedRead(reverted)
	case g.budget.exhausted():
		return g.budget.limits.outOfMemory()
	}
	return holds()
}

// guaranteed updates and returns the second clock of the current node, which covers the writes that the session
// guarantee makes visible to it.
func (s *clockPass) guaranteed(level Level, n int32, past clock) clock {
	visible := s.second(n)
	if own := s.sessionOf(n); level == LevelReadYourWrites && s.slot[own] != None && s.owner[s.slot[own]] == own {
		visible[s.slot[own]] = min(past[s.slot[own]], s.before[n]+1) // an unacknowledged n may know later ones
	}
	links := s.into(n)
	for i := range links {
		l := &links[i]
		if !l.kind.causal() || l.from == None {
			continue
		}
		end := int32(never)
		if level == LevelMonotonicWrites && s.wrote[l.from] < 2 {
			end = l.from // missing the write itself violates monotonic reads instead
		}
		for slot, component := range s.clock(l.from) {
			if lane := s.owner[slot]; lane != None && s.passes(level, l, s.laneSession[lane]) {
				visible[slot] = max(visible[slot], min(component, end))
			}
		}
	}
	return visible
}

// passes reports whether, under a session guarantee, link l makes visible the writes of session that its origin knew.
func (g *graph) passes(level Level, l *link, session int32) bool {
	if g.sessionOf(l.from) != session {
		return level == LevelWritesFollowReads
	}
	if l.kind == viaToken {
		return level == LevelReadYourWrites
	}
	return level == LevelMonotonicWrites
}

// readBefore adds the suspects for MonotonicReads. It returns the first three reads in which a session sees one
// version, another, and the first again, or nil.
func (s *suspects) readBefore() (reverted []*link) {
	var reads []*link
	for n := range s.nodes() {
		links := s.into(n)
		for i := range links {
			if links[i].kind <= contained {
				reads = append(reads, &links[i])
			}
		}
	}
	session := func(l *link) int32 { return s.session[s.transaction[l.operation]] }
	slices.SortFunc(reads, func(a, b *link) int {
		return cmp.Or(cmp.Compare(session(a), session(b)), cmp.Compare(a.key, b.key), cmp.Compare(a.operation, b.operation))
	})
	past := readings{graph: s.graph, first: make([]*link, len(s.of)+1), newestOf: nones(len(s.laneSession))}
	for len(reads) > 0 {
		first, t := reads[0], s.transaction[reads[0].operation]
		length := 1
		for length < len(reads) && reads[length].key == first.key && s.transaction[reads[length].operation] == t {
			length++
		}
		if past.last != nil && (past.last.key != first.key || session(past.last) != session(first)) {
			past.forget()
		}
		for _, l := range reads[:length] {
			if back := past.compare(s, l); reverted == nil {
				reverted = back
			}
		}
		if s.acknowledged(t) {
			past.add(reads[:length])
		}
		reads = reads[length:]
	}
	return reverted
}

// readings tracks one session's reads of one key.
type readings struct {
	*graph
	first       []*link // by source plus one: the first read of it, or nil
	sources     []int32 // the sources that have been read
	newestOf    []int32 // by lane: its latest source, which covers the earlier ones, or None
	newest      []int32 // these nodes, ascending
	last, other *link   // the latest read, and the latest with a different source
}

func (r *readings) forget() {
	for _, source := range r.sources {
		r.first[source+1] = nil
	}
	for _, source := range r.newest {
		r.newestOf[r.lane[source]] = None
	}
	r.sources, r.newest, r.last, r.other = r.sources[:0], r.newest[:0], nil, nil
}

func (r *readings) add(reads []*link) {
	for _, l := range reads {
		if r.first[l.from+1] == nil {
			r.first[l.from+1], r.sources = l, append(r.sources, l.from)
		}
		if l.from != None && l.from > r.newestOf[r.lane[l.from]] {
			if at, found := slices.BinarySearch(r.newest, r.newestOf[r.lane[l.from]]); found {
				r.newest = slices.Delete(r.newest, at, at+1)
			}
			at, _ := slices.BinarySearch(r.newest, l.from)
			r.newest, r.newestOf[r.lane[l.from]] = slices.Insert(r.newest, at, l.from), l.from
		}
		if r.last != nil && r.last.from != l.from {
			r.other = r.last
		}
		r.last = l
	}
}

// compare adds the suspects of the next read, and returns three reads if it goes back to a version.
func (r *readings) compare(s *suspects, l *link) []*link {
	if l.kind != returned {
		return nil
	}
	at, _ := slices.BinarySearch(r.newest, l.from+1)
	for ; at < len(r.newest) && !r.budget.exhausted(); at++ {
		s.add(l, r.newest[at])
	}
	first := r.first[l.from+1]
	if first == nil || s.is(l.operation, listing) {
		return nil
	}
	between := r.last
	if between.from == l.from {
		between = r.other
	}
	if between != nil && s.transaction[between.operation] > s.transaction[first.operation] {
		return []*link{first, between, l}
	}
	return nil
}
