package linear

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// maxCandidateContents is the maximum number of alternative results that are tried for the failing read.
const maxCandidateContents = 12

// readableContents returns the contents that the failing read could legally have returned, and whether that list is
// complete. The initial content represents every content that a read returns as nothing.
func (in *violationDiagnoser) readableContents(f violationDiagnosis) (contents []keyContent, complete bool) {
	demand := f.effects[f.demand]
	guesses, complete := in.candidateContents(f, demand.key)
	q := relaxation{last: f.last, kept: keepAllTasks, effects: slices.Clone(f.effects)}
	for i, c := range guesses {
		if i == maxCandidateContents {
			return contents, false
		}
		if c.version() == unobservedContent { // a write without a version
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
		switch in.checkRelaxation(q) {
		case checker.Holds:
			contents = append(contents, c)
		case checker.Undecided:
			complete = false
		case checker.Violated:
		}
	}
	return contents, complete
}

// candidateContents returns contents that key may have held at the time of the failing read, most recent first, and
// whether the list is complete.
func (in *violationDiagnoser) candidateContents(f violationDiagnosis, key int32) (guesses []keyContent, complete bool) {
	culprit, known := in.responseAt(f.last), in.tasksCalledBy(f.last)
	replaced := beforeAllTimes // writes that returned before this time were overwritten
	list := initialContent(key)
	var appends []*searchTask
	guessed := make(map[keyContent]bool)
	guess := func(c keyContent) {
		if c < 0 && !in.exact {
			c = initialContent(key)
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
			case e.kind == findExactly && in.isInitial(list) && t != culprit && in.hasReturned(t, f.last):
				list = e.content
			}
		}
	}
	if replaced == beforeAllTimes {
		guess(initialContent(key))
	}
	if len(appends) == 0 {
		return guesses, true
	}
	if in.isInitial(list) && len(guesses) > 0 && guesses[0] > 0 {
		list = guesses[0]
	}
	return []keyContent{in.withCompletedAppends(list, key, appends, culprit)}, false
}

// withCompletedAppends returns list extended by the missing appends that returned before the culprit was sent.
func (in *violationDiagnoser) withCompletedAppends(
	list keyContent, key int32, appends []*searchTask, culprit *searchTask,
) keyContent {
	has := make(map[keyContent]bool)
	for c := list; !in.isInitial(c); c = in.front[c] {
		has[in.last[c]] = true
	}
	slices.SortFunc(appends, func(a, b *searchTask) int { return cmp.Or(cmp.Compare(a.ret, b.ret), int(a.id-b.id)) })
	for _, t := range slices.Compact(appends) {
		for _, e := range t.effects {
			if e.key == key && e.kind == add && !has[e.content] &&
				(t.ret < culprit.call || slices.Contains(culprit.after, t.id)) {
				list = in.internAppended(list, e.content)
			}
		}
	}
	return list
}
