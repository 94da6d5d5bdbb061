package checker

import "slices"

// checkWholeHistory implements Close when nothing was evicted. The check may still run out of memory, because clocks
// grow with the number of sessions. It then retries with streams that retain fewer operations and therefore have
// narrower clocks.
func (s *Stream) checkWholeHistory() (Report, History, error) {
	history, options := s.historyOf(s.operations), s.options
	options.Limits.Bytes = s.freeBytes()
	report, err := Judge(history, options)
	tooLarge := func(v Verdict) bool {
		return v.Reason == options.Limits.outOfMemoryVerdict().Reason && CausalConvergence.Implies(v.Level)
	}
	for most := len(s.operations) / 2; err == nil && !s.lists && most >= minRecheckOperations; most /= 4 {
		if report.Status() != Undecided || !slices.ContainsFunc(report.Verdicts, tooLarge) {
			break
		}
		smaller, kept, err := s.recheckWithSmallerWindow(most)
		if err != nil || smaller.Status() == Violated {
			return smaller, kept, err
		}
		for i, v := range report.Verdicts {
			if tooLarge(v) && smaller.Verdict(v.Level).OK() {
				report.Verdicts[i] = smaller.Verdict(v.Level)
			}
		}
	}
	return report, history, err
}

// minRecheckOperations is the smallest limit on retained operations with which a check that ran out of memory is
// retried.
const minRecheckOperations = 1000

// recheckWithSmallerWindow checks the retained operations again, with a new stream that retains at most the given
// number of them.
func (s *Stream) recheckWithSmallerWindow(most int) (Report, History, error) {
	options := s.options
	options.Limits.Bytes, options.Limits.Operations = s.freeBytes(), most
	smaller := NewStream(options)
	smaller.Exact = s.Exact
	last := make([]int, len(s.numbered)) // by session: its last operation
	for i := range s.operations {
		last[s.operations[i].Session] = i
	}
	for i, op := range s.operations {
		smaller.SetSessionName(op.Session, s.sessionName(s.numbered[op.Session].session))
		if smaller.Add(op) == nil && last[op.Session] == i {
			smaller.EndSession(op.Session)
		}
	}
	return smaller.Close()
}

// freeBytes returns how much of the memory limit is available for a check, given the operations that the stream
// retains.
func (s *Stream) freeBytes() int64 {
	return max(s.memoryLimit()-s.used+tableBytes*int64(len(s.operations)), 1<<20)
}

// isHalfFilledByStrings reports whether the strings of the operations fill more than half of the window.
func (w *operationWindow) isHalfFilledByStrings() bool {
	texts := int64(0)
	for i := range w.operations {
		texts += int64(w.operations[i].totalStringBytes())
	}
	return texts > w.room/2
}
