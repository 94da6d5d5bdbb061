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

// Known is the position of a watcher: the causally complete state of all keys that it has seen. The zero value means
// that it has seen nothing.
type Known struct {
	causal.Context
	Expired hlc.Time // expiries are known up to this time
}

// begin prepares a query for changes at all shards.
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

// since returns the position from which s is queried for changes.
func (p *Page) since(s *Source) *wire.Since {
	since := &wire.Since{Epoch: p.configuration.Epoch, Vector: s.have, Expired: s.expired}
	if p.query.Since != nil && p.rounds == 0 {
		since.Epoch = p.query.Since.Epoch
	}
	return since
}

// Forgotten records that a shard cannot report its changes since its last part, because it has dropped some of them
// or takes too long.
func (p *Page) Forgotten(s *Source) {
	p.Skip(s)
	s.hasVector = false
}

// Skip continues without a shard that is not responding, as long as no other shard's changes depend on its writes. It
// is for queries for changes.
func (p *Page) Skip(s *Source) {
	s.skipped = s.skipped || len(s.lookups) == 0
	s.pollsChanges, s.after, s.until, s.changed, s.lookups = false, "", 0, nil, nil
}

// Drain removes and returns the changes collected so far, so that the page does not grow. A key that changes again is
// added again.
func (p *Page) Drain() []wire.Entry {
	entries := p.entries
	p.entries, p.size = nil, 0
	clear(p.indexes)
	return entries
}

// Size returns the size of the keys and values on the page. For changes, it counts every one received.
func (p *Page) Size() int { return p.size }

// resolve applies the received changes to the page, and queries the shards that are missing some of the page's
// dependencies. It reports whether more parts are needed.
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

// requestMissing marks the shards that are missing a dependency for another query, and reports whether there are any.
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

// isBehind reports whether the page depends on a write in the shard s that its parts do not cover.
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

// change updates a key on the page, if the key is within the page's range.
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

// note adds a key to the changes, replacing any earlier entry for it.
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

// cut shortens the page to its limit if keys were inserted in the middle.
func (p *Page) cut() {
	if p.query.Since == nil && len(p.entries) > p.query.Limit {
		p.entries = p.entries[:p.query.Limit]
		p.up, p.more = p.entries[p.query.Limit-1].Key, true
	}
}

// Known returns the watcher's position after these changes. Call it only when no more parts are needed.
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

// expiryOverlap is how far before a token's time a resumed watch looks for expired keys. The token's time may be that
// far ahead of the owners' clocks. Reporting an expiry twice is harmless.
const expiryOverlap = 60_000 // ms

// Resume returns the position of a watcher from the token of its last changes, or of the first page of a listing. It
// returns an error if the token does not belong to this cluster.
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
