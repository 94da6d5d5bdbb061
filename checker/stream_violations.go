package checker

import "slices"

// finding is a violation among some operations of a stream.
type finding struct {
	report  Report
	history History
	reads   map[uint64]bool // the names of the writes that would retract it
}

// verdict returns the verdict on a level that follows from the finding.
func (f *finding) verdict(level Level) Verdict {
	for _, v := range slices.Backward(f.report.Verdicts) {
		if v.Status == Violated && level.Implies(v.Level) {
			return v
		}
	}
	return undecided("the stream stopped at the violation of another level")
}

// findMode determines which reads findViolation may count as violations.
type findMode uint8

const (
	findOnEvict findMode = iota // more operations may come
	findOnLook                  // likewise, and the last Look was a while ago
	findOrphan                  // only the first read that matches no write
	findOnClose                 // the history is complete
)

// violationFinder derives from the window a history whose constraints are a subset of the whole history's, so that
// any violation in it is real. It drops each read and token that an evicted operation might explain. If that is a
// single write that is still in the eviction log, it restores the write to its position in its session instead.
type violationFinder struct {
	*Stream
	mode             findMode
	provided         map[uint64]int32         // by name: how many operations in the window provide it
	evicted          map[uint64]evictionMatch // by each name that the window depends on
	repeats          bool                     // some version is written twice
	restored         map[int64]Operation      // restored writes, by ordinal
	restoredOrdinals []int64                  // the keys of restored
	extraNumbers     map[int]int              // numbers for their sessions that are not in the window
	extraSessions    []int                    // those sessions, in the order of their numbers
}

// findViolation looks for a violation that is independent of the evicted operations. It returns nil if it finds none.
func (s *Stream) findViolation(q findMode) (*finding, error) {
	var levels []Level
	wanted := s.wanted()
	for _, level := range Levels() {
		implied := func(by Level) bool { return by == level || !CausalConvergence.Implies(by) && by.Implies(level) }
		if CausalConvergence.Implies(level) && slices.ContainsFunc(wanted, implied) {
			levels = append(levels, level)
		}
	}
	if levels == nil {
		return nil, nil
	}
	h := violationFinder{Stream: s, mode: q}
	h.collectNames()
	var history History
	if q == findOrphan {
		history = h.firstOrphan()
	} else {
		history = h.weaken()
	}
	limits := s.options.Limits
	limits.Operations, limits.Bytes = 0, s.workBytes()
	report, err := Judge(history, Options{Levels: levels, Limits: limits})
	if err != nil || report.Status() != Violated {
		return nil, err
	}
	return &finding{report: report, history: history, reads: readsOf(report, history)}, nil
}

// requires returns the names of the writes that may match a read or swap.
func (op *Operation) requires() (version, value uint64, reads bool) {
	if reads = op.Kind == Swap && op.Outcome <= Indeterminate || op.Kind == Read && op.Outcome == Acknowledged; reads {
		version = nameOf(versionName, op.Key, op.wanted())
		if value = version; op.wanted() != "" {
			value = nameOf(valueName, op.Key, op.wantedValue())
		}
	}
	return version, value, reads
}

// blank is the name of the writes of an operation's key that have neither a version nor a value.
func (op *Operation) blank() uint64 { return nameOf(blankName, op.Key, "") }

func (h *violationFinder) collectNames() {
	h.provided, h.evicted = make(map[uint64]int32), make(map[uint64]evictionMatch)
	for i := range h.operations {
		op := &h.operations[i]
		for name := range h.provides(op) {
			h.provided[name]++
		}
		if op.Kind.Writes() && op.Version != "" && h.provided[nameOf(versionName, op.Key, op.Version)] > 1 {
			h.repeats = true
		}
		if version, value, reads := op.requires(); reads {
			h.evicted[version], h.evicted[value], h.evicted[op.blank()] = evictionMatch{}, evictionMatch{}, evictionMatch{}
		}
		if op.After != "" {
			h.evicted[nameOf(tokenName, "", op.After)] = evictionMatch{}
		}
	}
	h.evictions.search(h.evicted)
}

func (h *violationFinder) forgotten(name uint64) bool {
	return h.evicted[name].count > 0 || h.evictions.mayHaveDropped(name)
}

// counts reports whether all writes that may match operation i are in the window or can be restored.
func (h *violationFinder) counts(i int) bool {
	op := &h.operations[i]
	version, value, reads := op.requires()
	young := h.mode <= findOnLook && int64(len(h.operations)-i) <= h.tail()
	switch r := h.evicted[version]; {
	case op.Kind == ReadList:
		return h.hasElements(op)
	case !reads:
		return true
	case h.Exact && (op.wanted() == "" || h.provided[version] > 0):
		return true
	case !h.Exact && young && op.wanted() == "" && (h.deletions || h.mode == findOnEvict || h.marks[i].ordinal >= h.looked):
		return false // a deletion may still arrive
	case !h.Exact && young && op.wanted() != "" && (h.repeats || h.provided[version] == 0):
		return false // a matching write may still arrive
	case r.count > 1 || h.evictions.mayHaveDropped(version) && (!h.Exact || r.count == 0):
		return false
	case op.wanted() == "":
		return r.count == 0
	case r.count == 1:
		h.restore(op, h.evictions.ring[r.at])
		return true
	}
	return h.provided[version] > 0 || h.plain(op, value) && (h.mode > findOnLook || h.provided[value] > 0)
}

