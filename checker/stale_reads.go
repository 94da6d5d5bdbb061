package checker

import (
	"cmp"
	"slices"
)

// maxStaleReadCandidates is the maximum number of stale reads among which a check looks for the clearest witness.
const maxStaleReadCandidates = 32

// staleReadCandidate is a read and a write of its key that was visible to it. The read is stale if that write is newer
// than the one that it returned.
type staleReadCandidate struct {
	read   *dependencyLink
	writer int32
}

// staleReadCandidates collects the reads that may be stale. Once there are many, it drops repeated register reads for
// the same pair of writes. List reads are always kept, since they are stale regardless of how the writes are related.
type staleReadCandidates struct {
	*causalGraph
	all    []staleReadCandidate
	source []int32 // by writer: the source of its last candidate; see add
}

func (s *staleReadCandidates) add(l *dependencyLink, t int32) {
	if s.budget.isOutOfMemory() {
		return
	}
	if len(s.all) >= maxStaleReadCandidates*maxStaleReadCandidates && !s.hasFlag(l.operation, flagList) {
		if s.source == nil {
			s.source = make([]int32, len(s.transactionAt))
		}
		if s.source[t] == l.from+2 { // 0 is none, 1 the initial state
			return
		}
		s.source[t] = l.from + 2
	}
	s.all = append(s.all, staleReadCandidate{l, t})
	s.budget.chargeBytes(conflictBytes)
}

// confirmStaleReads returns the first few candidates that really are stale. If some of them read the initial state, it
// returns only those.
func (s *staleReadCandidates) confirmStaleReads() (found []staleReadCandidate) {
	var queries []causalPastQuery
	for _, c := range s.all {
		if c.read.from != None {
			queries = append(queries, causalPastQuery{c.read.from, c.writer})
		} else if len(found) < maxStaleReadCandidates {
			found = append(found, c)
		}
	}
	if len(found) > 0 || len(queries) == 0 {
		return found
	}
	newer, _ := s.evaluateCausalPastQueries(queries)
	for i, c := range s.all {
		if (newer[i] || s.hasFlag(c.read.operation, flagList)) && len(found) < maxStaleReadCandidates {
			found = append(found, c)
		}
	}
	return found
}

// checkStaleReads decides Causal or a session guarantee. These levels differ only in which writes are visible to a
// read.
func (g *causalGraph) checkStaleReads(level Level) Verdict {
	s := &staleReadCandidates{causalGraph: g}
	defer func() { g.budget.releaseBytes(conflictBytes * int64(len(s.all))) }()
	var reverted []*dependencyLink
	switch level {
	case LevelMonotonicReads:
		reverted = s.checkMonotonicReads()
	case Causal:
		sw := newVectorClockPass(g, 1, g.earliestOverwritingTransaction)
		sw.run(func(n int32, past vectorClock) { sw.eachNewerVisibleWrite(n, past, s.add) })
	default:
		sw := newVectorClockPass(g, 2, g.earliestOverwritingTransaction)
		sw.run(func(n int32, past vectorClock) {
			sw.eachNewerVisibleWrite(n, sw.updateSessionGuaranteeClock(level, n, past), s.add)
		})
	}
	switch found := s.confirmStaleReads(); {
	case len(found) > 0:
		return g.clearestStaleReadVerdict(level, found)
	case reverted != nil:
		return g.nonMonotonicReadVerdict(reverted)
	case g.budget.isOutOfMemory():
		return g.budget.limits.outOfMemoryVerdict()
	}
	return newHoldsVerdict()
}

// updateSessionGuaranteeClock updates and returns the second vector clock of transaction n. That clock includes the
// writes that n must see under the session guarantee level.
func (s *vectorClockPass) updateSessionGuaranteeClock(level Level, n int32, past vectorClock) vectorClock {
	visible := s.auxiliaryClock(n)
	if own := s.sessionOf(n); level == LevelReadYourWrites && s.slot[own] != None && s.owner[s.slot[own]] == own {
		// If transaction n is unacknowledged, its causal past may contain later transactions of its own session.
		// Exclude them.
		visible[s.slot[own]] = min(past[s.slot[own]], s.before[n]+1)
	}
	links := s.incomingDependencies(n)
	for i := range links {
		l := &links[i]
		if !l.kind.isCausal() || l.from == None {
			continue
		}
		end := int32(afterAllNodes)
		if level == LevelMonotonicWrites && s.wrote[l.from] < 2 {
			end = l.from // missing the write itself violates monotonic reads instead
		}
		for slot, component := range s.clockOf(l.from) {
			if chain := s.owner[slot]; chain != None && s.makesSessionWritesVisible(level, l, s.chainSession[chain]) {
				visible[slot] = max(visible[slot], min(component, end))
			}
		}
	}
	return visible
}

