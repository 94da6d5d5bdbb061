package checker

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// ErrClosed is returned by a Stream that is used after Close.
var ErrClosed = errors.New("checker: the stream is closed")

// Stream checks a history of any length incrementally. It uses at most Limits.Bytes (0 = 256 MiB) and retains at most
// Limits.Operations operations. It is not safe for concurrent use.
//
// As long as the whole history fits, the report is the same as Judge's. After that the stream evicts old, overwritten
// operations, and decides only CausalConvergence and the levels that it implies:
//
//   - A level holds only if it holds for the whole history. The proof requires that the store lags by less than the
//     stream's maximum lag: one operation for each 8 KiB of the limit, or fewer if values are large or sessions are
//     very numerous.
//   - A level is violated if the retained operations violate it, regardless of the evicted ones.
//   - Otherwise the level is undecided, and the reason names the operation and the limit.
//
// Lists are decided only while the history fits. The promise of History.Exact is checked only among the retained
// operations.
type Stream struct {
	// Exact has the same meaning as History.Exact: each write of a key has a unique version. Set it before the first
	// Add. It lets the stream prove more violations.
	Exact bool

	options Options
	total   int64 // operations so far
	err     error

	operationWindow
	evictions  evictionLog
	hasEvicted bool // the window is no longer the whole history

	// The state of the incremental proof that the history is consistent; see stream_proof.go.
	maxLag        int64
	verified      []verifiedTransaction
	arcs          []orderingEdge
	places        int64             // the next one
	assumedAbsent map[uint64]bool   // dependency hashes that the proof assumes will never arrive
	claims        map[uint64]uint64 // see consistencyProofRound.bindUnknownVersionToWrite
	proofFailure  string            // why the proof was abandoned, if it was

	looked  int64            // the total at the last CheckNow
	seen    *streamViolation // the violation that CheckNow has found; Close does not depend on it
	found   *streamViolation // a violation
	orphan  *streamViolation // a read whose write has not arrived
	stopped bool             // operations are no longer kept
}

// NewStream returns an empty stream. If Options.Levels is empty, the stream checks all levels that apply to the
// history, and after the first eviction those of them that a stream can decide.
func NewStream(options Options) *Stream {
	s := &Stream{options: options}
	bytes := s.memoryLimit()
	s.operationWindow = newOperationWindow(bytes-bytes/4, options.Limits.operationLimit())
	s.evictions = newEvictionLog(bytes / 4)
	s.maxLag = min(bytes>>13, int64(options.Limits.operationLimit()/8))
	s.SetLevels(options.Levels...)
	return s
}

// SetLevels replaces Options.Levels. The new levels apply to the whole history, including the operations already added.
func (s *Stream) SetLevels(levels ...Level) {
	if s.options.Levels = slices.Clone(levels); s.err == nil {
		_, s.err = Judge(History{}, Options{Levels: levels})
	}
}

func (s *Stream) memoryLimit() int64 {
	if s.options.Limits.Bytes <= 0 {
		return 256 << 20
	}
	return s.options.Limits.Bytes
}

// Add appends operations to the history, copying their strings. A read may be added before the write that it
// returned. An error wraps ErrMalformed, and all later calls return it too.
func (s *Stream) Add(operations ...Operation) error {
	for i := 0; i < len(operations) && s.err == nil; i++ {
		s.err = s.add(&operations[i])
	}
	return s.err
}

func (s *Stream) add(op *Operation) error {
	if err := s.validate(op); err != nil {
		return err
	}
	if !s.stopped && !s.hasRoomFor(op) {
		if err := s.evictToMakeRoom(op); err != nil {
			return err
		}
	}
	s.retractResultsInvalidatedBy(op)
	if c := s.sessions[op.Session]; c.isInLatestTransaction(op) && c.sealed {
		s.seen, s.found, s.orphan, s.proofFailure = nil, nil, nil, ""
		s.stopChecking(s.evictedTooLongAgoReason("the transaction of " +
			locationOf(op, s.total) + " began"))
	}
	if !s.stopped {
		s.appendOperation(op, s.total)
	}
	s.total++
	return nil
}

