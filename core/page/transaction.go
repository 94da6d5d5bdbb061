package page

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A page must show all writes of a transaction or none. A transaction first stores an intent (a provisional write) for
// each key, then records its decision, and then writes the keys one by one. If a shard's response lacks one of these
// writes, it contains the intent instead, because the other writes depend on all intents. The page shows the
// transaction if the page's causal context includes that of the commit. Reading a decision does not extend the page's
// context, so one round of queries is enough, however often the keys change (SPEC §24).

// addIntents records the provisional writes of open transactions (intents) that the shard's response p lists. They
// replace the intents that earlier responses had on the same keys.
func (s *ShardSource) addIntents(p *wire.ListingPart, changed []wire.Entry) error {
	s.traces |= store.VersionKinds(p.Traces)
	if len(s.pending) > 0 && len(changed) > 0 {
		keys := make(map[string]bool, len(changed))
		for i := range changed {
			keys[string(changed[i].Key)] = true
		}
		s.pending = slices.DeleteFunc(s.pending, func(old hidden.Pending) bool { return keys[keyOfIntent(&old)] })
	}
	if len(p.Pending) == 0 {
		return nil
	}
	added := make([]hidden.Pending, 0, len(p.Pending))
	isAdded := make(map[string]bool, len(p.Pending))
	for _, encoded := range p.Pending {
		pending, err := hidden.ReadPending(encoded)
		if err != nil {
			return err
		}
		added = append(added, pending)
		isAdded[pending.Intent.Key] = true
	}
	s.pending = slices.DeleteFunc(s.pending, func(old hidden.Pending) bool { return isAdded[old.Intent.Key] })
	s.pending = append(s.pending, added...)
	return nil
}

// keyOfIntent returns the client's key that a transaction intent is going to write.
func keyOfIntent(p *hidden.Pending) string {
	key, _ := hidden.KeyOf(p.Intent.Key)
	return key
}

// addDecisions records the response to a query for transaction decisions. A transaction that the response omits has not
// committed, unless its decision is gone; see recheckOldIntents.
func (s *ShardSource) addDecisions(p *wire.ListingPart) {
	if s.decided == nil {
		s.decided = make(map[string]hidden.Decision)
	}
	for _, key := range s.lookups {
		s.decided[key] = hidden.Decision{}
	}
	for e, ok := p.Next(); ok; e, ok = p.Next() {
		s.decided[string(e.Key)] = hidden.DecisionOf(e.Value)
	}
	s.lookups, s.pollsChanges = nil, false
}

// forEachVisibleTransactionIntent calls yield for each transaction intent that the page's causal context includes. home
// is the shard that stores the transaction's decision.
func (p *Page) forEachVisibleTransactionIntent(yield func(pending *hidden.Pending, intent *hidden.Intent, home *ShardSource)) {
	for i := range p.Sources {
		for j := range p.Sources[i].pending {
			pending := &p.Sources[i].pending[j]
			if !hidden.Within(p.configuration, &p.seen, pending.Intent.Dot) {
				continue
			}
			intent := hidden.IntentOf(&pending.Intent)
			yield(pending, &intent, p.sourceOf(intent.Decision))
		}
	}
}

// requestDecisions marks the shards for a query of the transaction decisions that the page still needs, and reports
// whether there are any.
func (p *Page) requestDecisions() (needsMore bool) {
	if needsMore = p.requestSkippedIntents(); needsMore {
		p.forgetDecisions()
	} else {
		p.forEachVisibleTransactionIntent(func(_ *hidden.Pending, intent *hidden.Intent, home *ShardSource) {
			switch _, known := home.decided[intent.Decision]; {
			case known:
			case !home.hasVector:
				p.torn = true
			default:
				home.lookups, home.pollsChanges, needsMore = append(home.lookups, intent.Decision), true, true
			}
		})
		needsMore = needsMore || p.recheckOldIntents()
	}
	if needsMore {
		p.tokens, p.requestedVector = string(p.readerToken()), p.seen.Vector.Clone()
	}
	return needsMore
}

