package linear

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// maxGuesses is the number of contents to try in place of the one that the culprit read.
const maxGuesses = 12

// alternatives returns contents that the culprit could have read, and whether there are no others. The initial
// content represents every content that a read returns as nothing.
func (in *diagnoser) alternatives(f finding) (contents []content, complete bool) {
	demand := f.effects[f.demand]
	guesses, complete := in.guesses(f, demand.key)
	q := relaxation{last: f.last, kept: everything, effects: slices.Clone(f.effects)}
	for i, c := range guesses {
		if i == maxGuesses {
			return contents, false
		}
		if c.version() == unseen { // a write without a version
			complete = false
			continue
		}
		switch demand.content = c.version(); {
		case c < 0:
			demand.verb = findVersion
		case in.isInitial(c) && !in.exact:
			demand.verb = findNothing
		default:
			demand.verb = findExactly
		}
		q.effects[f.demand] = demand
		switch in.run(q) {
		case checker.Holds:
			contents = append(contents, c)
		case checker.Undecided:
			complete = false
		case checker.Violated:
		}
	}
	return contents, complete
}

// guesses returns contents that key may have held for the culprit, most recent first, and whether the list is
// complete.
func (in *diagnoser) guesses(f finding, key int32) (guesses []content, complete bool) {
	culprit, known := in.responseAt(f.last), in.known(f.last)
	replaced := never // writes that returned before this time were overwritten
	list := initial(key)
	var appends []*task
	guessed := make(map[content]bool)
	guess := func(c content) {
		if c < 0 && !in.exact {
			c = initial(key)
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
			case e.verb == put:
				if guess(e.content); t.ret < culprit.call {
					replaced = max(replaced, t.call)
				}
			case e.verb == add:
				appends = append(appends, t)
			case e.verb == findExactly && in.isInitial(list) && t != culprit && in.hasReturned(t, f.last):
				list = e.content
			}
		}
	}
	if replaced == never {
		guess(initial(key))
	}
	if len(appends) == 0 {
		return guesses, true
	}
	if in.isInitial(list) && len(guesses) > 0 && guesses[0] > 0 {
		list = guesses[0]
	}
	return []content{in.grown(list, key, appends, culprit)}, false
}

// grown returns list extended by the missing appends that returned before the culprit was sent.
func (in *diagnoser) grown(list content, key int32, appends []*task, culprit *task) content {
	has := make(map[content]bool)
	for c := list; !in.isInitial(c); c = in.front[c] {
		has[in.last[c]] = true
	}
	slices.SortFunc(appends, func(a, b *task) int { return cmp.Or(cmp.Compare(a.ret, b.ret), int(a.id-b.id)) })
	for _, t := range slices.Compact(appends) {
		for _, e := range t.effects {
			if e.key == key && e.verb == add && !has[e.content] &&
				(t.ret < culprit.call || slices.Contains(culprit.after, t.id)) {
				list = in.extend(list, e.content)
			}
		}
	}
	return list
}
