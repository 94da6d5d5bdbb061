package linear

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// maxCandidateReadResults is the maximum number of alternative results that are tried for the failing read.
const maxCandidateReadResults = 12

// validReadResults returns the values that the failing read could have returned without violating linearizability, and
// whether that list is complete. The key's initial state stands for every state in which the key is absent.
func (in *violationDiagnoser) validReadResults(f violationDiagnosis) (contents []keyState, complete bool) {
	demand := f.effects[f.demand]
	guesses, complete := in.candidateReadResults(f, demand.key)
	q := relaxedHistory{last: f.last, kept: keepAllTransactions, effects: slices.Clone(f.effects)}
	for i, c := range guesses {
		if i == maxCandidateReadResults {
			return contents, false
		}
		if c.version() == unobservedKeyState { // a write without a version
			complete = false
			continue
		}
		switch demand.content = c.version(); {
		case c < 0:
			demand.kind = findVersion
		case in.isInitial(c) && !in.exact:
			demand.kind = findNothing
		default:
			demand.kind = findExactly
		}
		q.effects[f.demand] = demand
		switch in.checkRelaxedHistory(q) {
		case checker.Holds:
			contents = append(contents, c)
		case checker.Undecided:
			complete = false
		case checker.Violated:
		}
	}
	return contents, complete
}

// candidateReadResults returns values that key may have held at the time of the failing read, most recent first, and
// whether the list is complete.
func (in *violationDiagnoser) candidateReadResults(
	f violationDiagnosis, key int32,
) (guesses []keyState, complete bool) {
	culprit, known := in.transactionAtResponseIndex(f.last), in.transactionsSentBeforeResponse(f.last)
	replaced := beforeAllTimes // writes that returned before this time were overwritten
	list := initialKeyState(key)
	var appends []*searchTransaction
	guessed := make(map[keyState]bool)
	guess := func(c keyState) {
		if c < 0 && !in.exact {
			c = initialKeyState(key)
		}
		if !guessed[c] {
			guessed[c], guesses = true, append(guesses, c)
		}
	}
	for i := range slices.Backward(known) {
		t := &known[i]
		for _, e := range t.effects {
			switch {
			case e.key != key || t.mode == unmet || t.ret < replaced:
			case e.kind == put:
				if guess(e.content); t.ret < culprit.call {
					replaced = max(replaced, t.call)
				}
			case e.kind == add:
				appends = append(appends, t)
			case e.kind == findExactly && in.isInitial(list) && t != culprit && in.hasReturnedByResponse(t, f.last):
				list = e.content
			}
		}
	}
	if replaced == beforeAllTimes {
		guess(initialKeyState(key))
	}
	if len(appends) == 0 {
		return guesses, true
	}
	if in.isInitial(list) && len(guesses) > 0 && guesses[0] > 0 {
		list = guesses[0]
	}
	return []keyState{in.withCompletedAppends(list, key, appends, culprit)}, false
}

// withCompletedAppends returns list extended by the appends that it does not contain yet and that completed before
// culprit, the transaction with the failing read, was sent.
func (in *violationDiagnoser) withCompletedAppends(
	list keyState, key int32, appends []*searchTransaction, culprit *searchTransaction,
) keyState {
	has := make(map[keyState]bool)
	for c := list; !in.isInitial(c); c = in.front[c] {
		has[in.last[c]] = true
	}
	slices.SortFunc(appends, func(a, b *searchTransaction) int {
		return cmp.Or(cmp.Compare(a.ret, b.ret), int(a.id-b.id))
	})
	for _, t := range slices.Compact(appends) {
		for _, e := range t.effects {
			if e.key == key && e.kind == add && !has[e.content] &&
				(t.ret < culprit.call || slices.Contains(culprit.after, t.id)) {
				list = in.internListAfterAppend(list, e.content)
			}
		}
	}
	return list
}
