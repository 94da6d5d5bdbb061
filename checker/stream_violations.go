package checker

import "slices"

// streamViolation is a consistency violation that a Stream has found, together with the operations that show it.
type streamViolation struct {
	report  Report
	history History
	reads   map[uint64]bool // the dependency hashes of the writes that would retract it
}

// verdictFor returns the verdict on a level that follows from the violation.
func (f *streamViolation) verdictFor(level Level) Verdict {
	for _, v := range slices.Backward(f.report.Verdicts) {
		if v.Status == Violated && level.Implies(v.Level) {
			return v
		}
	}
	return undecidedVerdict("the stream stopped at the violation of another level")
}

// violationSearchMode determines which reads findViolation may count as violations.
type violationSearchMode uint8

const (
	findOnEvict    violationSearchMode = iota // more operations may come
	findOnCheckNow                            // likewise, and the last CheckNow was a while ago
	findOrphan                                // only the first read that matches no write
	findOnClose                               // the history is complete
)

// violationFinder looks for violations among the operations that a stream retains. It derives a history whose
// constraints are a subset of the whole history's, so that any violation in it is real. It drops each read and token
// that an evicted operation might explain. If that operation is a single write that is still in the eviction log, it
// restores the write to its position in its session instead.
type violationFinder struct {
	*Stream
	mode             violationSearchMode
	provided         map[uint64]int32                // by hash: how many operations in the window provide it
	evicted          map[uint64]evictionLookupResult // by each hash that the window depends on
	repeats          bool                            // some version is written twice
	restored         map[int64]Operation             // restored writes, by ordinal
	restoredOrdinals []int64                         // the keys of restored
	extraNumbers     map[int]int                     // numbers for their sessions that are not in the window
	extraSessions    []int                           // those sessions, in the order of their numbers
}

// findViolation looks for a violation that is independent of the evicted operations. It returns nil if it finds none.
func (s *Stream) findViolation(q violationSearchMode) (*streamViolation, error) {
	var levels []Level
	wanted := s.options.wantedLevels()
	for _, level := range Levels() {
		implied := func(by Level) bool { return by == level || !CausalConvergence.Implies(by) && by.Implies(level) }
		// Read uncommitted allows reads of failed writes, which may have been evicted.
		if level != ReadUncommitted && CausalConvergence.Implies(level) && slices.ContainsFunc(wanted, implied) {
			levels = append(levels, level)
		}
	}
	if levels == nil {
		return nil, nil
	}
	h := violationFinder{Stream: s, mode: q}
	h.collectHashes()
	var history History
	if q == findOrphan {
		history = h.firstUnmatchedRead()
	} else {
		history = h.checkableHistory()
	}
	limits := s.options.Limits
	limits.Operations, limits.Bytes = 0, s.memoryAvailableForCheck()
	report, err := Judge(history, Options{Levels: levels, Limits: limits})
	if err != nil || report.Status() != Violated {
		return nil, err
	}
	return &streamViolation{report: report, history: history, reads: witnessDependencies(report, history)}, nil
}

// matchingWriteHashes returns the hashes under which the writes that match a read or swap are recorded: one for writes
// with its version, and one for writes without a version that have its value. reads is false if op reads nothing.
func (op *Operation) matchingWriteHashes() (version, value uint64, reads bool) {
	if reads = op.Kind == Swap && op.Outcome <= Indeterminate || op.Kind == Read && op.Outcome == Acknowledged; reads {
		version = dependencyHash(hashOfVersion, op.Key, op.readVersion())
		if value = version; op.readVersion() != "" {
			value = dependencyHash(hashOfValue, op.Key, op.readValue())
		}
	}
	return version, value, reads
}

// valuelessWriteHash returns the dependency hash of the writes of op's key that have neither a version
// nor a value.
func (op *Operation) valuelessWriteHash() uint64 {
	return dependencyHash(hashOfBlankWrite, op.Key, "")
}

