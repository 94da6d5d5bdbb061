package page

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// ShardSource holds what one shard has contributed to a page so far. The shard's keys arrive in several responses,
// called parts.
type ShardSource struct {
	Shard shard.ID
	slots *shard.Set
	keys  []string // those of Query.Keys that the shard has
	idle  bool     // the shard has none of the requested keys, and is queried only for transaction decisions

	part     wire.ListingPart // the last part received
	hasEntry bool             // entry is valid; otherwise another part is needed
	entry    wire.Entry

	pollsChanges bool // a query for changes is pending
	changed      []wire.Entry

	scan scan
	flow flow

	begun          bool          // a part has arrived
	hasVector      bool          // its parts state their vector
	covered        causal.Vector // the keys received so far reflect all writes in this vector
	expiryTime     hlc.Time      // none of these keys had expired at this time
	nextCovered    causal.Vector // with nextExpiryTime, replaces the two fields above once all changes are in
	nextExpiryTime hlc.Time

	pending []hidden.Pending           // intents of unfinished transactions on its keys
	lookups []string                   // keys of the transaction decisions requested from it
	decided map[string]hidden.Decision // decisions that it has returned

	forgottenUpTo hlc.Time // it may have collected the decisions on intents up to this time
	recheckedUpTo hlc.Time // its own intents up to this time were queried again after their decisions
	skipped       bool     // it has not returned its changes
	traces        store.VersionKinds
}

// NeedsQuery reports whether this shard must be queried again before the page can continue.
func (s *ShardSource) NeedsQuery() bool { return s.pollsChanges || !s.hasEntry && !s.part.Last }

// AddResponse decodes part, the shard's next response, and adds its keys to s. It retains the memory of part. have and
// now are the fields Have and Clock of the core.Response that carried it. The only error is codec.ErrMalformed.
func (s *ShardSource) AddResponse(part, have []byte, now hlc.Time) error {
	return s.addPart(s.scan.first(s.slots), part, have, now)
}

// addPart adds the next part of the range in.
func (s *ShardSource) addPart(in *slotRange, part, have []byte, now hlc.Time) error {
	p, err := wire.ReadPart(part)
	if err != nil {
		return err
	}
	r := codec.NewReader(have)
	var of causal.Vector
	if len(have) > 0 {
		if of = causal.ReadVector(&r, nil); r.Close() != nil {
			return r.Err()
		}
	}
	if s.pollsChanges && len(s.lookups) == 0 {
		before := len(s.changed)
		s.addChanges(in, &p, of, now)
		return s.addIntents(&p, s.changed[before:])
	}
	s.endScan()
	if len(s.lookups) > 0 {
		s.addDecisions(&p)
		s.forgottenUpTo = now
		return nil
	}
	if !s.begun {
		s.covered, s.expiryTime, s.hasVector, s.begun = of, now, len(have) > 0, true
	} else { // possibly from another owner
		s.covered, s.expiryTime, s.hasVector = s.covered.Intersect(of), min(s.expiryTime, now), s.hasVector && len(have) > 0
	}
	s.part = p
	s.entry, s.hasEntry = s.part.Next()
	return s.addIntents(&p, nil)
}

// addChanges adds a shard's response that lists changed keys. If it comes from another node than the previous response,
// or that node has restarted, the scan for changes has started over.
func (s *ShardSource) addChanges(in *slotRange, p *wire.ListingPart, covered causal.Vector, now hlc.Time) {
	if !SameBoot(in.after, p.Up) {
		if in.after != "" {
			s.endScan()
			in = s.scan.first(s.slots)
		}
		s.nextCovered = covered
		s.nextExpiryTime = now
	}
	var ok bool
	if s.changed, ok = in.appendChanges(s.changed, p); ok {
		s.scan.advance(in, p.Up, p.Last)
	} else {
		in.isHeld = true
	}
	s.pollsChanges = len(s.scan.ranges) > 0
	s.skipped = false
}