// recheckOldIntents marks the shards for another query of their changes if they have listed an intent whose decision
// may have been collected, and reports whether there are any. A decision is collected only after every replica has
// resolved its intents, so the new response has the key's value if the transaction committed.
func (p *Page) recheckOldIntents() (needsMore bool) {
	p.forEachVisibleTransactionIntent(func(pending *hidden.Pending, intent *hidden.Intent, home *ShardSource) {
		decision, written := home.decided[intent.Decision], pending.Intent.Clock()
		if written > home.forgottenUpTo || decision.Verdict == hidden.Committed {
			return
		}
		switch s := p.sourceOf(intent.Next.Key); {
		case !s.hasVector || s.skipped:
			p.torn = true
		case written > s.recheckedUpTo:
			s.recheckedUpTo, s.pollsChanges, needsMore = home.forgottenUpTo, true, true
		}
	})
	if needsMore {
		p.forgetDecisions()
	}
	return needsMore
}

// sourceOf returns the shard that stores a key.
func (p *Page) sourceOf(key string) *ShardSource {
	return &p.Sources[slices.IndexFunc(p.Sources, func(s ShardSource) bool { return s.slots.Has(shard.SlotOf(key)) })]
}

// forgetDecisions discards the commit and abort decisions of transactions received so far. They may be outdated,
// because the page's causal context is about to grow.
func (p *Page) forgetDecisions() {
	for i := range p.Sources {
		p.Sources[i].decided = nil
	}
}

// applyCommits adds to the page the writes of each transaction whose commit the page's causal context includes.
func (p *Page) applyCommits() {
	var keys []string
	versions := make(map[string]*store.Version)
	p.forEachVisibleTransactionIntent(func(pending *hidden.Pending, intent *hidden.Intent, home *ShardSource) {
		key := intent.Next.Key
		versions[key] = joinOptionalVersions(versions[key], pending.Current)
		if d := home.decided[intent.Decision]; d.Commits(&intent.Attempt) && hidden.Includes(p.configuration, &p.seen, &d.Context) {
			intent.Next.Dot, intent.Next.Context = pending.Intent.Dot, causal.Pack(d.Context)
			keys, versions[key] = append(keys, key), joinOptionalVersions(versions[key], &intent.Next)
		}
	})
	for _, key := range keys {
		p.addVersion(versions[key])
	}
}

// joinOptionalVersions is like store.MergeVersions, but either version may be nil.
func joinOptionalVersions(here, v *store.Version) *store.Version {
	if here == nil || v == nil {
		return cmp.Or(here, v)
	}
	return store.MergeVersions(here, v)
}

// addVersion adds the key and value that a committed transaction writes to the page.
func (p *Page) addVersion(v *store.Version) {
	e := wire.Entry{Key: []byte(v.Key), Deleted: v.Deleted, Clock: v.Clock(), Dot: v.Dot, Guarded: v.IsGuarded()}
	if v.ExpiredBy(max(p.sourceOf(v.Key).expiryTime, p.seen.ReachedTime())) { // the commit may be later than the shard's response
		e.Deleted = true
		p.seen.Clock = max(p.seen.Clock, v.Expires())
		p.seen.Reached = max(p.seen.Reached, v.Expires().Millis())
	}
	if !e.Deleted {
		e.Expires = v.Expires()
		if p.query.Values {
			e.Value = v.Value
		}
	}
	p.applyChange(&e)
}

// VersionKindsSeen returns the special kinds of versions that the responding nodes have seen, such as counters, sets
// and transactions. The caller needs this because such changes cannot be ordered by their timestamps.
func (p *Page) VersionKindsSeen() (t store.VersionKinds) {
	for i := range p.Sources {
		t |= p.Sources[i].traces
	}
	return t
}