// makesSessionWritesVisible reports whether, under the session guarantee level, the transaction that has dependency l
// must see the writes of session that causally precede the operation that it depends on.
func (g *causalGraph) makesSessionWritesVisible(level Level, l *dependencyLink, session int32) bool {
	if g.sessionOf(l.from) != session {
		return level == LevelWritesFollowReads
	}
	if l.kind == linkToken {
		return level == LevelReadYourWrites
	}
	return level == LevelMonotonicWrites
}

// checkMonotonicReads collects the reads that may violate monotonic reads. It returns the first three reads in which a
// session sees one version, another, and the first again, or nil.
func (s *staleReadCandidates) checkMonotonicReads() (reverted []*dependencyLink) {
	var reads []*dependencyLink
	for n := range s.nodeCount() {
		links := s.incomingDependencies(n)
		for i := range links {
			if links[i].kind <= linkListElement {
				reads = append(reads, &links[i])
			}
		}
	}
	session := func(l *dependencyLink) int32 { return s.session[s.transaction[l.operation]] }
	slices.SortFunc(reads, func(a, b *dependencyLink) int {
		return cmp.Or(cmp.Compare(session(a), session(b)), cmp.Compare(a.key, b.key), cmp.Compare(a.operation, b.operation))
	})
	past := sessionKeyReads{
		causalGraph: s.causalGraph, first: make([]*dependencyLink, len(s.transactionAt)+1),
		newestOf: filledWithNone(len(s.chainSession)),
	}
	for len(reads) > 0 {
		first, t := reads[0], s.transaction[reads[0].operation]
		length := 1
		for length < len(reads) && reads[length].key == first.key && s.transaction[reads[length].operation] == t {
			length++
		}
		if past.last != nil && (past.last.key != first.key || session(past.last) != session(first)) {
			past.reset()
		}
		for _, l := range reads[:length] {
			if back := past.checkNextRead(s, l); reverted == nil {
				reverted = back
			}
		}
		if s.isAcknowledged(t) {
			past.recordReads(reads[:length])
		}
		reads = reads[length:]
	}
	return reverted
}

// sessionKeyReads tracks which writes of one key a session has read so far.
type sessionKeyReads struct {
	*causalGraph
	first       []*dependencyLink // by source plus one: the first read of it, or nil
	sources     []int32           // the sources that have been read
	newestOf    []int32           // by chain: its latest source, which covers the earlier ones, or None
	newest      []int32           // these nodes, ascending
	last, other *dependencyLink   // the latest read, and the latest with a different source
}

func (r *sessionKeyReads) reset() {
	for _, source := range r.sources {
		r.first[source+1] = nil
	}
	for _, source := range r.newest {
		r.newestOf[r.chain[source]] = None
	}
	r.sources, r.newest, r.last, r.other = r.sources[:0], r.newest[:0], nil, nil
}

func (r *sessionKeyReads) recordReads(reads []*dependencyLink) {
	for _, l := range reads {
		if r.first[l.from+1] == nil {
			r.first[l.from+1], r.sources = l, append(r.sources, l.from)
		}
		if l.from != None && l.from > r.newestOf[r.chain[l.from]] {
			if at, found := slices.BinarySearch(r.newest, r.newestOf[r.chain[l.from]]); found {
				r.newest = slices.Delete(r.newest, at, at+1)
			}
			at, _ := slices.BinarySearch(r.newest, l.from)
			r.newest, r.newestOf[r.chain[l.from]] = slices.Insert(r.newest, at, l.from), l.from
		}
		if r.last != nil && r.last.from != l.from {
			r.other = r.last
		}
		r.last = l
	}
}

// checkNextRead adds read l to s if it may be stale. If l returns to a version that the session had read before another
// one, it returns those three reads.
func (r *sessionKeyReads) checkNextRead(s *staleReadCandidates, l *dependencyLink) []*dependencyLink {
	if l.kind != linkReadsFrom {
		return nil
	}
	at, _ := slices.BinarySearch(r.newest, l.from+1)
	for ; at < len(r.newest) && !r.budget.isOutOfMemory(); at++ {
		s.add(l, r.newest[at])
	}
	first := r.first[l.from+1]
	if first == nil || s.hasFlag(l.operation, flagList) {
		return nil
	}
	between := r.last
	if between.from == l.from {
		between = r.other
	}
	if between != nil && s.transaction[between.operation] > s.transaction[first.operation] {
		return []*dependencyLink{first, between, l}
	}
	return nil
}
