package linear

import (
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// searchPlan holds the transactions to linearize, and the facts about their reads and writes that can be derived before
// the search.
type searchPlan struct {
	*partitionModel
	todo  []searchTransaction // in the order of their calls
	facts []keyStateUsage     // by value
	uses  []keyUsage          // by key
}

// keyStateUsage summarizes when the transactions read and write one value of a key. In the comments on its fields, a
// transaction "demands" the value if it reads it, and "needs" the value if it reads it and is certain to take effect.
type keyStateUsage struct {
	// These fields cover the reads of this value and of every list that begins with it.
	lastDemand int64    // the last ret of a transaction that demands one
	firstNeed  int64    // the first ret of a transaction that needs one
	lastNeed   int64    // the last call of a transaction that needs one
	extension  keyState // the list that is one longer, with the latest lastNeed

	needed int64 // the last call of a transaction that needs just this value

	// These fields cover the uses of this value as an element of a list.
	shown   int64    // the last ret of a transaction that demands a list with it
	written int64    // the last ret of a transaction that writes it
	writers int32    // how often it is written; the start and deletions count for an initial value
	home    keyState // a needed list, or the beginning of one, that ends with it
}

// keyUsage summarizes how the transactions use a key.
type keyUsage struct {
	lastUnmet  int64 // the last ret of an unmet transaction
	puts, adds bool
}

// newSearchPlan takes ownership of txns, which must be in call order, and modifies them.
func newSearchPlan(m *partitionModel, txns []searchTransaction, budget *bounded.Budget) *searchPlan {
	p := &searchPlan{partitionModel: m, todo: txns, facts: make([]keyStateUsage, len(m.last)),
		uses: make([]keyUsage, m.keys)}
	budget.Steps -= int64(len(txns) + len(p.facts))
	for c := range p.facts {
		p.facts[c] = keyStateUsage{
			lastDemand: beforeAllTimes, firstNeed: afterAllTimes, lastNeed: beforeAllTimes, needed: beforeAllTimes,
			shown: beforeAllTimes, written: beforeAllTimes,
		}
	}
	for key := range p.uses {
		p.uses[key].lastUnmet = beforeAllTimes
		p.facts[initialKeyState(int32(key))].writers = 1
	}
	for i := range slices.Backward(p.todo) {
		p.recordKeyUsage(&p.todo[i])
	}
	p.markListPrefixesRequired()
	p.markObservedWritesAsCertain()
	p.trimOptionalTransactions(budget)
	p.orderIdenticalTransactions()
	for i := range p.todo {
		p.recordWriteTimes(&p.todo[i])
	}
	return p
}

// occursAtMostOnce reports whether the value c is written at most once, so that its key cannot return to it after it
// has been overwritten.
func (p *searchPlan) occursAtMostOnce(c keyState) bool {
	return c != unobservedKeyState && p.facts[p.last[c]].writers <= 1
}

// keyStateIfObserved returns the value c if some transaction may read it after the given time. Otherwise it returns
// unobservedKeyState, or its complement if c is a deletion. This merges search states that no later read can
// distinguish.
func (p *searchPlan) keyStateIfObserved(c keyState, moment int64) keyState {
	switch {
	case p.facts[c.version()].lastDemand > moment || p.isInitial(c):
		return c
	case c < 0:
		return ^unobservedKeyState
	}
	return unobservedKeyState
}

func (p *searchPlan) recordKeyUsage(t *searchTransaction) {
	for _, e := range t.effects {
		u, f := &p.uses[e.key], &p.facts[e.content.version()]
		switch {
		case t.mode == unmet:
			u.lastUnmet = max(u.lastUnmet, t.ret)
			p.recordPossibleRead(e.content.version(), t.ret)
		case e.isWrite():
			u.puts, u.adds = u.puts || e.kind == put, u.adds || e.kind == add
			if f.writers++; e.content < 0 {
				p.facts[initialKeyState(e.key)].writers++
			}
		case t.mode == certain:
			p.recordPossibleRead(e.content, t.ret)
			f.needed, f.firstNeed = max(f.needed, t.call), min(f.firstNeed, t.ret)
		}
	}
}

// recordWriteTimes records, for each value that t writes, the latest time at which the write can take effect.
func (p *searchPlan) recordWriteTimes(t *searchTransaction) {
	for _, e := range t.effects {
		if f := &p.facts[e.content.version()]; e.isWrite() && t.mode != unmet {
			f.written = max(f.written, t.ret)
		}
	}
}

// recordPossibleRead records that a read may observe the value c until the given time, and reports whether that
// extended the recorded time.
func (p *searchPlan) recordPossibleRead(c keyState, moment int64) (changed bool) {
	for ; c != unobservedKeyState && p.facts[c].lastDemand < moment; c = p.front[c] {
		p.facts[c].lastDemand, changed = moment, true
		element := &p.facts[p.last[c]]
		element.shown = max(element.shown, moment)
	}
	return changed
}

// markListPrefixesRequired records that a read which requires a list also requires each of its prefixes to have
// existed. A prefix has a lower keyState than its list.
func (p *searchPlan) markListPrefixesRequired() {
	for c := keyState(len(p.facts) - 1); c > keyState(p.keys); c-- {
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

// markObservedWritesAsCertain marks a transaction of unknown outcome as certain if it is the only writer of an element
// that was read. It must have taken effect before the first such read returned.
func (p *searchPlan) markObservedWritesAsCertain() {
	for i := range p.todo {
		t := &p.todo[i]
		if !t.isOptional() {
			continue
		}
		for _, e := range t.effects {
			if f := &p.facts[e.content.version()]; e.isWrite() && f.writers == 1 && f.home != unobservedKeyState {
				t.mode, t.ret = certain, max(t.call, min(t.ret, p.facts[f.home].firstNeed))
			}
		}
		if t.mode == certain {
			p.recordPossibleReads(t, t.ret)
		}
	}
}

// recordPossibleReads calls recordPossibleRead for each value that t reads, and reports whether any recorded time
// changed.
func (p *searchPlan) recordPossibleReads(t *searchTransaction, moment int64) (changed bool) {
	for _, e := range t.effects {
		changed = !e.isWrite() && p.recordPossibleRead(e.content, moment) || changed
	}
	return changed
}

// lastObservableTime returns the latest time at which a read could observe a write of t, a transaction that may or may
// not have taken effect.
func (p *searchPlan) lastObservableTime(t *searchTransaction) int64 {
	moment := beforeAllTimes
	for _, e := range t.effects {
		if !e.isWrite() {
			continue
		}
		moment = max(moment, p.uses[e.key].lastUnmet, p.facts[e.content.version()].shown)
		if e.content < 0 {
			moment = max(moment, p.facts[initialKeyState(e.key)].lastDemand)
		}
	}
	return min(moment, t.ret)
}

// trimOptionalTransactions shortens the interval of each transaction that may or may not have taken effect, so that it
// ends when no read can observe the transaction any more. It drops the transaction if that is before its call. A swap
// of unknown outcome counts as such a read for as long as its own write can be observed.
func (p *searchPlan) trimOptionalTransactions(budget *bounded.Budget) {
	var optional []*searchTransaction
	for i := range slices.Backward(p.todo) {
		if p.todo[i].isOptional() {
			optional = append(optional, &p.todo[i])
		}
	}
	for changed := true; changed && !budget.IsExceeded(); {
		changed = false
		budget.Steps -= int64(len(optional))
		for _, t := range optional {
			if moment := p.lastObservableTime(t); moment >= t.call {
				changed = p.recordPossibleReads(t, moment) || changed
			}
		}
	}
	for _, t := range optional {
		t.ret = p.lastObservableTime(t)
	}
	p.todo = slices.DeleteFunc(p.todo, func(t searchTransaction) bool { return t.ret < t.call })
}

// orderIdenticalTransactions requires transactions of unknown outcome that have identical effects to take effect in
// call order. This rules out no linearization, since the earlier one can take any position that the later one can.
func (p *searchPlan) orderIdenticalTransactions() {
	latest := make(map[string]*searchTransaction)
	var key []byte
	for i := range p.todo {
		t := &p.todo[i]
		if t.mode != unknown {
			continue
		}
		key = key[:0]
		for _, e := range t.effects {
			if e.kind == put {
				e.content = p.keyStateIfObserved(e.content, beforeAllTimes)
			}
			key = binary.AppendVarint(binary.AppendVarint(append(key, byte(e.kind)), int64(e.key)), int64(e.content))
		}
		if twin := latest[string(key)]; twin != nil && (twin.call < t.call || len(twin.after) == 0) {
			t.after = append(slices.Clip(t.after), twin.id)
		}
		latest[string(key)] = t
	}
}
