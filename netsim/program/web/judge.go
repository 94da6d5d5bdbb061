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

// The rules that Judge names, beside those of registers.
const (
	Twice        = "carried out twice"
	Lost         = "answered and then lost"
	BackInTime   = "back in time"
	AnswersAgain = "answers again"
	// WrongAnswer is a read that lacks what need not be lost: a later one shows it, or the faults were not over.
	WrongAnswer = "wrong answer"
)

// Judge is a lab.Judge: what was answered is there, and only once; nobody goes back in time, the service
// answers again once all faults are over, and each key is linearizable.
func (r Requests) Judge(h *lab.History) *lab.Failure { return r.check(h, 0) }

// check takes nothing for lost that is missing before a time of calm only.
func (r Requests) check(h *lab.History, calm netsim.Time) *lab.Failure {
	all := r.observe(h)
	if f := checkDuplicates(all); f != nil {
		return f
	}
	all = slices.DeleteFunc(all, func(s observation) bool { return s.Key == "" })
	missing := checkLostWrites(all, h.Healed, calm)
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

// ReadBack counts the writes of a history that were acknowledged, and those of them that a later read has shown. A
// history without the second kind has tested nothing.
func (r Requests) ReadBack(h *lab.History) (acknowledged, shown int) {
	all := r.observe(h)
	for i := range all {
		write := &all[i]
		if write.value == 0 || write.Unknown {
			continue
		}
		acknowledged++
		if write.Key != "" && shownAfter(all, write, write) {
			shown++
		}
	}
	return acknowledged, shown
}

// shownAfter tells whether a read that began after a call shows a write.
func shownAfter(all []observation, write, call *observation) bool {
	for i := range all {
		if read := &all[i]; read.Key == write.Key && before(call, read) && slices.Contains(read.values, write.Value) {
			return true
		}
	}
	return false
}

// checkDuplicates looks for the first list that has a value in two items.
func checkDuplicates(all []observation) *lab.Failure {
	for i := range all {
		read := &all[i]
		if read.request.Lists == "" || read.Unknown {
			continue
		}
		body := read.response.Body
		items, times := lists(body), map[string]int{}
		for digits := range strings.FieldsFuncSeq(body, func(c rune) bool { return c < '0' || c > '9' }) {
			times[digits]++
		}
		for j := range all {
			write := &all[j]
			if write.value == 0 || write.request.As != read.request.Lists || times[write.Value[1:]] < 2 {
				continue
			}
			if count := write.request.among(items, write.value); count > 1 {
				text := fmt.Sprintf("%s: %s has %d items of %s", Twice, describeRequest(read), count, describeRequest(write))
				if write.request.Repeats {
					text += ", which clients repeat with the same id"
				}
				return &lab.Failure{Kind: lab.KindHistory, Name: Twice, Operation: read.Operation, Explanation: text}
			}
		}
	}
	return nil
}

// checkReusedIDs looks for a new thing that has got the id of one that nobody has removed.
func checkReusedIDs(all []observation) *lab.Failure {
	for i := range all {
		second := &all[i]
		if !second.request.Distinct || second.Unknown {
			continue
		}
		removed := slices.ContainsFunc(all, func(w observation) bool { return w.Key == second.Key && w.removes() && w.Invoked < second.Returned })
		for j := range i {
			if first := &all[j]; !removed && first.request == second.request && first.Key == second.Key && !first.Unknown && first.value != second.value &&
				first.request.Lasts == 0 {
				return &lab.Failure{
					Kind: lab.KindHistory, Name: Lost, Operation: second.Operation,
					Explanation: fmt.Sprintf("%s: %s has made %s, and then %s has got the same id", Lost, describeRequest(first), first.Key, describeRequest(second)),
				}
			}
		}
	}
	return nil
}

// removes tells whether a call may take away the value of its key.
func (s *observation) removes() bool { return s.Write && s.Value == "" || s.request.Takes }

// checkLostWrites looks for the first read that lacks what was answered, or shows what was overwritten; else for a wrong answer.
func checkLostWrites(all []observation, healed, calm netsim.Time) (wrong *lab.Failure) {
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
			case f.Name == Lost && (read.Invoked < calm || shownAfter(all, write, read)):
				f.Name = WrongAnswer
				f.Explanation = fmt.Sprintf("%s: %s says by %d that what %s wrote is not there", WrongAnswer, describeRequest(read), read.response.Status, describeRequest(write))
				wrong = cmp.Or(wrong, f)
			default:
				return f
			}
		}
	}
	return wrong
}

// mustBeVisible tells whether a write has to have taken effect for a read, and not to have expired.
func mustBeVisible(write, read *observation, healed netsim.Time) bool {
	r := write.request
	return before(write, read) && (r.Late == 0 || read.Invoked > max(write.Returned, healed)+r.Late) &&
		(r.Lasts == 0 || read.Returned < write.Invoked+r.Lasts)
}

// missingWriteFailure is the failure of a read that does not show a write which was over before, unless another call may be why.
func missingWriteFailure(all []observation, read, write *observation) *lab.Failure {
	if read.adds || read.Value == "" {
		for i := range all {
			w := &all[i]
			if w.removes() && w != read && w.Key == read.Key && (w.Unknown || !before(w, write)) && w.Invoked < read.Returned {
				return nil
			}
		}
		return &lab.Failure{
			Kind: lab.KindHistory, Name: Lost, Operation: read.Operation,
			Explanation: fmt.Sprintf("%s: %s lacks what %s wrote", Lost, describeRequest(read), describeRequest(write)),
		}
	}
	for i := range all {
		old := &all[i]
		if old.Write && !old.Unknown && old.Key == read.Key && old.Value == read.Value && before(old, write) && old.request.Late == 0 && !old.request.Repeats {
			return &lab.Failure{
				Kind: lab.KindHistory, Name: BackInTime, Operation: read.Operation,
				Explanation: fmt.Sprintf("%s: %s shows %s, which %s had overwritten", BackInTime, describeRequest(read), read.Value, describeRequest(write)),
			}
		}
	}
	return nil
}

// before tells whether one call was over when the other one began. A client asks again as soon as it has an answer.
func before(a, b *observation) bool {
	return a.Returned < b.Invoked || a.Client == b.Client && a.Returned == b.Invoked
}

// describeRequest is the request of a call in words, without its header. A long body is named by its value.
func describeRequest(s *observation) string {
	const longest = 60
	m := s.call.Request.(program.Message)
	if m.Header = ""; len(m.Body) > longest && s.value != 0 {
		m.Body = "with " + s.Value
	}
	return m.String()
}
