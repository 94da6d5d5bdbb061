package hidden_test

import (
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

func TestRecordsForBackup(t *testing.T) {
	slot := shard.SlotOf("a")
	call := func(n uint64) hidden.StreamCall { return hidden.StreamCall{Stream: hidden.ID{9}, Number: n} }
	decision := func(key string, digest byte) store.Version {
		context := causal.Context{Epoch: 3, Clock: 7, Vector: causal.Vector{{Replica: 4, Seq: 5}}}
		d := hidden.Decision{Final: true, Verdict: hidden.Committed, Digest: hidden.Digest{digest}, Context: context, Keys: []string{"b"}}
		return store.Version{Key: key, Dot: context.Vector[0], Context: causal.Pack(context), Value: hidden.AppendDecision(nil, &d)}
	}
	table := func(open ...store.Version) store.Version {
		return store.Version{Key: store.TransactionTableKey(slot), Value: (&store.TransactionTable{Open: open}).Encode()}
	}
	stream := func(n uint64) store.Version {
		return store.Version{Key: call(n).RecordKey(slot), Value: hidden.NewStreamReceipt(n, hidden.Receipt{}).Encode(), TTL: 1}
	}
	key, open := hidden.DecisionKey("a", hidden.ID{1}), decision(call(2).DecisionKey("a"), 1)
	for name, test := range map[string]struct {
		stored []store.Version // the first one is converted
		want   string
	}{
		"receipt":                 {[]store.Version{{Key: hidden.ReceiptKey(slot, hidden.ID{1}), TTL: 1}}, "r for 1 s"},
		"names":                   {[]store.Version{{Key: (&hidden.Sender{Credential: 1, Home: "a"}).NamesKey(), TTL: 1}}, ""},
		"outcome":                 {[]store.Version{decision(hidden.KeyOfKind(store.KindOutcome, key), 1)}, "o for 0 s, commit"},
		"open decision":           {[]store.Version{table(decision(hidden.IntentKey("a", 1), 1), decision(key, 1))}, "o for 60 s, commit"},
		"no idempotency key":      {[]store.Version{table(decision(key, 0))}, ""},
		"open call":               {[]store.Version{table(open)}, "s for 60 s, call 2, commit"},
		"record before open call": {[]store.Version{stream(1), table(open)}, "s for 60 s, call 2, commit"},
		"record after open call":  {[]store.Version{table(open), stream(3)}, "s for 1 s, call 3"},
	} {
		lookup := func(key string) *store.Version {
			for i := range test.stored {
				if test.stored[i].Key == key {
					return &test.stored[i]
				}
			}
			return nil
		}
		got := ""
		for _, v := range hidden.RecordsForBackup(&test.stored[0], func(bool) uint32 { return 60 }, lookup) {
			kind, encoded := store.SystemKeyKind(v.Key), v.Value
			if got += fmt.Sprintf("%c for %d s", kind, v.TTL); kind == store.KindStream {
				record := hidden.StreamRecordOf(&v)
				if got, encoded = got+fmt.Sprint(", call ", record.Number), nil; record.IsTransaction {
					encoded = record.Result
				}
			}
			if d := hidden.DecisionOf(encoded); d.Verdict == hidden.Committed {
				if got += ", commit"; d.Keys != nil || d.Context.Epoch != 0 || len(d.Context.Vector) > 0 || d.Context.Clock != 7 {
					t.Errorf("%s: the decision refers to its cluster, or has lost its time: %+v", name, d)
				}
			}
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
