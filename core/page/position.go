package page

import (
	"cmp"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A watcher has a session and a position. The session covers the versions that it has been shown, and their causes. The
// position also covers the writes of other keys, and only saves work: an owner that covers the session has, for each
// watched key, either the watcher's version, or a later one that the position does not cover. So no owner waits for a
// position, and a position may move backwards.

// WatchPosition is the position of a watcher: the writes and expiries that it has already seen. They form a causally
// complete state of the watched keys. The zero value means that the watcher has seen nothing.
type WatchPosition struct {
	causal.Context
	Expired hlc.Time // expiries are known up to this time

	// Open lists the watched keys that had an intent of an unfinished transaction. While a shard is unreachable, the
	// watcher can rule out transactions on its other keys, but only if OpenKnown states that the list is complete.
	Open      []string
	OpenKnown bool
}

// ShardPosition is the position of a watcher in one shard.
type ShardPosition struct {
	Slots   *shard.Set // nil if the shard has none of the watched keys
	Vector  causal.Vector
	Expired hlc.Time
}

// isRelevant reports whether a replica id can have written to the watched keys of the shard.
func (s *ShardPosition) isRelevant(c *view.Configuration, id causal.ReplicaID) bool {
	a := c.Assignment(id)
	return a != nil && s.Slots != nil && a.Slots.Intersects(s.Slots)
}

// Covers reports whether s includes all writes of needed that count in its slots.
func (s *ShardPosition) Covers(c *view.Configuration, needed causal.Vector) bool {
	var beyond causal.Vector
	for _, dot := range needed {
		if !s.Vector.Covers(dot) && s.isRelevant(c, dot.Replica) {
			beyond = append(beyond, dot)
		}
	}
	if len(beyond) == 0 {
		return true
	}
	for slot := range shard.Slot(shard.Slots) {
		if s.Slots.Has(slot) {
			if _, lacks := c.Missing(slot, s.Vector, beyond); lacks {
				return false
			}
		}
	}
	return true
}

// JoinPositions returns the position of a watcher from those in all shards, each of which must cover its session. The
// fields Open and OpenKnown are left to the caller.
func JoinPositions(c *view.Configuration, session *causal.Context, shards []ShardPosition) WatchPosition {
	k := WatchPosition{Context: session.Clone()}
	first := true
	for i := range shards {
		s := &shards[i]
		if s.Slots == nil {
			continue
		}
		if first || s.Expired < k.Expired {
			k.Expired = s.Expired
		}
		first = false
		for _, dot := range s.Vector {
			if !k.Vector.Covers(dot) && s.isRelevant(c, dot.Replica) {
				k.Vector = k.Vector.Raise(lowestDot(c, dot, shards))
			}
		}
	}
	k.Epoch = max(k.Epoch, c.Epoch)
	k.Vector = c.RemoveRetiredReplicas(k.Vector, k.Epoch)
	return k
}

// lowestDot lowers dot to the position of each shard that its replica id has written to. There are several after a
// reshard.
func lowestDot(c *view.Configuration, dot causal.Dot, shards []ShardPosition) causal.Dot {
	for i := range shards {
		if shards[i].isRelevant(c, dot.Replica) {
			dot.Seq = min(dot.Seq, shards[i].Vector.Get(dot.Replica))
		}
	}
	return dot
}

func (s *ShardSource) position() ShardPosition {
	if s.idle {
		return ShardPosition{}
	}
	return ShardPosition{Slots: s.slots, Vector: s.covered, Expired: s.expiryTime}
}

// ShardPositions returns the position after this page in each of p.Sources. Call it only when no more responses from
// shards are needed.
func (p *Page) ShardPositions() []ShardPosition {
	shards := make([]ShardPosition, len(p.Sources))
	for i := range p.Sources {
		shards[i] = p.Sources[i].position()
	}
	return shards
}

// Session returns the context that the page's token encodes.
func (p *Page) Session() causal.Context { return p.seen.Clone() }

// WatchPosition returns the position from which a watcher resumes after it has seen the changes on this page. Call it
// only when no more responses from shards are needed.
func (p *Page) WatchPosition() WatchPosition {
	k := JoinPositions(p.configuration, &p.seen, p.ShardPositions())
	if !p.query.OwnKeys { // later pages of a listing cover only the token
		k.Vector = p.configuration.RemoveRetiredReplicas(p.seen.Vector.Clone(), k.Epoch)
	}
	k.Open, k.OpenKnown = p.openKeys()
	return k
}

// positionSeparator follows the session's token in the id of an event. Earlier releases read the id as a list of tokens,
// whose union is a valid position.
const positionSeparator = ",,"

// unsettledPrefix precedes a position that is not settled. An id thus keeps its meaning if a client trims settledSuffix.
const unsettledPrefix = ","

// ResumeID returns the text from which a watcher with Query.OwnKeys resumes at k. token encodes its session.
func (k *WatchPosition) ResumeID(c *view.Configuration, token string) string {
	id := []byte(token + positionSeparator)
	if !k.IsSettled("") {
		id = append(id, unsettledPrefix...)
	}
	id, _ = c.Tokens.Append(id, nil, causal.Context{Epoch: k.Epoch, Clock: k.Expired, Vector: k.Vector})
	return k.EventID(string(id), "")
}

// SessionOfID returns the tokens of the session in the id of an event.
func SessionOfID(id string) string {
	tokens, _, _ := strings.Cut(id, positionSeparator)
	return strings.TrimSuffix(tokens, settledSuffix)
}

// expiryOverlap is a safety margin: a watch that resumes from a token also reports the keys that expired this long before
// its timestamp, because that timestamp may be this far ahead of the replicas' clocks. Reporting an expiry twice is
// harmless.
const expiryOverlap = 60_000 // ms

// ParseWatchPosition returns the position of a watcher from the id or the token of its last event, or from the token of
// the first page of a listing. It returns an error if the token does not belong to this cluster.
func ParseWatchPosition(c *view.Configuration, token string) (*WatchPosition, error) {
	session, position, _ := strings.Cut(token, positionSeparator)
	isSettled := position != "" && !strings.HasPrefix(position, unsettledPrefix)
	k := &WatchPosition{OpenKnown: isSettled || strings.HasSuffix(token, settledSuffix)}
	if _, _, err := c.Tokens.Merge(&k.Context, position, nil, nil); err != nil {
		return nil, err
	}
	k.Expired = k.Clock
	k.Clock = 0
	if _, _, err := c.Tokens.Merge(&k.Context, session, nil, nil); err != nil {
		return nil, err
	}
	if ms := cmp.Or(k.Reached, k.Clock.Millis()); position == "" && ms > expiryOverlap {
		k.Expired = hlc.At(ms - expiryOverlap)
	}
	return k, nil
}