func (h *violationFinder) collectHashes() {
	h.provided, h.evicted = make(map[uint64]int32), make(map[uint64]evictionLookupResult)
	for i := range h.operations {
		op := &h.operations[i]
		for name := range h.versionAndTokenHashes(op) {
			h.provided[name]++
		}
		if op.Kind.Writes() && op.Version != "" && h.provided[dependencyHash(hashOfVersion, op.Key, op.Version)] > 1 {
			h.repeats = true
		}
		if version, value, reads := op.matchingWriteHashes(); reads {
			h.evicted[version], h.evicted[value], h.evicted[op.valuelessWriteHash()] =
				evictionLookupResult{}, evictionLookupResult{},
				evictionLookupResult{}
		}
		if op.After != "" {
			h.evicted[dependencyHash(hashOfToken, "", op.After)] = evictionLookupResult{}
		}
	}
	h.evictions.findMatches(h.evicted)
}

func (h *violationFinder) mayBeEvicted(name uint64) bool {
	return h.evicted[name].count > 0 || h.evictions.bloomFilterMayContain(name)
}

// canCheckOperation reports whether all writes that may match operation i are in the window or can be restored.
func (h *violationFinder) canCheckOperation(i int) bool {
	op := &h.operations[i]
	version, value, reads := op.matchingWriteHashes()
	young := h.mode <= findOnCheckNow && int64(len(h.operations)-i) <= h.deferredOperationCount()
	switch r := h.evicted[version]; {
	case op.Kind == ReadList:
		return h.canCheckListRead(op)
	case !reads:
		return true
	case h.Exact && (op.readVersion() == "" || h.provided[version] > 0):
		return true
	case !h.Exact && young && op.readVersion() == "" &&
		(h.deletions || h.mode == findOnEvict || h.metadata[i].ordinal >= h.looked):
		return false // a deletion may still arrive
	case !h.Exact && young && op.readVersion() != "" && (h.repeats || h.provided[version] == 0):
		return false // a matching write may still arrive
	case r.count > 1 || h.evictions.bloomFilterMayContain(version) && (!h.Exact || r.count == 0):
		return false
	case op.readVersion() == "":
		return r.count == 0
	case r.count == 1:
		h.restoreEvictedWrite(op, h.evictions.ring[r.at])
		return true
	}
	return h.provided[version] > 0 ||
		h.canCheckUnknownVersion(op, value) && (h.mode > findOnCheckNow || h.provided[value] > 0)
}

// canCheckUnknownVersion reports whether the window suffices to check a read of a version that no write has: no write
// that may have created it was evicted, and all values needed to match it are known.
func (h *violationFinder) canCheckUnknownVersion(read *Operation, value uint64) bool {
	return !h.mayBeEvicted(value) && !h.mayBeEvicted(read.valuelessWriteHash()) &&
		h.provided[read.valuelessWriteHash()] == 0 &&
		(read.readValue() != "" || h.provided[value] == 0)
}

// canCheckListRead reports whether the appends of all elements of a list are in the window, or can never arrive.
func (h *violationFinder) canCheckListRead(read *Operation) bool {
	for element := range read.List.All() {
		if h.provided[dependencyHash(hashOfVersion, read.Key, element)] == 0 {
			return h.mode == findOnClose && len(h.evictions.ring) == 0
		}
	}
	return true
}

// restoreEvictedWrite reconstructs the evicted write that a read returned.
func (h *violationFinder) restoreEvictedWrite(read *Operation, g evictionRecord) {
	write := Operation{
		Session: h.sessionNumberOf(int(g.session)), Kind: g.kind, Key: read.Key, Version: read.readVersion(),
		Value: read.readValue(), Line: int(g.line), Outcome: g.outcome,
	}
	write.convertSwapToWrite()
	h.restored, h.restoredOrdinals = setInMap(h.restored, g.ordinal, write), append(h.restoredOrdinals, g.ordinal)
}

