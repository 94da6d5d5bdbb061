// Package page merges the responses of all shards into a page of keys, or into the changes for a watcher (SPEC §20,
// §21). Each shard responds in several parts (wire.ListingPart). The caller requests the parts, and decides how long to
// wait for them.
//
// The result is causally complete: if it contains a value, it also contains the writes that the value depends on, or
// later ones. Parts are produced at different times, so a value may depend on a write that is missing from another
// shard's part. Each part therefore states the vector that it covers. A shard whose vector does not cover the
// dependencies of all parts is queried for its changes since then, which are few and quick to fetch. This repeats
// until nothing is missing.
//
// # Reading order
//
//	page.go          building a page, from its first part to its last
//	shard_source.go  the parts of one shard
//	scan.go          the ranges of slots in which a shard's changes are fetched
//	flow.go          flow control: how many parts are in flight, and how large they are
//	dependencies.go  finding and fetching missing dependencies
//	directory.go     the children of a directory listing
//	position.go      the position of a watcher, and the ids of its events
//	transaction.go   transactions that have not reached all their keys
//	skipped.go       the transactions of a shard that does not respond to a watcher
package page

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Query selects the keys of a page, which are in byte order.
type Query struct {
	Prefix string          // only keys with this prefix
	After  string          // only keys greater than this one
	Limit  int             // maximum number of keys
	Bytes  int             // size of keys and values at which the page is full; 0 means no limit
	Values bool            // include the values
	Keys   []string        // if not empty: only these keys, which must be sorted
	Least  *causal.Context // if not nil: the changes must cover at least this context
	Since  *WatchPosition  // if not nil: return the changes since then, including deletions; After, Limit and Bytes are ignored

	// End and Reverse must not be combined with Keys or Since.
	End     string // if not empty, only keys less than this one
	Reverse bool   // descending order

	// Delimiter, if not empty, replaces the selected keys that contain it after Prefix with one entry for each child: their
	// beginning up to the end of that delimiter (see IsChild). A child must also be greater than After. Delimiter must not
	// be combined with Keys or Since.
	Delimiter string

	// Partial accepts keys from owners that may have dropped writes for lack of space.
	Partial bool

	// OwnKeys makes the changes, and the page's token, depend only on the selected keys and on the tokens passed to New.
	// These must include the token of the watcher's previous page. Without it, they depend on all writes of the position.
	OwnKeys bool

	// Window limits the total size of the parts that StartQuery keeps in flight. Each shard may exceed its share by one
	// part.
	Window int
	// SplitParts is the number of parts that a range of slots must have left for StartQuery to split it; 0 means 6. The
	// last part of a range continues into the next one, which wastes half a part on average.
	SplitParts int

	// Rounds is how often a page queries the shards for missing dependencies before it gives up and is returned without
	// them (see Page.MayLackDependencies); 0 means 16. A second round is rare: a key must change between two responses,
	// and that change must depend on a write that only one of them includes.
	Rounds int
}

func (q *Query) setDefaults() {
	if q.Rounds <= 0 {
		q.Rounds = 16
	}
	if q.SplitParts <= 0 {
		q.SplitParts = 6
	}
}

// start returns the bound at which the page starts.
func (q *Query) start() string {
	if q.Reverse {
		return q.End
	}
	return q.After
}

// precedes reports whether a comes before b in the order of q. In both orders, the empty string comes first.
func precedes[A, B string | []byte](q *Query, a A, b B) bool {
	if q.Reverse && len(a) > 0 && len(b) > 0 {
		return string(a) > string(b)
	}
	return string(a) < string(b)
}

// Page is a page of keys, or a batch of changes for a watcher, that is being assembled from the responses of all
// shards. All these responses must come from the same cluster configuration.
type Page struct {
	Sources []ShardSource

	query         Query
	configuration *view.Configuration
	clientTokens  string
	tokens        string         // tokens for requesting parts
	seen          causal.Context // the reader's context
	entries       []wire.Entry
	indexes       map[string]int // for changes: index in entries, by key
	size          int            // size of the keys and values added
	lastKey       []byte         // all keys up to this one are on this page or an earlier one
	more          bool           // more keys may follow

	complete        bool          // all keys are in; only changes may still arrive
	rounds          int           // rounds of queries for changes so far
	requestedVector causal.Vector // vector that the responses of this round will cover
	torn            bool

	children         map[string]*child // of a directory listing, by name
	listedInChildren [][]byte          // their keys that came in parts of keys, as opposed to changes
}

