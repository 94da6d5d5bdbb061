package store_test

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
)

func sampleTable() store.TransactionTable {
	context := causal.Context{Epoch: 2, Clock: 9, Vector: causal.Vector{{Replica: 4, Seq: 1e9 + 3}}}
	table := store.TransactionTable{Floor: 1 << 60, Finished: context}
	for _, key := range []string{"intent", "decision"} {
		table.Open = append(table.Open, store.Version{Key: key, Value: []byte(key), Dot: context.Vector[0], Context: causal.Pack(context)})
	}
	return table
}

func TestTransactionTableRoundTrip(t *testing.T) {
	for _, table := range []store.TransactionTable{{}, {Floor: 7}, sampleTable()} {
		encoded := table.Encode()
		if diff := cmp.Diff(table, store.TransactionTableOf(&store.Version{Value: encoded}), cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("(-encoded +decoded):\n%s", diff)
		}
		for end := range encoded {
			if got := store.TransactionTableOf(&store.Version{Value: encoded[:end]}); len(got.Open) > 0 || got.Floor != 0 {
				t.Errorf("the first %d of %d bytes are decoded as %+v", end, len(encoded), got)
			}
		}
	}
}

func TestTransactionTableRemove(t *testing.T) {
	table := sampleTable()
	table.Remove("unknown")
	table.Remove("intent")
	if v := table.Find("decision"); table.Find("intent") != nil || v == nil || string(v.Value) != "decision" {
		t.Errorf("the table is %+v", table)
	}
}

// FuzzTransactionTable checks that any input is either canonical or decoded as the empty table.
func FuzzTransactionTable(f *testing.F) {
	table, empty := sampleTable(), new(store.TransactionTable).Encode()
	f.Add(table.Encode())
	f.Add(empty)
	f.Fuzz(func(t *testing.T, data []byte) {
		table := store.TransactionTableOf(&store.Version{Value: data})
		if again := table.Encode(); !bytes.Equal(again, data) && !bytes.Equal(again, empty) {
			t.Fatalf("%x is written as %x", data, again)
		}
	})
}