// sessionNumberOf returns the number of a session in the derived history. It does not modify the window.
func (h *violationFinder) sessionNumberOf(session int) int {
	if c := h.sessions[session]; c != nil && c.number != None {
		return c.number
	}
	if _, known := h.extraNumbers[session]; !known {
		h.extraNumbers = setInMap(h.extraNumbers, session, len(h.numbered)+len(h.extraNumbers))
		h.extraSessions = append(h.extraSessions, session)
	}
	return h.extraNumbers[session]
}

// checkableHistory returns the window without the reads that cannot be checked, plus the restored writes.
func (h *violationFinder) checkableHistory() History {
	counted := make([]bool, len(h.operations))
	lost := make(map[string]bool) // tokens of dropped reads, and tokens that may turn out to be echoes
	for i := range counted {
		if counted[i] = h.canCheckOperation(i); !counted[i] && h.operations[i].Kind != Swap {
			lost[h.operations[i].Token] = true
		}
		if op := &h.operations[i]; h.mode <= findOnCheckNow && h.isTransactionOpen(op) {
			lost[op.Token] = true
		}
	}
	slices.Sort(h.restoredOrdinals)
	due := slices.Compact(h.restoredOrdinals)
	operations := make([]Operation, 0, len(counted)+len(due))
	echoes := History{Operations: h.operations}.echoedTokens()
	for i, op := range h.operations {
		if echoes != nil && echoes[i] {
			op.Token = ""
		}
		for ; len(due) > 0 && due[0] < h.metadata[i].ordinal; due = due[1:] {
			operations = append(operations, h.restored[due[0]])
		}
		if op.After != "" && (lost[op.After] || h.mayBeEvicted(dependencyHash(hashOfToken, "", op.After))) {
			op.After = ""
		}
		if !counted[i] {
			op.convertSwapToWrite()
		}
		if counted[i] || op.Kind.Writes() {
			operations = append(operations, op)
		}
	}
	for _, ordinal := range due {
		operations = append(operations, h.restored[ordinal])
	}
	history := h.historyOf(operations)
	history.Sessions = append(history.Sessions, make([]string, len(h.extraNumbers))...)
	for _, session := range h.extraSessions {
		history.Sessions[h.extraNumbers[session]] = h.sessionName(session)
	}
	return history
}

// firstUnmatchedRead returns a history that consists of the first read that matches no write so far, if any.
func (h *violationFinder) firstUnmatchedRead() History {
	for _, op := range h.operations {
		version, value, reads := op.matchingWriteHashes()
		if reads && op.Outcome == Acknowledged && op.readVersion() != "" && h.provided[version]+h.provided[value] == 0 &&
			!h.mayBeEvicted(version) && h.canCheckUnknownVersion(&op, value) {
			return h.historyOf([]Operation{op})
		}
	}
	return History{}
}

// witnessDependencies returns the hashes (see dependencyHash) of the writes that the witnesses in report may have read.
// If such a write arrives later, the violation must be retracted.
func witnessDependencies(report Report, history History) map[uint64]bool {
	witnessed, everything := make(map[int]bool), false
	for _, v := range report.Verdicts {
		everything = everything || v.Guessed // such a witness may omit reads
		for _, i := range v.Witness {
			witnessed[i] = true
		}
	}
	names, written := make(map[uint64]bool), make(map[uint64]bool)
	for i := range history.Operations {
		if op := &history.Operations[i]; op.Kind.Writes() && op.Outcome <= Indeterminate {
			written[dependencyHash(hashOfVersion, op.Key, op.Version)] = true
		}
	}
	for _, transaction := range history.Transactions() {
		if !everything && !slices.ContainsFunc(transaction, func(i int) bool { return witnessed[i] }) {
			continue
		}
		for _, i := range transaction {
			op := &history.Operations[i]
			if version, value, reads := op.matchingWriteHashes(); reads {
				names[version], names[value] = true, true
				if op.readVersion() != "" && !written[version] {
					names[op.valuelessWriteHash()] = true
				}
			}
			for element := range op.List.All() {
				names[dependencyHash(hashOfVersion, op.Key, element)] = true
			}
		}
	}
	return names
}