// New starts an empty page of keys for a client that sent the given causal tokens. If the configuration c is nil, the
// page queries only the placeholder shard 0, and the response to that query explains why the node has no configuration.
func New(c *view.Configuration, q Query, tokens string) *Page {
	q.setDefaults()
	p := &Page{query: q, configuration: c, clientTokens: tokens, tokens: tokens, lastKey: []byte(q.start())}
	if q.Delimiter != "" {
		p.children = make(map[string]*child)
	}
	if c == nil {
		p.Sources = make([]ShardSource, 1)
		return p
	}
	for i := range c.Shards {
		s := ShardSource{Shard: c.Shards[i].ID, slots: &c.Shards[i].Slots, part: wire.ListingPart{Up: q.start()}}
		if len(q.Keys) > 0 {
			s.keys = make([]string, 0, len(q.Keys)/len(c.Shards))
		}
		for _, key := range q.Keys {
			if s.slots.Has(shard.SlotOf(key)) {
				s.keys = append(s.keys, key)
			}
		}
		s.idle = len(q.Keys) > 0 && len(s.keys) == 0
		if s.idle {
			s.part.Last = true
			s.hasVector = true
		}
		p.Sources = append(p.Sources, s)
	}
	p.MergeToken(tokens) // in case no part arrives in time
	if q.Since != nil {
		p.beginChangeQuery()
	}
	return p
}

// MayEndEarly reports whether the page may be returned after a timeout with the keys collected so far. That is not so
// without a cluster configuration, because the page then cannot make a causal token, and must wait for the response to
// its query.
func (p *Page) MayEndEarly() bool { return p.configuration != nil }

// Tokens returns the causal tokens to send with each query to a shard.
func (p *Page) Tokens() string { return p.tokens }

// NextQuery returns the query that fetches the next keys from the shard s. Keys are spread evenly over the shards, so
// it requests only a little more than that shard's share of the remaining keys.
func (p *Page) NextQuery(s *ShardSource) wire.Listing { return p.queryAt(s, s.scan.cursor()) }

// queryAt is NextQuery with the given cursor for a query for changes.
func (p *Page) queryAt(s *ShardSource, cursor string) wire.Listing {
	left := p.query.Limit - len(p.entries)
	question := wire.Listing{Prefix: p.query.Prefix, After: s.part.Up, End: p.query.End, Values: p.query.Values, Keys: p.query.Keys}
	if len(s.keys) > 0 {
		question.Keys = s.keys
	}
	if p.configuration != nil {
		question.Epoch = p.configuration.Epoch
	}
	if len(s.lookups) > 0 {
		slices.Sort(s.lookups)
		s.lookups = slices.Compact(s.lookups)
		return wire.Listing{Epoch: question.Epoch, Keys: s.lookups, Since: &wire.ChangesSince{}, Decisions: true}
	}
	if s.pollsChanges {
		question.After = cursor
		question.Since = p.changeQueryStart(s)
		if p.rounds > 0 {
			question.Scale = p.scaleOfRound()
		}
		if p.query.OwnKeys && len(s.keys) > 0 {
			question.Filter = wire.NewFilter("", s.keys) // the owner then states its whole vector
			question.Keys = nil
		}
		return question
	}
	question.Limit = min(left, left/len(p.Sources)+left/8+8)
	if len(p.query.Keys) > 0 {
		question.Limit = left
	}
	question.Partial = p.query.Partial
	if p.query.Delimiter != "" {
		question.Delimiter = p.query.Delimiter
		question.Limit = left + 2 // every shard may have every child, and also lists the entries before and after the page
	}
	if done, _ := slices.BinarySearch(question.Keys, s.part.Up); done < len(question.Keys) {
		question.Keys = question.Keys[done:]
	}
	if p.query.Reverse {
		question.After = p.query.After
		question.End = s.part.Up
		question.Reverse = true
	}
	return question
}