// plain reports whether the window suffices to check a read of a version that no write has: no write that may have
// created it was evicted, and all values needed to match it are known.
func (h *violationFinder) plain(read *Operation, value uint64) bool {
	return !h.forgotten(value) && !h.forgotten(read.blank()) && h.provided[read.blank()] == 0 &&
		(read.wantedValue() != "" || h.provided[value] == 0)
}

// hasElements reports whether the appends of all elements of a list are in the window, or can never arrive.
func (h *violationFinder) hasElements(read *Operation) bool {
	for element := range read.List.All() {
		if h.provided[nameOf(versionName, read.Key, element)] == 0 {
			return h.mode == findOnClose && len(h.evictions.ring) == 0
		}
	}
	return true
}

// restore reconstructs the evicted write that a read returned.
func (h *violationFinder) restore(read *Operation, g eviction) {
	write := Operation{
		Session: h.numberOf(int(g.session)), Kind: g.kind, Key: read.Key, Version: read.wanted(),
		Value: read.wantedValue(), Line: int(g.line), Outcome: g.outcome,
	}
	write.swapToWrite()
	h.restored, h.restoredOrdinals = put(h.restored, g.ordinal, write), append(h.restoredOrdinals, g.ordinal)
}

// numberOf returns the number of a session in the derived history. It does not modify the window.
func (h *violationFinder) numberOf(session int) int {
	if c := h.clients[session]; c != nil && c.number != None {
		return c.number
	}
	if _, known := h.extraNumbers[session]; !known {
		h.extraNumbers = put(h.extraNumbers, session, len(h.numbered)+len(h.extraNumbers))
		h.extraSessions = append(h.extraSessions, session)
	}
	return h.extraNumbers[session]
}

// weaken returns the window without the reads that cannot be checked, plus the restored writes.
func (h *violationFinder) weaken() History {
	counted := make([]bool, len(h.operations))
	lost := make(map[string]bool) // tokens of dropped reads, and tokens that may turn out to be echoes
	for i := range counted {
		if counted[i] = h.counts(i); !counted[i] && h.operations[i].Kind != Swap {
			lost[h.operations[i].Token] = true
		}
		if op := &h.operations[i]; h.mode <= findOnLook && h.unfinished(op) {
			lost[op.Token] = true
		}
	}
	slices.Sort(h.restoredOrdinals)
	due := slices.Compact(h.restoredOrdinals)
	operations := make([]Operation, 0, len(counted)+len(due))
	echoes := History{Operations: h.operations}.echoes()
	for i, op := range h.operations {
		if echoes != nil && echoes[i] {
			op.Token = ""
		}
		for ; len(due) > 0 && due[0] < h.marks[i].ordinal; due = due[1:] {
			operations = append(operations, h.restored[due[0]])
		}
		if op.After != "" && (lost[op.After] || h.forgotten(nameOf(tokenName, "", op.After))) {
			op.After = ""
		}
		if !counted[i] {
			op.swapToWrite()
		}
		if counted[i] || op.Kind.Writes() {
			operations = append(operations, op)
		}
	}
	for _, ordinal := range due {
		operations = append(operations, h.restored[ordinal])
	}
	history := h.history(operations)
	history.Sessions = append(history.Sessions, make([]string, len(h.extraNumbers))...)
	for _, session := range h.extraSessions {
		history.Sessions[h.extraNumbers[session]] = h.sessionName(session)
	}
	return history
}

// firstOrphan returns a history that consists of the first read that matches no write so far, if any.
func (h *violationFinder) firstOrphan() History {
	for _, op := range h.operations {
		version, value, reads := op.requires()
		if reads && op.Outcome == Acknowledged && op.wanted() != "" && h.provided[version]+h.provided[value] == 0 &&
			!h.forgotten(version) && h.plain(&op, value) {
			return h.history([]Operation{op})
		}
	}
	return History{}
}

// readsOf returns the names that the transactions in a report's witnesses depend on.
func readsOf(report Report, history History) map[uint64]bool {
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
			written[nameOf(versionName, op.Key, op.Version)] = true
		}
	}
	for _, transaction := range history.Transactions() {
		if !everything && !slices.ContainsFunc(transaction, func(i int) bool { return witnessed[i] }) {
			continue
		}
		for _, i := range transaction {
			op := &history.Operations[i]
			if version, value, reads := op.requires(); reads {
				names[version], names[value] = true, true
				if op.wanted() != "" && !written[version] {
					names[op.blank()] = true
				}
			}
			for element := range op.List.All() {
				names[nameOf(versionName, op.Key, element)] = true
			}
		}
	}
	return names
}