// validate returns an error if op is malformed or is inconsistent with its transaction.
func (s *Stream) validate(op *Operation) error {
	alone := [1]Operation{*op}
	alone[0].Session, alone[0].Line = 0, 0
	problem := ""
	c := s.sessions[op.Session]
	switch err := (&historyIndex{history: History{Operations: alone[:], Exact: s.Exact}}).validateOperation(0); {
	case err != nil:
		_, problem, _ = strings.Cut(err.Error(), "operation 0: ")
	case op.Session < 0 || op.Session > math.MaxInt32:
		problem = fmt.Sprintf("invalid session number %d; number the sessions from 0", op.Session)
	case c.isInLatestTransaction(op) && c.outcome != op.Outcome:
		problem = fmt.Sprintf("the operation is %s, but its transaction is %s; a transaction has one outcome",
			op.Outcome, c.outcome)
	default:
		return nil
	}
	return fmt.Errorf("%w: %s: %s", ErrMalformed, locationOf(op, s.total), problem)
}

// SetSessionName sets the name that explanations use for a session.
func (s *Stream) SetSessionName(session int, name string) {
	if !s.stopped {
		s.setSessionName(session, name)
	}
}

// EndSession marks the current transaction of a session as complete, and allows the session's name to be evicted with
// its operations. Call it when a session ends; otherwise both stay in memory forever.
func (s *Stream) EndSession(session int) {
	if c := s.sessions[session]; c != nil {
		c.transaction, c.ended = 0, true
	}
}

// Violated reports whether a violation has been found. It does no work: the stream searches for violations only when
// it must evict operations, and in CheckNow.
//
// The violation concerns the operations added so far. A later write that matches one of its reads retracts it. That
// requires a repeated version or a deletion, and cannot happen if Exact is set.
func (s *Stream) Violated() bool { return s.found != nil || s.seen != nil }

// CheckNow searches for a violation now and returns Violated. It takes as long as Judge does for the retained
// operations, so for a live store call it every few seconds. It skips reads whose write may still arrive. Unless Exact
// is set, a read that found no value is ignored by the first call that sees it. If the history has deletions, such a
// read is also ignored until half of the stream's maximum lag has passed. CheckNow does not affect the report of Close.
func (s *Stream) CheckNow() bool {
	if s.err == nil && !s.Violated() && !s.stopped {
		s.seen, s.err = s.findViolation(findOnCheckNow)
		s.looked = s.total
	}
	return s.Violated()
}

// Violation returns the report of the violation found and the operations that it refers to. Both are empty unless
// Violated is true. Use it to stop early, since Close would also report each read whose write has not been added yet
// as a violation.
func (s *Stream) Violation() (Report, History) {
	found := cmp.Or(s.found, s.seen)
	if found == nil {
		return Report{}, History{}
	}
	history := found.history
	history.Omitted = s.total - int64(len(history.Operations))
	return s.buildReport(found), history
}

// Close ends the history. It returns the report, and the operations that the report refers to. Their
// sessions and transactions have new numbers, and the sessions keep their names.
func (s *Stream) Close() (Report, History, error) {
	if s.err != nil {
		return Report{}, History{}, s.err
	}
	defer func() { *s = Stream{err: ErrClosed, stopped: true} }()
	if !s.hasEvicted {
		return s.checkWholeHistory()
	}
	if err := s.finishCheck(); err != nil {
		return Report{}, History{}, err
	}
	if s.found != nil {
		report, history := s.Violation()
		return report, history, nil
	}
	history := s.historyOf(s.operations)
	history.Omitted = s.total - int64(len(history.Operations))
	return s.buildReport(nil), history, nil
}

// finishCheck runs at the end of the history. It completes the consistency proof, or else looks for a violation one
// last time.
func (s *Stream) finishCheck() (err error) {
	if s.found != nil || s.stopped {
		return nil
	}
	if s.proofFailure == "" {
		p, err := s.provePrefixConsistent(len(s.operations), 0)
		if err != nil {
			return err
		}
		if s.proofFailure = p.reason; s.proofFailure == "" {
			return nil
		}
	}
	if s.found, err = s.findViolation(findOnClose); s.found == nil {
		s.found = s.orphan
	}
	return err
}

