package protocol

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestAtomicCommit(t *testing.T) {
	// table returns the table of the key k, with an intent of each attempt.
	table := func(nonces ...uint64) store.Version {
		var content store.TransactionTable
		for _, nonce := range nonces {
			intent, dot := hidden.Intent{Attempt: hidden.Attempt{Nonce: nonce}, Writes: true}, causal.Dot{Replica: scriptedLog, Seq: 1}
			content.Open = append(content.Open, store.Version{
				Key: hidden.IntentKey("k", nonce), Value: intent.Encode(), Dot: dot, Context: causal.Pack(causal.Context{Clock: 1, Vector: causal.Vector{dot}}),
			})
		}
		return store.Version{Key: store.TransactionTableKey(shard.SlotOf("k")), Value: content.Encode()}
	}
	decision := hidden.Decision{Verdict: hidden.Committed, Attempt: hidden.Attempt{Nonce: 1}}
	entries := map[string]*wire.LogEntry{
		"lock":       {Versions: []store.Version{table(1)}},
		"lock-again": {Versions: []store.Version{table(1, 2)}},
		"commit":     {Versions: []store.Version{{Key: hidden.DecisionKey("home", hidden.ID{}), Value: hidden.AppendDecision(nil, &decision)}}},
		"release":    {Versions: []store.Version{table()}},
		"write":      {Versions: []store.Version{{Key: "k", Notes: store.Metadata{Joint: 1}.Encode()}, table()}},
		"unknown":    nil,
	}
	for order, want := range map[string]string{
		"lock commit write":   "",
		"lock release":        "",
		"lock unknown write":  "",
		"lock write":          "has not committed",
		"lock commit release": "removed without a write",
		"lock release commit": "although its intent",
		"lock lock-again":     "two attempts",
	} {
		var all transactions
		got := ""
		for name := range strings.FieldsSeq(order) {
			if err := all.apply(entries[name]); err != nil {
				got = err.Error()
			}
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", order, got, want)
		}
	}
}
