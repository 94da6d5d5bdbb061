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

// A transaction writes its keys one by one. A part without one of these writes has its intent instead, since the
// other writes depend on all intents. The transaction belongs on the page if the page's context includes the commit's
// context. Reading the decisions does not extend the page's context, so it takes one round, however busy the keys are
// (§37).

// takePending records the intents of a part. They replace the intents of earlier parts on the same keys.
func (s *Source) takePending(p *wire.Part, changed []wire.Entry) error {
	s.traces |= store.Traces(p.Traces)
	if len(s.pending) > 0 && len(changed) > 0 {
		keys := make(map[string]bool, len(changed))
		for i := range changed {
			keys[string(changed[i].Key)] = true
		}
		s.pending = slices.DeleteFunc(s.pending, func(old hidden.Pending) bool { return keys[keyOf(&old)] })
	}
	for _, encoded := range p.Pending {
		pending, err := hidden.ReadPending(encoded)
		if err != nil {
			return err
		}
		s.pending = slices.DeleteFunc(s.pending, func(old hidden.Pending) bool { return old.Intent.Key == pending.Intent.Key })
		s.pending = append(s.pending, pending)
	}
	return nil
}

func keyOf(p *hidden.Pending) string {
	key, _ := hidden.KeyOf(p.Intent.Key)
	return key
}

// takeDecisions handles the response to a source's lookups. Decisions that it omits are not commits.
func (s *Source) takeDecisions(p *wire.Part) {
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

// coveredIntents calls yield for each intent that the page's context covers, with the shard that has its decision.
func (p *Page) coveredIntents(yield func(pending *hidden.Pending, intent *hidden.Intent, home *Source)) {
	for i := range p.Sources {
		for j := range p.Sources[i].pending {
			pending := &p.Sources[i].pending[j]
			if !hidden.Within(p.configuration, &p.seen, pending.Intent.Dot) {
				continue
			}
			intent := hidden.IntentOf(&pending.Intent)
			home := slices.IndexFunc(p.Sources, func(s Source) bool { return s.slots.Has(shard.SlotOf(intent.Decision)) })
			yield(pending, &intent, &p.Sources[home])
		}
	}
}

// lookUp requests the unknown decisions, and reports whether there are any. A skipped shard may have intents too, so
// it is queried again if the cluster has seen transactions.
func (p *Page) lookUp() (waits bool) {
	for i := range p.Sources {
		if s := &p.Sources[i]; s.skipped && p.query.Since != nil && p.Traces()&store.TraceIntents != 0 {
			s.pollsChanges, s.after, waits = true, "", true
		}
	}
	if waits {
		p.forgetDecisions()
	} else {
		p.coveredIntents(func(_ *hidden.Pending, intent *hidden.Intent, home *Source) {
			switch _, known := home.decided[intent.Decision]; {
			case known:
			case !home.hasVector:
				p.torn = true
			default:
				home.lookups, home.pollsChanges, waits = append(home.lookups, intent.Decision), true, true
			}
		})
	}
	if waits {
		p.tokens, p.asked = string(p.token()), p.seen.Vector.Clone()
	}
	return waits
}

// forgetDecisions discards the decisions received so far, because the page's context is about to grow.
func (p *Page) forgetDecisions() {
	for i := range p.Sources {
		p.Sources[i].decided = nil
	}
}

// applyCommits adds the writes of the transactions whose commits are in the page's context.
func (p *Page) applyCommits() {
	var keys []string
	versions := make(map[string]*store.Version)
	p.coveredIntents(func(pending *hidden.Pending, intent *hidden.Intent, home *Source) {
		key := intent.Next.Key
		versions[key] = join(versions[key], pending.Current)
		if d := home.decided[intent.Decision]; d.Commits(&intent.Attempt) && hidden.Includes(p.configuration, &p.seen, &d.Context) {
			intent.Next.Dot, intent.Next.Context = pending.Intent.Dot, causal.Pack(d.Context)
			keys, versions[key] = append(keys, key), join(versions[key], &intent.Next)
		}
	})
	for _, key := range keys {
		p.show(versions[key])
	}
}

// join is like store.Join, but either version may be nil.
func join(here, v *store.Version) *store.Version {
	if here == nil || v == nil {
		return cmp.Or(here, v)
	}
	return store.Join(here, v)
}

// show adds a version to the page.
func (p *Page) show(v *store.Version) {
	e := wire.Entry{Key: []byte(v.Key), Deleted: v.Deleted, Clock: v.Clock(), Dot: v.Dot}
	for i := range p.Sources {
		if s := &p.Sources[i]; s.slots.Has(shard.SlotOf(v.Key)) && v.ExpiredBy(s.expired) {
			e.Deleted, p.seen.Clock = true, max(p.seen.Clock, v.Expires())
		}
	}
	if !e.Deleted {
		if e.Expires = v.Expires(); p.query.Values {
			e.Value = v.Value
		}
	}
	p.change(&e)
}

// Traces returns the kinds of versions that the responding owners have seen. Changes to counters and sets, and
// transactions, cannot be ordered by their timestamps.
func (p *Page) Traces() (t store.Traces) {
	for i := range p.Sources {
		t |= p.Sources[i].traces
	}
	return t
}