// evictToMakeRoom evicts operations so that op fits in the window. It prefers those that the consistency proof no
// longer needs.
func (s *Stream) evictToMakeRoom(op *Operation) (err error) {
	if !s.hasEvicted && s.isHalfFilledByStrings() { // so few operations fit that the default maxLag would evict none
		s.maxLag = min(s.maxLag, int64(len(s.operations)/8))
	}
	s.hasEvicted = true
	s.clearEchoedTokens()
	roomy := func() bool { return s.hasEnoughFreeSpace() && s.hasRoomFor(op) }
	reason := ""
	if s.found == nil && s.proofFailure == "" {
		if reason, err = s.extendConsistencyProof(); err != nil || roomy() {
			return err
		}
	}
	if s.found == nil {
		if s.found, err = s.findViolation(findOnEvict); err != nil {
			return err
		}
	}
	if reason == "" {
		reason = s.outOfMemoryReason(op)
	}
	switch here := locationOf(op, s.total); {
	case s.found != nil && s.Exact:
		s.stopChecking("the check stopped at a violation before " + here + ", which a later write retracted; " +
			s.raiseLimitHint())
		return nil
	case s.lists:
		s.stopChecking("lists are decided only while the whole history fits in memory, which it does not at " + here +
			"; " + s.raiseLimitHint())
		return nil
	case s.proofFailure == "":
		if s.proofFailure = reason; s.found != nil {
			s.proofFailure = "a write retracted a violation before " + here +
				", but arrived too late for the stream to prove consistency; " +
				s.raiseLimitHint()
		}
		s.orphan, err = s.findViolation(findOrphan)
	}
	if s.evictOldestOperations(); !s.hasRoomFor(op) {
		s.stopChecking(s.outOfMemoryReason(op))
	}
	return err
}

// stopChecking discards all retained operations. Later operations are still counted, and may still retract a violation.
func (s *Stream) stopChecking(reason string) {
	if s.proofFailure == "" {
		s.proofFailure = reason
	}
	s.hasEvicted, s.stopped = true, true
	s.operationWindow, s.evictions = operationWindow{}, evictionLog{}
	s.verified, s.arcs, s.assumedAbsent, s.claims = nil, nil, nil, nil
}

// retractResultsInvalidatedBy discards each violation found so far that op, a newly arrived operation, may explain. It
// also abandons the consistency proof if that assumed that no such operation would arrive.
func (s *Stream) retractResultsInvalidatedBy(op *Operation) {
	if !s.Violated() && s.orphan == nil && len(s.assumedAbsent) == 0 {
		return
	}
	for name := range s.versionAndTokenHashes(op) {
		if s.found != nil && s.found.reads[name] {
			s.found = nil
		}
		if s.seen != nil && s.seen.reads[name] {
			s.seen = nil
		}
		if s.orphan != nil && s.orphan.reads[name] {
			s.orphan = nil
		}
		if s.assumedAbsent[name] && s.proofFailure == "" {
			s.proofFailure = s.evictedTooLongAgoReason("an operation that depends on " +
				locationOf(op, s.total) +
				" arrived")
		}
	}
}

// raiseLimitHint returns the end of a message that tells the user which limit to raise.
func (s *Stream) raiseLimitHint() string {
	if int64(s.options.Limits.operationLimit()) < s.memoryLimit()/retainedOperationBytes {
		return "raise Limits.Operations"
	}
	return "raise Limits.Bytes"
}

func (s *Stream) evictedTooLongAgoReason(what string) string {
	return what + " longer ago than the stream remembers; " + s.raiseLimitHint()
}

func (s *Stream) outOfMemoryReason(op *Operation) string {
	what := "the keys and the sessions"
	if s.isHalfFilledByStrings() || int64(op.totalStringBytes()) > s.room/8 {
		what = "the large values"
	}
	return "at " + locationOf(op, s.total) + " " + what + " exceed the stream's memory; " +
		s.raiseLimitHint()
}

// buildReport assembles the verdicts of a stream that has evicted operations.
func (s *Stream) buildReport(found *streamViolation) Report {
	var report Report
	for _, level := range s.options.wantedLevels() {
		v := newHoldsVerdict()
		switch {
		case found != nil:
			v = found.verdictFor(level)
		case !CausalConvergence.Implies(level):
			v = undecidedVerdict("a stream decides this level only while the whole history fits in memory; " +
				s.raiseLimitHint())
		case s.proofFailure != "":
			v = undecidedVerdict(s.proofFailure)
		}
		if v.Level = level; v.Status != Undecided || len(s.options.Levels) > 0 || CausalConvergence.Implies(level) {
			report.Verdicts = append(report.Verdicts, v)
		} else {
			report.Skipped = append(report.Skipped, v)
		}
	}
	return report
}

// locationOf identifies an operation for a message: by its line in the input file if that is
// known, or else by its position in the history or stream.
func locationOf(op *Operation, ordinal int64) string {
	if op.Line > 0 {
		return "line " + formatInt(int64(op.Line))
	}
	return "operation " + formatInt(ordinal)
}
