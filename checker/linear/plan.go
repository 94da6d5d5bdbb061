package linear

import (
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// searchPlan holds tasks of a model and the facts that can be derived about them without a search.
type searchPlan struct {
	*partModel
	todo  []searchTask   // in the order of their calls
	facts []contentUsage // by content
	uses  []keyUsage     // by key
}

// contentUsage summarizes how the tasks use a content. A task demands a content if it reads it, and needs the content
// if it is also certain to take effect.
type contentUsage struct {
	// Of the content and the lists that begin with it:
	lastDemand int64      // the last ret of a task that demands one
	firstNeed  int64      // the first ret of a task that needs one
	lastNeed   int64      // the last call of a task that needs one
	extension  keyContent // the list that is one longer, with the latest lastNeed

	needed int64 // the last call of a task that needs just this content

	// Of the content as an element:
	shown   int64      // the last ret of a task that demands a list with it
	written int64      // the last ret of a task that writes it
	writers int32      // how often it is written; the start and deletions count for an initial content
	home    keyContent // a needed list, or the beginning of one, that ends with it
}

// keyUsage summarizes how the tasks use a key.
type keyUsage struct {
	lastUnmet  int64 // the last ret of an unmet task
	puts, adds bool
}

// newSearchPlan takes ownership of tasks, which must be in call order, and modifies them.
func newSearchPlan(m *partModel, tasks []searchTask, budget *bounded.Budget) *searchPlan {
	p := &searchPlan{partModel: m, todo: tasks, facts: make([]contentUsage, len(m.last)), uses: make([]keyUsage, m.keys)}
	budget.Steps -= int64(len(tasks) + len(p.facts))
	for c := range p.facts {
		p.facts[c] = contentUsage{
			lastDemand: beforeAllTimes, firstNeed: afterAllTimes, lastNeed: beforeAllTimes, needed: beforeAllTimes,
			shown: beforeAllTimes, written: beforeAllTimes,
		}
	}
	for key := range p.uses {
		p.uses[key].lastUnmet = beforeAllTimes
		p.facts[initialContent(int32(key))].writers = 1
	}
	for i := range slices.Backward(p.todo) {
		p.recordUsage(&p.todo[i])
	}
	p.propagateNeedsToPrefixes()
	p.markRequiredWriters()
	p.trimOptionalTasks(budget)
	p.orderIdenticalTasks()
	for i := range p.todo {
		p.recordWriteTimes(&p.todo[i])
	}
	return p
}

// occursAtMostOnce reports whether a key can come to hold a content only one time.
func (p *searchPlan) occursAtMostOnce(c keyContent) bool {
	return c != unobservedContent && p.facts[p.last[c]].writers <= 1
}

// contentIfObserved returns c if some task reads it after the given time, and otherwise unobservedContent or its
// deletion. This merges states that no later read can distinguish.
func (p *searchPlan) contentIfObserved(c keyContent, moment int64) keyContent {
	switch {
	case p.facts[c.version()].lastDemand > moment || p.isInitial(c):
		return c
	case c < 0:
		return ^unobservedContent
	}
	return unobservedContent
}

func (p *searchPlan) recordUsage(t *searchTask) {
	for _, e := range t.effects {
		u, f := &p.uses[e.key], &p.facts[e.content.version()]
		switch {
		case t.mode == unmet:
			u.lastUnmet = max(u.lastUnmet, t.ret)
			p.recordDemand(e.content.version(), t.ret)
		case e.isWrite():
			u.puts, u.adds = u.puts || e.kind == put, u.adds || e.kind == add
			if f.writers++; e.content < 0 {
				p.facts[initialContent(e.key)].writers++
			}
		case t.mode == certain:
			p.recordDemand(e.content, t.ret)
			f.needed, f.firstNeed = max(f.needed, t.call), min(f.firstNeed, t.ret)
		}
	}
}

// recordWriteTimes records the latest time at which the contents that t writes can appear.
func (p *searchPlan) recordWriteTimes(t *searchTask) {
	for _, e := range t.effects {
		if f := &p.facts[e.content.version()]; e.isWrite() && t.mode != unmet {
			f.written = max(f.written, t.ret)
		}
	}
}

// recordDemand records that a read may observe content c until the given time, and reports whether that changed the
// plan.
func (p *searchPlan) recordDemand(c keyContent, moment int64) (changed bool) {
	for ; c != unobservedContent && p.facts[c].lastDemand < moment; c = p.front[c] {
		p.facts[c].lastDemand, changed = moment, true
		element := &p.facts[p.last[c]]
		element.shown = max(element.shown, moment)
	}
	return changed
}

// propagateNeedsToPrefixes records that a read which requires a list also requires each of its prefixes to have
// existed. Prefixes have lower content numbers.
func (p *searchPlan) propagateNeedsToPrefixes() {
	for c := keyContent(len(p.facts) - 1); c > keyContent(p.keys); c-- {
		f, front := &p.facts[c], p.front[c]
		if f.lastNeed = max(f.lastNeed, f.needed); f.lastNeed == beforeAllTimes {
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

// markRequiredWriters marks a task of unknown outcome as certain if it is the only writer of an element that was read.
// It must have taken effect before the first such read returned.
func (p *searchPlan) markRequiredWriters() {
	for i := range p.todo {
		t := &p.todo[i]
		if !t.isOptional() {
			continue
		}
		for _, e := range t.effects {
			if f := &p.facts[e.content.version()]; e.isWrite() && f.writers == 1 && f.home != unobservedContent {
				t.mode, t.ret = certain, max(t.call, min(t.ret, p.facts[f.home].firstNeed))
			}
		}
		if t.mode == certain {
			p.recordDemands(t, t.ret)
		}
	}
}

// recordDemands calls recordDemand for each content that t reads, and reports whether that changed the plan.
func (p *searchPlan) recordDemands(t *searchTask, moment int64) (changed bool) {
	for _, e := range t.effects {
		changed = !e.isWrite() && p.recordDemand(e.content, moment) || changed
	}
	return changed
}

// lastObservableTime returns the last moment at which it can matter that an optional task took effect.
func (p *searchPlan) lastObservableTime(t *searchTask) int64 {
	moment := beforeAllTimes
	for _, e := range t.effects {
		if !e.isWrite() {
			continue
		}
		moment = max(moment, p.uses[e.key].lastUnmet, p.facts[e.content.version()].shown)
		if e.content < 0 {
			moment = max(moment, p.facts[initialContent(e.key)].lastDemand)
		}
	}
	return min(moment, t.ret)
}

// trimOptionalTasks ends each optional task when it becomes unobservable, and drops it if that is before its call. An
// optional swap can observe another task as long as it is observable itself.
func (p *searchPlan) trimOptionalTasks(budget *bounded.Budget) {
	var optional []*searchTask
	for i := range slices.Backward(p.todo) {
		if p.todo[i].isOptional() {
			optional = append(optional, &p.todo[i])
		}
	}
	for changed := true; changed && !budget.Spent(); {
		changed = false
		budget.Steps -= int64(len(optional))
		for _, t := range optional {
			if moment := p.lastObservableTime(t); moment >= t.call {
				changed = p.recordDemands(t, moment) || changed
			}
		}
	}
	for _, t := range optional {
		t.ret = p.lastObservableTime(t)
	}
	p.todo = slices.DeleteFunc(p.todo, func(t searchTask) bool { return t.ret < t.call })
}

// orderIdenticalTasks makes unknown tasks with identical effects take effect only in call order. This loses no order,
// since an earlier task can take any position that a later one can.
func (p *searchPlan) orderIdenticalTasks() {
	latest := make(map[string]*searchTask)
	var key []byte
	for i := range p.todo {
		t := &p.todo[i]
		if t.mode != unknown {
			continue
		}
		key = key[:0]
		for _, e := range t.effects {
			if e.kind == put {
				e.content = p.contentIfObserved(e.content, beforeAllTimes)
			}
			key = binary.AppendVarint(binary.AppendVarint(append(key, byte(e.kind)), int64(e.key)), int64(e.content))
		}
		if twin := latest[string(key)]; twin != nil && (twin.call < t.call || len(twin.after) == 0) {
			t.after = append(slices.Clip(t.after), twin.id)
		}
		latest[string(key)] = t
	}
}
