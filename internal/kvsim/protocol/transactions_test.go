package protocol

import (
	"cmp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The times of the scripted transaction, which writes the key k. Each is also the sequence number of its write.
const (
	lockTime   = 1
	commitTime = 2
)

// scriptedAttempt returns an attempt of the scripted transaction, which the node 3 coordinates.
func scriptedAttempt(nonce uint64) hidden.Attempt {
	return hidden.Attempt{Decision: hidden.DecisionKey("home", hidden.ID{}), Time: lockTime, Nonce: nonce, Life: 3, Arbiter: hidden.ByLog}
}

func contextAt(time hlc.Time, seq uint64) causal.Context {
	return causal.Context{Clock: time, Vector: causal.Vector{{Replica: scriptedLog, Seq: seq}}}
}

// tableWith returns the table of the key k, with an intent of each attempt.
func tableWith(nonces ...uint64) store.Version {
	var content store.TransactionTable
	dot, context := causal.Dot{Replica: scriptedLog, Seq: lockTime}, causal.Pack(contextAt(lockTime, lockTime))
	for _, nonce := range nonces {
		intent := hidden.Intent{Attempt: scriptedAttempt(nonce), Writes: true, Next: store.Version{Key: "k", Value: []byte("1")}}
		content.Open = append(content.Open, store.Version{Key: hidden.IntentKey("k", nonce), Value: intent.Encode(), Dot: dot, Context: context})
	}
	return store.Version{Key: store.TransactionTableKey(shard.SlotOf("k")), Value: content.Encode(), Dot: dot, Context: context}
}

func TestAtomicCommit(t *testing.T) {
	attempt, committed := scriptedAttempt(1), contextAt(commitTime, commitTime)
	apply := func(versions ...store.Version) func(*transactions) error {
		return func(all *transactions) error {
			for i := range versions {
				all.recordIntents(&versions[i])
			}
			return all.apply(&wire.LogEntry{Versions: versions})
		}
	}
	commit := func(kind byte, context causal.Context, keys ...string) store.Version {
		d := hidden.Decision{Verdict: hidden.Committed, Attempt: attempt, Context: context, Keys: keys}
		return store.Version{Key: hidden.KeyOfKind(kind, attempt.Decision), Value: hidden.AppendDecision(nil, &d)}
	}
	write := func(value string, context causal.Context) store.Version {
		return store.Version{Key: "k", Value: []byte(value), Notes: store.Metadata{Joint: 1}.Encode(), Context: causal.Pack(context)}
	}
	floor := func(time hlc.Time) store.Version {
		return store.Version{Key: store.TransactionTableKey(shard.SlotOf("home")), Value: (&store.TransactionTable{Floor: time}).Encode()}
	}
	resolve := func(origin view.IncarnationID, at hlc.Time) func(*transactions) error {
		return func(all *transactions) error {
			return all.checkRequest(origin, &wire.Forward{Op: wire.OpStep, Key: "k"}, &hidden.Step{Kind: hidden.Resolve, Attempt: attempt, At: at})
		}
	}
	read := func(context causal.Context) func(*transactions) error {
		return func(all *transactions) error {
			return all.checkRequest(1, &wire.Forward{Op: wire.OpGet, Key: attempt.Decision, Context: context}, nil)
		}
	}
	lease := func(number uint64, ttl uint32) store.Version {
		return store.Version{Key: "k", Value: wire.LeaseValue(number, []byte("1")), TTL: ttl, Context: causal.Pack(contextAt(64, 1))}
	}
	revived := lease(1, 6)
	revived.Context = causal.Pack(causal.Context{Clock: hlc.At(7000), Reached: 6000})
	checked := tableWith(1)
	table := store.TransactionTableOf(&checked)
	table.Open[0].Value = (&hidden.Intent{Attempt: attempt}).Encode()
	checked.Value = table.Encode()
	steps := map[string]func(*transactions) error{
		"lock":            apply(tableWith(1)),
		"check":           apply(checked),
		"acquire":         apply(lease(1, 5)),
		"renew":           apply(lease(1, 6)),
		"revive":          apply(revived),
		"shorten":         apply(lease(1, 4)),
		"take-over":       apply(lease(2, 6)),
		"lock-again":      apply(tableWith(1, 2)),
		"commit":          apply(commit(store.KindDecision, committed, "k")),
		"commit-unaware":  apply(commit(store.KindDecision, causal.Context{Clock: commitTime}, "k")),
		"finish":          apply(commit(store.KindOutcome, committed)),
		"fence":           apply(floor(lockTime)),
		"unfence":         apply(floor(0)),
		"release":         apply(tableWith()),
		"write":           apply(write("1", committed), tableWith()),
		"write-other":     apply(write("2", committed), tableWith()),
		"write-later":     apply(write("1", contextAt(commitTime+1, commitTime)), tableWith()),
		"write-unaware":   apply(write("1", contextAt(commitTime, lockTime)), tableWith()),
		"command":         apply(store.Version{Key: "k", Value: []byte("3")}),
		"unknown":         func(all *transactions) error { return all.apply(nil) },
		"request-write":   resolve(1, commitTime),
		"request-release": resolve(1, 0),
		"request-undo":    resolve(attempt.Life, 0),
		"read":            read(contextAt(lockTime, lockTime)),
		"read-unaware":    read(causal.Context{Clock: commitTime}),
	}
	for order, want := range map[string]string{
		"lock read commit request-write write finish command": "",
		"lock request-undo release command":                   "",
		"lock fence request-release release":                  "",
		"lock commit fence write finish":                      "",
		"lock unknown write":                                  "",
		"lock write":                                          "has not committed",
		"lock commit release":                                 "removed without a write",
		"lock release commit":                                 "although its intent",
		"lock lock-again":                                     "two attempts",
		"acquire check renew":                                 "",
		"acquire lock renew":                                  "which a transaction has locked",
		"acquire check shorten":                               "which a transaction has locked",
		"acquire check take-over":                             "which a transaction has locked",
		"check acquire":                                       "which a transaction has locked",
		"acquire check revive":                                "which a transaction has locked",
		"check command":                                       "which a transaction has locked",
		"lock command":                                        "which a transaction has locked",
		"commit":                                              "without an intent",
		"lock commit-unaware":                                 "does not depend on its intent",
		"lock fence commit":                                   "has aborted it",
		"fence unfence":                                       "goes back",
		"lock commit finish":                                  "still has intents",
		"lock commit write-other":                             "not in its intent",
		"lock commit write-later":                             "but its commit has",
		"lock commit write-unaware":                           "without the dependencies",
		"lock request-write":                                  "at which it has not committed",
		"lock request-release":                                "can still commit",
		"lock read-unaware":                                   "covers none of its intents",
	} {
		all := transactions{configuration: newScript(3).config}
		var err error
		for name := range strings.FieldsSeq(order) {
			err = cmp.Or(err, steps[name](&all))
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", order, err, want)
		}
	}
}

// logIntent makes the leader 1 log the intent of the attempt 1.
func (s *script) logIntent() {
	table := tableWith(1)
	s.step(1, nil, core.Output{Accepted: []core.AcceptedWrite{{Dot: table.Dot, Life: 1, Made: &table}}})
}

// forwardOf returns the command that carries a step.
func forwardOf(step hidden.Step) *wire.Forward {
	return &wire.Forward{Counter: 2, Op: wire.OpStep, Key: "k", If: wire.Condition{Asked: true}, Value: step.Encode()}
}

func lockRequest() *wire.Forward {
	return forwardOf(hidden.Step{Kind: hidden.Lock, Attempt: scriptedAttempt(1), Changes: []wire.Change{{Key: "k", Action: wire.Put, Value: []byte("1")}}})
}
