// Package page joins what owners of each shard tell of their keys: into a page of keys, or into what has changed since. Owners tell it part
// by part; whoever wants it asks for the parts, and decides how long it waits for them.
//
// What comes out is closed under causes: if it has a value, it has what that value follows, too, or something later. Parts are made at
// different moments, so that a value may follow a write that the part of another shard had not got yet. So each part says which writes
// it knows of. Where that is less than what all parts together follow, the shard is asked for what has changed there since. That is
// little, and soon told. It is done again until nothing is missing.
//
//	page.go    a page, from its first part to its last
//	source.go  what one shard tells
//	close.go   whether something is missing, and who is asked for it
//	pending.go writes of several keys that have not reached all of them
package page

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Query is what a page is to have: keys in the order of their bytes.
type Query struct {
	Prefix string          // that they begin with
	After  string          // they are greater than this one
	Limit  int             // at most so many
	Bytes  int             // of keys and values, beyond which nothing is added; 0: there is no limit
	Values bool            // with their values
	Keys   []string        // if there are any: these alone, which are in order, as far as they exist
	Least  *causal.Context // if it is not nil: what has changed is to have at least this
	Since  *Known          // if it is not nil: what has changed, deletions too; After, Limit and Bytes say nothing then

	// Rounds is how often a page asks for what has changed before it counts as torn; 0: 16. A second
	// round is needed only if a key changes between two answers, by somebody who has just seen what
	// the one has and the other has not.
	Rounds int
}

func (q *Query) setDefaults() {
	if q.Rounds <= 0 {
		q.Rounds = 16
	}
}

// Page is a page that is being made. All of its parts are of one configuration.
type Page struct {
	Sources []Source

	query         Query
	configuration *view.Configuration
	tokens        string         // that parts are asked for with
	seen          causal.Context // by who reads the page
	entries       []wire.Entry
	indexes       map[string]int // in entries, by key; of changes
	size          int            // of the keys and values that were put on the page
	up            []byte         // all keys up to this one are on this page, or before it
	more          bool           // there may be keys behind it

	complete bool          // no more keys are to come, but for what has changed since
	rounds   int           // in which shards were asked for that
	asked    causal.Vector // that who answers them has
	torn     bool
}

// New begins an empty page for somebody who has seen what some tokens stand for. Without a configuration it has one source, shard 0:
// whoever is asked for that says why there is none.
func New(c *view.Configuration, q Query, tokens string) *Page {
	q.setDefaults()
	p := &Page{query: q, configuration: c, tokens: tokens, up: []byte(q.After)}
	if c == nil {
		p.Sources = make([]Source, 1)
		return p
	}
	for i := range c.Shards {
		s := Source{Shard: c.Shards[i].ID, slots: &c.Shards[i].Slots, part: wire.Part{Up: q.After}}
		if s.idle = !s.hasQueriedKeys(&q); s.idle {
			s.part.Last, s.hasVector = true, true
		}
		p.Sources = append(p.Sources, s)
	}
	p.See(tokens) // though no part may come in time
	if q.Since != nil {
		p.begin()
	}
	return p
}

// hasQueriedKeys tells whether some of the keys are in the shard.
func (s *Source) hasQueriedKeys(q *Query) bool {
	for _, key := range q.Keys {
		if s.slots.Has(shard.SlotOf(key)) {
			return true
		}
	}
	return len(q.Keys) == 0
}

// MayEndEarly tells whether the page may be late, and end with what it has. Without a configuration it
// can make no token, so its source has to be asked.
func (p *Page) MayEndEarly() bool { return p.configuration != nil }

// Tokens are those that parts are to be asked for with.
func (p *Page) Tokens() string { return p.tokens }