// MergeToken merges the causal token of a shard's response into the context from which the page's token is made.
func (p *Page) MergeToken(token string) {
	if p.configuration != nil {
		_, _, _ = p.configuration.Tokens.Merge(&p.seen, token, nil, nil) // the node that produces the parts rejects an invalid token
	}
}

// MergeResponses merges the parts received so far into the page. It reports whether more parts are needed; the caller
// then queries each source whose NeedsQuery method returns true. If timedOut is true, no more parts will arrive.
func (p *Page) MergeResponses(timedOut bool) (needsMore bool) {
	for !p.complete && !p.isFull() {
		e, ok := p.takeNextKey()
		if !ok {
			break
		}
		p.addListedKey(&e)
	}
	if !p.complete {
		if !timedOut && !p.isFull() && p.needsMoreParts() {
			return true
		}
		p.complete = true
		p.markPartialChildren()
		for i := range p.Sources {
			s := &p.Sources[i]
			p.more = p.more || s.hasEntry || !s.part.Last
			s.part.Last = true
		}
	}
	return p.resolveDependencies(timedOut) || p.verifyChildren(timedOut)
}

// isFull reports whether the page has reached its limit of keys or bytes.
func (p *Page) isFull() bool {
	isAtLimit := len(p.entries) >= p.query.Limit || p.query.Bytes > 0 && p.size >= p.query.Bytes
	return isAtLimit && !p.endsWithinChild()
}

// needsMoreParts reports whether any shard must be queried again before the page can continue.
func (p *Page) needsMoreParts() bool {
	for i := range p.Sources {
		if p.Sources[i].NeedsQuery() {
			return true
		}
	}
	return false
}

// takeNextKey takes the first key of all shards. ok is false if there are no more keys, or if a part that has not
// arrived could hold an earlier one.
func (p *Page) takeNextKey() (e wire.Entry, ok bool) {
	first, bound, incomplete := p.sourceWithNextKey()
	if first == nil || incomplete && precedes(&p.query, bound, first.entry.Key) {
		mayEndAtBound := incomplete && p.query.childOf([]byte(bound)) == "" // the next page would skip the rest of a child
		if mayEndAtBound && precedes(&p.query, p.lastKey, bound) {
			p.lastKey = []byte(bound)
		}
		return wire.Entry{}, false
	}
	e = first.entry
	first.entry, first.hasEntry = first.part.Next()
	return e, true
}

// sourceWithNextKey returns the source whose next key comes first, or nil if no source has a key. If incomplete is
// true, some shard has sent its keys only up to the key bound, and may have more.
func (p *Page) sourceWithNextKey() (first *ShardSource, bound string, incomplete bool) {
	for i := range p.Sources {
		switch s := &p.Sources[i]; {
		case s.hasEntry:
			if first == nil || precedes(&p.query, s.entry.Key, first.entry.Key) {
				first = s
			}
		case !s.part.Last:
			if !incomplete || precedes(&p.query, s.part.Up, bound) {
				bound, incomplete = s.part.Up, true
			}
		}
	}
	return first, bound, incomplete
}

// Entries returns the keys of the page or, for a watcher, the changes.
func (p *Page) Entries() []wire.Entry { return p.entries }

// MayLackDependencies reports whether the page may contain a value without its dependencies. That happens if keys
// changed faster than they could be fetched.
func (p *Page) MayLackDependencies() bool { return p.torn }

// RangeEndAndToken returns the key at which the page's range ends, and the causal token to return to the client. If
// more is true, another page follows, whose After is lastKey, or whose End if the order is descending.
func (p *Page) RangeEndAndToken() (lastKey string, more bool, token []byte) {
	return string(p.lastKey), p.more, p.readerToken()
}

// readerToken returns the causal token to return to the client with this page.
func (p *Page) readerToken() (text []byte) {
	if p.configuration != nil {
		p.seen.Vector = p.configuration.RemoveRetiredReplicas(p.seen.Vector, p.seen.Epoch)
		text, _ = p.configuration.Tokens.Append(nil, nil, p.seen)
	}
	return text
}
