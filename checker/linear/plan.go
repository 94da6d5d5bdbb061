package linear

import (
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// plan holds tasks of a model and the facts that can be derived about them without a search.
type plan struct {
	*model
	todo  []task // in the order of their calls
	facts []fact // by content
	uses  []use  // by key
}

// fact summarizes how the tasks use a content. A task needs a content if it is certain and demands it.
type fact struct {
	// Of the content and the lists that begin with it:
	lastDemand int64   // the last ret of a task that demands one
	firstNeed  int64   // the first ret of a task that needs one
	lastNeed   int64   // the last call of a task that needs one
	extension  content // the list that is one longer, with the latest lastNeed

	needed int64 // the last call of a task that needs just this content

	// Of the content as an element:
	shown   int64   // the last ret of a task that demands a list with it
	written int64   // the last ret of a task that writes it
	writers int32   // how often it is written; the start and deletions count for an initial content
	home    content // a needed list, or the beginning of one, that ends with it
}

// use summarizes how the tasks use a key.
type use struct {
	lastUnmet  int64 // the last ret of an unmet task
	puts, adds bool
}

// newPlan takes ownership of tasks, which must be in call order, and modifies them.
func newPlan(m *model, tasks []task, budget *bounded.Budget) *plan {
	p := &plan{model: m, todo: tasks, facts: make([]fact, len(m.last)), uses: make([]use, m.keys)}
	budget.Steps -= int64(len(tasks) + len(p.facts))
	for c := range p.facts {
		p.facts[c] = fact{
			lastDemand: never, firstNeed: forever, lastNeed: never, needed: never, shown: never, written: never,
		}
	}
	for key := range p.uses {
		p.uses[key].lastUnmet = never
		p.facts[initial(int32(key))].writers = 1
	}
	for i := range slices.Backward(p.todo) {
		p.note(&p.todo[i])
	}
	p.inherit()
	p.require()
	p.limit(budget)
	p.queueTwins()
	for i := range p.todo {
		p.noteWrites(&p.todo[i])
	}
	return p
}

// once reports whether a key can come to hold a content only one time.
func (p *plan) once(c content) bool { return c != unseen && p.facts[p.last[c]].writers <= 1 }

// visible returns c, or unseen if no task demands it after moment.
func (p *plan) visible(c content, moment int64) content {
	switch {
	case p.facts[c.version()].lastDemand > moment || p.isInitial(c):
		return c
	case c < 0:
		return ^unseen
	}
	return unseen
}

func (p *plan) note(t *task) {
	for _, e := range t.effects {
		u, f := &p.uses[e.key], &p.facts[e.content.version()]
		switch {
		case t.mode == unmet:
			u.lastUnmet = max(u.lastUnmet, t.ret)
			p.recordDemand(e.content.version(), t.ret)
		case e.writes():
			u.puts, u.adds = u.puts || e.verb == put, u.adds || e.verb == add
			if f.writers++; e.content < 0 {
				p.facts[initial(e.key)].writers++
			}
		case t.mode == certain:
			p.recordDemand(e.content, t.ret)
			f.needed, f.firstNeed = max(f.needed, t.call), min(f.firstNeed, t.ret)
		}
	}
}

// noteWrites records the latest time at which the contents that t writes can appear.
func (p *plan) noteWrites(t *task) {
	for _, e := range t.effects {
		if f := &p.facts[e.content.version()]; e.writes() && t.mode != unmet {
			f.written = max(f.written, t.ret)
		}
	}
}

// recordDemand records that c is demanded until moment, and reports whether that changed any fact.
func (p *plan) recordDemand(c content, moment int64) (changed bool) {
	for ; c != unseen && p.facts[c].lastDemand < moment; c = p.front[c] {
		p.facts[c].lastDemand, changed = moment, true
		element := &p.facts[p.last[c]]
		element.shown = max(element.shown, moment)
	}
	return changed
}

// inherit propagates needs from lists to their prefixes, which have lower numbers.
func (p *plan) inherit() {
	for c := content(len(p.facts) - 1); c > content(p.keys); c-- {
		f, front := &p.facts[c], p.front[c]
		if f.lastNeed = max(f.lastNeed, f.needed); f.lastNeed == never {
			continue
		}
		p.facts[p.last[c]].home = c
		if p.isInitial(front) && p.uses[front-1].puts {
			continue // a write makes such a list out of any other
		}
		before := &p.facts[front]
		before.firstNeed = min(before.firstNeed, f.firstNeed)
		if f.lastNeed > before.lastNeed {
			before.lastNeed, before.extension = f.lastNeed, c
		}
	}
}

// require marks the only writer of a needed element as certain. It took effect before the first task that needs the
// element returned.
func (p *plan) require() {
	for i := range p.todo {
		t := &p.todo[i]
		if !t.optional() {
			continue
		}
		for _, e := range t.effects {
			if f := &p.facts[e.content.version()]; e.writes() && f.writers == 1 && f.home != unseen {
				t.mode, t.ret = certain, max(t.call, min(t.ret, p.facts[f.home].firstNeed))
			}
		}
		if t.mode == certain {
			p.recordDemands(t, t.ret)
		}
	}
}

// recordDemands records the demands of a task, and reports whether that changed any fact.
func (p *plan) recordDemands(t *task, moment int64) (changed bool) {
	for _, e := range t.effects {
		changed = !e.writes() && p.recordDemand(e.content, moment) || changed
	}
	return changed
}

// lastObservable returns the last moment at which it can matter that an optional task took effect.
func (p *plan) lastObservable(t *task) int64 {
	moment := never
	for _, e := range t.effects {
		if !e.writes() {
			continue
		}
		moment = max(moment, p.uses[e.key].lastUnmet, p.facts[e.content.version()].shown)
		if e.content < 0 {
			moment = max(moment, p.facts[initial(e.key)].lastDemand)
		}
	}
	return min(moment, t.ret)
}

// limit ends each optional task when it becomes unobservable, and drops it if that is before its call. An optional
// swap can observe another task as long as it is observable itself.
func (p *plan) limit(budget *bounded.Budget) {
	var optional []*task
	for i := range slices.Backward(p.todo) {
		if p.todo[i].optional() {
			optional = append(optional, &p.todo[i])
		}
	}
	for changed := true; changed && !budget.Spent(); {
		changed = false
		budget.Steps -= int64(len(optional))
		for _, t := range optional {
			if moment := p.lastObservable(t); moment >= t.call {
				changed = p.recordDemands(t, moment) || changed
			}
		}
	}
	for _, t := range optional {
		t.ret = p.lastObservable(t)
	}
	p.todo = slices.DeleteFunc(p.todo, func(t task) bool { return t.ret < t.call })
}

// queueTwins makes unknown tasks with identical effects take effect only in call order. This loses no order, since an
// earlier task can take any position that a later one can.
func (p *plan) queueTwins() {
	latest := make(map[string]*task)
	var key []byte
	for i := range p.todo {
		t := &p.todo[i]
		if t.mode != unknown {
			continue
		}
		key = key[:0]
		for _, e := range t.effects {
			if e.verb == put {
				e.content = p.visible(e.content, never)
			}
			key = binary.AppendVarint(binary.AppendVarint(append(key, byte(e.verb)), int64(e.key)), int64(e.content))
		}
		if twin := latest[string(key)]; twin != nil && (twin.call < t.call || len(twin.after) == 0) {
			t.after = append(slices.Clip(t.after), twin.id)
		}
		latest[string(key)] = t
	}
}