// Question asks for the next part of a shard: for about as many keys as it will have on the page, as keys are spread evenly.
func (p *Page) Question(s *Source) wire.Listing {
	left := p.query.Limit - len(p.entries)
	question := wire.Listing{Prefix: p.query.Prefix, After: s.part.Up, Values: p.query.Values, Keys: p.query.Keys}
	if p.configuration != nil {
		question.Epoch = p.configuration.Epoch
	}
	if len(s.lookups) > 0 {
		slices.Sort(s.lookups)
		s.lookups = slices.Compact(s.lookups)
		return wire.Listing{Epoch: question.Epoch, Keys: s.lookups, Since: &wire.Since{}, Decisions: true}
	}
	if s.pollsChanges {
		question.After, question.Since = s.after, p.since(s)
		return question
	}
	if question.Limit = min(left, left/len(p.Sources)+left/8+8); len(p.query.Keys) > 0 {
		question.Limit = left
	}
	return question
}

// See notes what whoever reads the page has seen then: the token that came with a part.
func (p *Page) See(token string) {
	if p.configuration != nil {
		_, _, _ = p.configuration.Tokens.Merge(&p.seen, token, nil, nil) // who makes the parts refuses a wrong one
	}
}

// Proceed goes as far as it can with the parts that have come, and tells whether more have to come: from the sources that lack some. If it
// is late, none will come.
func (p *Page) Proceed(late bool) (waits bool) {
	for !p.complete && !p.full() {
		e, ok := p.next()
		if !ok {
			break
		}
		p.entries, p.up = append(p.entries, e), e.Key
		p.size += len(e.Key) + len(e.Value)
	}
	if !p.complete {
		if !late && !p.full() && p.lacks() {
			return true
		}
		p.complete = true
		for i := range p.Sources {
			s := &p.Sources[i]
			p.more = p.more || s.has || !s.part.Last
			s.part.Last = true
		}
	}
	return p.resolve(late)
}

// full tells whether the page has as many keys as it may.
func (p *Page) full() bool {
	return len(p.entries) >= p.query.Limit || p.query.Bytes > 0 && p.size >= p.query.Bytes
}

// lacks tells whether a source does.
func (p *Page) lacks() bool {
	for i := range p.Sources {
		if p.Sources[i].Lacks() {
			return true
		}
	}
	return false
}

// next takes the least key of all shards. There is none if all have been taken, or if a lesser one may be in a part that has
// not come.
func (p *Page) next() (e wire.Entry, ok bool) {
	least, bound, late := p.least()
	if least == nil || late && string(least.entry.Key) > bound {
		if late && bound > string(p.up) {
			p.up = []byte(bound)
		}
		return wire.Entry{}, false
	}
	e = least.entry
	least.entry, least.has = least.part.Next()
	return e, true
}

// least is the source with the least key, nil if none has any. Where keys of a shard have not come, nobody knows of any beyond
// a bound.
func (p *Page) least() (least *Source, bound string, late bool) {
	for i := range p.Sources {
		switch s := &p.Sources[i]; {
		case s.has:
			if least == nil || bytes.Compare(s.entry.Key, least.entry.Key) < 0 {
				least = s
			}
		case !s.part.Last:
			if !late || s.part.Up < bound {
				bound, late = s.part.Up, true
			}
		}
	}
	return least, bound, late
}

// Entries are the keys of the page, or what has changed.
func (p *Page) Entries() []wire.Entry { return p.entries }

// Torn tells whether the page may have a value and lack what that follows: keys changed faster than it could be told, or an owner runs an
// earlier release.
func (p *Page) Torn() bool { return p.torn }

// End finishes the page: the next one begins behind a key, if there may be more. The token is for who reads the page.
func (p *Page) End() (up string, more bool, token []byte) { return string(p.up), p.more, p.token() }

// token is the text of what is seen.
func (p *Page) token() (text []byte) {
	if p.configuration != nil {
		p.seen.Vector = p.configuration.Trim(p.seen.Vector, p.seen.Epoch)
		text, _ = p.configuration.Tokens.Append(nil, nil, p.seen)
	}
	return text
}
