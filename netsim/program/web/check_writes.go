//go:build !js && !wasip1

package web

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// The names of the rules that Judge checks in addition to the linearizability of each key.
const (
	DuplicateWrite = "carried out twice"
	LostWrite      = "answered and then lost"
	StaleRead      = "back in time"
	NoRecovery     = "answers again"
	// WrongAnswer is the rule for a read that misses an acknowledged write which is not necessarily lost, because a
	// later read returns it or because faults were still active.
	WrongAnswer = "wrong answer"
)

// Judge is a lab.Judge. It checks that no acknowledged write is lost or duplicated, that no read returns an
// overwritten value, that the service responds again after the faults, and that each key is linearizable.
func (r Requests) Judge(h *lab.History) *lab.Failure { return r.checkHistory(h, 0) }

// checkHistory implements Judge. A write that is missing only in reads that start before settledAt does not count as
// lost.
func (r Requests) checkHistory(h *lab.History, settledAt netsim.Time) *lab.Failure {
	all := r.interpretCalls(h)
	if f := checkDuplicates(all); f != nil {
		return f
	}
	all = slices.DeleteFunc(all, func(s observation) bool { return s.Key == "" })
	missing := checkLostWrites(all, h.Healed, settledAt)
	if missing != nil && missing.Name != WrongAnswer {
		return missing
	}
	if f := cmp.Or(checkReusedIDs(all), r.checkRecovery(h), missing); f != nil {
		return f
	}
	var registers []lab.Access
	for i := range all {
		if s := &all[i]; !s.notRegister && (s.Write || !s.Unknown) {
			registers = append(registers, s.Access)
		}
	}
	return lab.CheckRegisters(registers, h.Clients, h.End)
}

// ReadBack returns the number of acknowledged writes in a history, and how many of them a later read returned. If no
// write was read back, the history has tested nothing.
func (r Requests) ReadBack(h *lab.History) (acknowledged, shown int) {
	all := r.interpretCalls(h)
	for i := range all {
		write := &all[i]
		if write.value == 0 || write.Unknown {
			continue
		}
		acknowledged++
		if write.Key != "" && isReadBackAfter(all, write, write) {
			shown++
		}
	}
	return acknowledged, shown
}

// isReadBackAfter reports whether a read that started after call returned the value of write.
func isReadBackAfter(all []observation, write, call *observation) bool {
	for i := range all {
		if read := &all[i]; read.Key == write.Key && finishedBefore(call, read) && slices.Contains(read.values, write.Value) {
			return true
		}
	}
	return false
}

// checkDuplicates returns a failure for the first list in which a value appears in two items.
func checkDuplicates(all []observation) *lab.Failure {
	for i := range all {
		read := &all[i]
		if read.request.Lists == "" || read.Unknown {
			continue
		}
		body := read.response.Body
		items, times := parseLists(body), map[string]int{}
		for digits := range strings.FieldsFuncSeq(body, func(c rune) bool { return c < '0' || c > '9' }) {
			times[digits]++
		}
		for j := range all {
			write := &all[j]
			if write.value == 0 || write.request.As != read.request.Lists || times[write.Value[1:]] < 2 {
				continue
			}
			if count := write.request.countItemsWithValue(items, write.value); count > 1 {
				text := fmt.Sprintf("%s: %s has %d items of %s", DuplicateWrite, describeRequest(read), count, describeRequest(write))
				if write.request.Repeats {
					text += ", which clients retry with the same ID"
				}
				return &lab.Failure{Kind: lab.KindHistory, Name: DuplicateWrite, Operation: read.Operation, Explanation: text}
			}
		}
	}
	return nil
}

