package recovery

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Transaction is a transaction that may be incomplete in the recovered data.
type Transaction struct {
	Time time.Time `json:"time"`
	// Committed is false if no disk shows the outcome. Otherwise the transaction depends on writes that no disk has,
	// which may be its own.
	Committed bool     `json:"committed"`
	Recovered []string `json:"recovered-keys,omitempty"` // the keys whose latest write is from this transaction
	Missing   []string `json:"missing-keys,omitempty"`   // the keys that are known to be without its write
}

// transactionResolver resolves open intents, and collects incomplete transactions.
type transactionResolver struct {
	plan       *Plan
	undecided  map[uint64][]*store.Version // the intents without a decision, by the nonce of their attempt
	incomplete map[hlc.Time]*Transaction   // committed transactions, by the timestamp that all their writes share
}

// openRecords returns the intents and unfinished decisions in the version of a key, which may be nil.
func openRecords(v *store.Version) []store.Version {
	if v == nil || v.Deleted || v.TTL != 0 {
		return nil
	}
	switch store.SystemKeyKind(v.Key) {
	case store.KindTable:
		return store.TransactionTableOf(v).Open
	case store.KindIntent, store.KindDecision:
		return []store.Version{*v}
	}
	return nil
}

// resolveIntents adds the writes of intents whose commit survives to p.unapplied. The caller must pass every key to the
// result's inspect method, and then call finish.
func (p *Plan) resolveIntents() *transactionResolver {
	t := &transactionResolver{plan: p, undecided: map[uint64][]*store.Version{}, incomplete: map[hlc.Time]*Transaction{}}
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(p.unapplied)), func(key string) bool { return !shard.IsSystemKey(key) })
	for _, r := range p.replicas {
		keys = append(keys, r.open...)
	}
	slices.Sort(keys)
	var commits []hidden.Decision
	intents := map[string]bool{}
	for _, key := range slices.Compact(keys) {
		for _, v := range openRecords(p.lookup(key)) {
			if store.SystemKeyKind(v.Key) == store.KindIntent {
				intents[v.Key] = true
				t.resolve(&v)
			} else if d := hidden.DecisionOf(v.Value); d.Verdict == hidden.Committed {
				commits = append(commits, d)
			}
		}
	}
	for _, d := range commits {
		for _, key := range d.Keys {
			if !intents[hidden.IntentKey(key, d.Attempt.Nonce)] && p.isMissingWrite(key, &d.Context) {
				missing := &t.committedAt(d.Context.Clock).Missing
				*missing = append(*missing, key)
			}
		}
	}
	return t
}

// resolve commits or drops an intent, or adds it to t.undecided.
func (t *transactionResolver) resolve(v *store.Version) {
	p, intent := t.plan, hidden.IntentOf(v)
	if !intent.Writes {
		return
	}
	// A decision expires, so an older disk may be the only one that has it.
	decisions := []hidden.Decision{core.FindDecision(intent.Decision, p.lookup)}
	for i := range p.replicas {
		decisions = append(decisions, core.FindDecision(intent.Decision, func(key string) *store.Version { return p.copiesOf(key)[i] }))
	}
	// The floor aborts an attempt that has no decision, unless that may have been finished and has expired (SPEC §24).
	table := store.TransactionTableOf(p.lookup(store.TransactionTableKey(shard.SlotOf(intent.Decision))))
	aborted := intent.Arbiter == hidden.ByLog && intent.Time <= table.Floor && intent.Time > table.Finished.Clock
	for _, d := range decisions {
		if d.Commits(&intent.Attempt) {
			t.commit(v, d.Context)
			return
		}
		aborted = aborted || d.Settles(&hidden.Decision{Attempt: intent.Attempt})
	}
	if !aborted {
		t.undecided[intent.Nonce] = append(t.undecided[intent.Nonce], v)
	}
}

// commit adds the write of an intent, with the context and the timestamp of its commit.
func (t *transactionResolver) commit(intent *store.Version, context causal.Context) {
	next := hidden.IntentOf(intent).Next
	next.Dot, next.Context = intent.Dot, causal.Pack(context)
	t.plan.addUnapplied(&next)
	t.plan.Clock = max(t.plan.Clock, context.Clock)
}

// inspect examines the merged version of a key, which may be nil. A write of a transaction proves its commit, and its
// context covers the intents in all other shards.
func (t *transactionResolver) inspect(v *store.Version) {
	if v == nil {
		return
	}
	nonce := v.Metadata().Joint
	for _, intent := range t.undecided[nonce] {
		t.commit(intent, v.Context.Unpack())
	}
	delete(t.undecided, nonce)
	if !t.plan.listsFinished {
		return
	}
	// Merging drops the nonce from a counter or set, so any command on one may belong to a transaction.
	_, missing := t.plan.findMissingDependency(v.Context)
	if missing && (nonce != 0 || v.IsCounterOrSet() && new(v.State()).DecidedAt() != 0) {
		recovered := &t.committedAt(v.Clock()).Recovered
		*recovered = append(*recovered, v.Key)
	}
}

func (t *transactionResolver) committedAt(at hlc.Time) *Transaction {
	if t.incomplete[at] == nil {
		t.incomplete[at] = &Transaction{Time: wallTime(at), Committed: true}
	}
	return t.incomplete[at]
}

// finish returns the incomplete transactions, latest first.
func (t *transactionResolver) finish() []Transaction {
	all := []Transaction{}
	for _, one := range t.incomplete {
		all = append(all, *one)
	}
	for _, intents := range t.undecided {
		one := Transaction{Time: wallTime(hidden.IntentOf(intents[0]).Time)}
		for _, v := range intents {
			one.Missing = append(one.Missing, hidden.IntentOf(v).Next.Key)
		}
		slices.Sort(one.Missing)
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b Transaction) int {
		return cmp.Or(b.Time.Compare(a.Time), slices.Compare(a.Recovered, b.Recovered), slices.Compare(a.Missing, b.Missing))
	})
	return all
}

// isMissingWrite reports whether key, which has no intent, may be without the write of the commit with the given
// context. If the disks of its slot have all writes of that context, the intent was there and has been resolved.
func (p *Plan) isMissingWrite(key string, commit *causal.Context) bool {
	if v := p.lookup(key); v != nil && v.Clock() >= commit.Clock {
		return false
	}
	return slices.ContainsFunc(commit.Vector, func(dot causal.Dot) bool {
		return dot.Seq > p.survivingWrites(dot.Replica) && p.assignment(dot.Replica).Slots.Has(shard.SlotOf(key))
	})
}
