package page

import (
	"bytes"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Known is what somebody knows of all keys of a store who follows its changes: a state that is closed under causes. The zero value is that
// of somebody who knows nothing.
type Known struct {
	causal.Context
	Expired hlc.Time // up to when it is known which keys have expired
}

// begin asks all shards for what has changed.
func (p *Page) begin() {
	p.seen.Merge(p.query.Since.Context)
	if p.query.Least != nil {
		p.seen.Merge(*p.query.Least)
	}
	p.complete, p.indexes = true, make(map[string]int)
	for i := range p.Sources {
		s := &p.Sources[i]
		s.part.Last, s.hasVector, s.pollsChanges = true, true, !s.idle
		s.have, s.expired = p.query.Since.Vector.Clone(), p.query.Since.Expired
	}
	p.tokens, p.asked = string(p.token()), p.seen.Vector.Clone()
}

// since asks for what has changed in a shard since it has told something.
func (p *Page) since(s *Source) *wire.Since {
	since := &wire.Since{Epoch: p.configuration.Epoch, Vector: s.have, Expired: s.expired}
	if p.query.Since != nil && p.rounds == 0 {
		since.Epoch = p.query.Since.Epoch
	}
	return since
}

// Forgotten says that a shard does not tell what has changed since it has told something: some of that is forgotten, or it takes too long.
func (p *Page) Forgotten(s *Source) {
	p.Skip(s)
	s.hasVector = false
}

// Skip goes on without what a shard does not tell now, while the others have nothing that follows it. It is for those who ask for changes.
func (p *Page) Skip(s *Source) {
	s.skipped = s.skipped || len(s.lookups) == 0
	s.pollsChanges, s.after, s.until, s.changed, s.lookups = false, "", 0, nil, nil
}

// Drain takes what has changed so far off the page, so that it does not grow. What changes again is on it again.
func (p *Page) Drain() []wire.Entry {
	entries := p.entries
	p.entries, p.size = nil, 0
	clear(p.indexes)
	return entries
}

// Size is that of the keys and values on the page, of changes those that came.
func (p *Page) Size() int { return p.size }

// resolve puts on the page what has changed, and asks those shards for more that lack something which the page follows.
func (p *Page) resolve(late bool) (waits bool) {
	for i := range p.Sources {
		s := &p.Sources[i]
		for j := range s.changed {
			p.change(&s.changed[j])
		}
		s.changed = nil
		if s.until != 0 && !s.pollsChanges {
			s.have, s.expired, s.until = s.next.RaiseAll(p.asked), s.until, 0
		}
		if p.query.Since != nil {
			p.seen.Vector = p.seen.Vector.RaiseAll(s.have)
		}
		waits = waits || s.pollsChanges
	}
	if waits && !late {
		return true
	}
	if p.configuration != nil {
		waits = p.requestMissing()
	}
	if late || p.rounds > p.query.Rounds && p.query.Since == nil {
		p.torn, waits = p.torn || waits, false
	}
	if !waits && !p.torn && p.configuration != nil {
		waits = p.lookUp()
		if p.torn, waits = p.torn || waits && late, waits && !late; !waits {
			p.applyCommits()
		}
	}
	p.cut()
	return waits
}

// requestMissing finds the shards that lack something, and tells whether there are any.
func (p *Page) requestMissing() (waits bool) {
	for i := range p.Sources {
		s := &p.Sources[i]
		switch {
		case s.idle || !p.isBehind(s):
		case !s.hasVector:
			p.torn = true
		default:
			s.pollsChanges, s.after, waits = true, "", true
		}
	}
	if !waits {
		return false
	}
	p.rounds++
	p.forgetDecisions()
	p.tokens, p.asked = string(p.token()), p.seen.Vector.Clone()
	return true
}

// isBehind tells whether a shard has told of less than what the page follows there.
func (p *Page) isBehind(s *Source) bool {
	var beyond causal.Vector
	for _, dot := range p.seen.Vector {
		if a := p.configuration.Assignment(dot.Replica); !s.have.Covers(dot) && a != nil && a.Slots.Intersects(s.slots) {
			beyond = append(beyond, dot)
		}
	}
	if len(beyond) == 0 {
		return false
	}
	for slot := range shard.Slot(shard.Slots) {
		if s.slots.Has(slot) {
			if _, lacks := p.configuration.Missing(slot, s.have, beyond); lacks {
				return true
			}
		}
	}
	return false
}

// change puts a key on the page as it is now, if it belongs there.
func (p *Page) change(e *wire.Entry) {
	if p.query.Since != nil {
		p.note(e)
		return
	}
	if string(e.Key) <= p.query.After || p.more && bytes.Compare(e.Key, p.up) > 0 || !strings.HasPrefix(string(e.Key), p.query.Prefix) {
		return
	}
	at, found := slices.BinarySearchFunc(p.entries, e.Key, func(e wire.Entry, key []byte) int { return bytes.Compare(e.Key, key) })
	switch {
	case found && e.Deleted:
		p.entries = slices.Delete(p.entries, at, at+1)
	case found:
		p.entries[at] = *e
	case !e.Deleted:
		p.entries = slices.Insert(p.entries, at, *e)
	}
}

// note puts a key among those that have changed, in the place of what was there.
func (p *Page) note(e *wire.Entry) {
	p.size += len(e.Key) + len(e.Value)
	at, found := p.indexes[string(e.Key)]
	if !found {
		p.indexes[string(e.Key)] = len(p.entries)
		p.entries = append(p.entries, *e)
		return
	}
	p.entries[at] = *e
}

// cut ends the page earlier if keys have come in the middle.
func (p *Page) cut() {
	if p.query.Since == nil && len(p.entries) > p.query.Limit {
		p.entries = p.entries[:p.query.Limit]
		p.up, p.more = p.entries[p.query.Limit-1].Key, true
	}
}

// Known is what whoever takes the changes knows then. They are no page: ask for it once no more parts have to come.
func (p *Page) Known() Known {
	k := Known{Context: p.seen.Clone()}
	first := true
	for i := range p.Sources {
		if s := &p.Sources[i]; !s.idle && (first || s.expired < k.Expired) {
			k.Expired, first = s.expired, false
		}
	}
	k.Epoch = max(k.Epoch, p.configuration.Epoch)
	k.Vector = p.configuration.Trim(k.Vector, k.Epoch)
	return k
}

// expiryOverlap is how far back a token goes that is to say when keys were known to have expired: the time in it may be ahead of the clocks of
// owners by as much. What is told twice does no harm.
const expiryOverlap = 60_000 // ms

// Resume is what somebody knows who has followed the changes up to a token, or listed the keys: then that of the first page. The error is
// that of a token which is not of this store.
func Resume(c *view.Configuration, token string) (*Known, error) {
	k := &Known{}
	if _, _, err := c.Tokens.Merge(&k.Context, token, nil, nil); err != nil {
		return nil, err
	}
	if ms := k.Clock.Millis(); ms > expiryOverlap {
		k.Expired = hlc.At(ms - expiryOverlap)
	}
	return k, nil
}