// checkReusedIDs returns a failure if a new resource got the ID of one that was not deleted.
func checkReusedIDs(all []observation) *lab.Failure {
	for i := range all {
		second := &all[i]
		if !second.request.Distinct || second.Unknown {
			continue
		}
		removed := slices.ContainsFunc(all, func(w observation) bool { return w.Key == second.Key && w.mayDelete() && w.Invoked < second.Returned })
		for j := range i {
			if first := &all[j]; !removed && first.request == second.request && first.Key == second.Key && !first.Unknown && first.value != second.value &&
				first.request.Lasts == 0 {
				return &lab.Failure{
					Kind: lab.KindHistory, Name: LostWrite, Operation: second.Operation,
					Explanation: fmt.Sprintf("%s: %s created %s, and then %s received the same ID", LostWrite, describeRequest(first), first.Key, describeRequest(second)),
				}
			}
		}
	}
	return nil
}

// mayDelete reports whether the call may delete the value of its key.
func (s *observation) mayDelete() bool { return s.Write && s.Value == "" || s.request.Takes }

// checkLostWrites returns a failure for the first read that misses an acknowledged write or returns an overwritten
// value. Failing that, it returns the first WrongAnswer, if any.
func checkLostWrites(all []observation, healed, settledAt netsim.Time) (wrong *lab.Failure) {
	for i := range all {
		read := &all[i]
		if read.Write || read.Unknown {
			continue
		}
		for j := range all {
			write := &all[j]
			if write.value == 0 || write.Unknown || write.Key != read.Key || !mustBeVisible(write, read, healed) || slices.Contains(read.values, write.Value) {
				continue
			}
			f := missingWriteFailure(all, read, write)
			switch {
			case f == nil:
			case f.Name == LostWrite && (read.Invoked < settledAt || isReadBackAfter(all, write, read)):
				f.Name = WrongAnswer
				f.Explanation = fmt.Sprintf("%s: %s returned status %d without the value that %s wrote", WrongAnswer, describeRequest(read), read.response.Status, describeRequest(write))
				wrong = cmp.Or(wrong, f)
			default:
				return f
			}
		}
	}
	return wrong
}

// mustBeVisible reports whether write must have taken effect, and cannot have expired, at the time of read.
func mustBeVisible(write, read *observation, healed netsim.Time) bool {
	r := write.request
	return finishedBefore(write, read) && (r.Late == 0 || read.Invoked > max(write.Returned, healed)+r.Late) &&
		(r.Lasts == 0 || read.Returned < write.Invoked+r.Lasts)
}

// missingWriteFailure returns the failure for a read that does not return the value of a completed write. It returns
// nil if another call, such as a concurrent delete, may explain the missing value.
func missingWriteFailure(all []observation, read, write *observation) *lab.Failure {
	if read.adds || read.Value == "" {
		for i := range all {
			w := &all[i]
			if w.mayDelete() && w != read && w.Key == read.Key && (w.Unknown || !finishedBefore(w, write)) && w.Invoked < read.Returned {
				return nil
			}
		}
		return &lab.Failure{
			Kind: lab.KindHistory, Name: LostWrite, Operation: read.Operation,
			Explanation: fmt.Sprintf("%s: %s lacks the value that %s wrote", LostWrite, describeRequest(read), describeRequest(write)),
		}
	}
	for i := range all {
		old := &all[i]
		if old.Write && !old.Unknown && old.Key == read.Key && old.Value == read.Value && finishedBefore(old, write) && old.request.Late == 0 && !old.request.Repeats {
			return &lab.Failure{
				Kind: lab.KindHistory, Name: StaleRead, Operation: read.Operation,
				Explanation: fmt.Sprintf("%s: %s returned %s, which %s had overwritten", StaleRead, describeRequest(read), read.Value, describeRequest(write)),
			}
		}
	}
	return nil
}

// finishedBefore reports whether a finished before b started. A client may send its next request at the instant of a
// response.
func finishedBefore(a, b *observation) bool {
	return a.Returned < b.Invoked || a.Client == b.Client && a.Returned == b.Invoked
}

// describeRequest formats the request of a call, without its header. A long body is replaced by the value that it
// writes.
func describeRequest(s *observation) string {
	const longest = 60
	m := s.call.Request.(program.Message)
	if m.Header = ""; len(m.Body) > longest && s.value != 0 {
		m.Body = "with " + s.Value
	}
	return m.String()
}
