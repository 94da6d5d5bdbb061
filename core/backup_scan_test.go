package core_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	inner "github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// loggedVersion returns a write of the shard log with replica id 4. Its timestamp equals its sequence number.
func loggedVersion(key string, value []byte, seq uint64) store.Version {
	dot := causal.Dot{Replica: 4, Seq: seq}
	return store.Version{Key: key, Value: value, Dot: dot, Context: causal.Pack(causal.Context{Clock: hlc.Time(seq), Vector: causal.Vector{dot}})}
}

// entryRecord returns the disk record of an unapplied entry of that log.
func entryRecord(versions ...store.Version) core.Record {
	e := wire.LogEntry{ID: versions[len(versions)-1].Dot.Seq, Versions: versions}
	return core.Record{Key: codec.AppendUint([]byte{'h', 4}, e.ID), Value: wire.AppendLogEntry(nil, &e)}
}

// intentTable returns a transaction table with an intent that writes value to key.
func intentTable(key string, value []byte, seq uint64) store.Version {
	intent := inner.Intent{Writes: true, Next: store.Version{Value: value}}
	table := store.TransactionTable{Open: []store.Version{loggedVersion(inner.IntentKey(key, 1), intent.Encode(), seq)}}
	return loggedVersion(store.TransactionTableKey(shard.SlotOf(key)), table.Encode(), seq)
}

// A backup has each key once. It omits intents, and logged writes that a state transfer has superseded.
func TestBackupScanner(t *testing.T) {
	var ahead shard.Set
	ahead.Add(shard.SlotOf("superseded"))
	all := shard.All()
	applied, _ := causal.Coverage{{Slots: all}}.Raise(&ahead, 0, causal.Dot{Replica: 4, Seq: 20})
	records := []core.Record{
		{Key: []byte{'h', 4}, Value: codec.AppendFixed64([]byte{1}, 1)},
		entryRecord(loggedVersion("new", []byte("1"), 2), loggedVersion("superseded", []byte("1"), 3)),
		entryRecord(loggedVersion("new", []byte("2"), 4), loggedVersion("old", []byte("2"), 5), intentTable("locked", []byte("2"), 6)),
		{Key: []byte("s"), Value: causal.AppendCoverage(shard.AppendSet([]byte{0}, &all), applied)},
		{Key: []byte("vold"), Value: store.AppendVersion(nil, new(loggedVersion("old", []byte("0"), 1)))},
	}
	var got []string
	scanner := core.BackupScanner{Emit: func(e *core.BackupEntry) error {
		got = append(got, e.Key+"="+string(e.Value))
		return nil
	}}
	for _, r := range records {
		if err := scanner.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	if err, want := scanner.Finish(), []string{"old=2", "new=2"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	truncated := core.Record{Key: records[1].Key, Value: records[1].Value[:10]}
	if err := new(core.BackupScanner).Add(truncated); !errors.Is(err, core.ErrRecords) {
		t.Errorf("got %v for a truncated entry, want ErrRecords", err)
	}
}

// RedactValues replaces the values, intents and outcomes in a log entry and in a stored version, and nothing else.
func TestRedactShardLogRecords(t *testing.T) {
	records := func(value []byte) []core.Record {
		outcome := wire.AppendOutcome(nil, &wire.Outcome{Effects: []wire.Effect{{Status: wire.StatusUnmet, Value: value}}})
		decision := inner.AppendDecision(nil, &inner.Decision{Verdict: inner.Failed, Outcome: outcome})
		key := inner.KeyOfKind(store.KindOutcome, inner.DecisionKey("k", inner.ID{1}))
		versions := []store.Version{loggedVersion("k", value, 1), intentTable("k", value, 2), loggedVersion(key, decision, 3)}
		records := []core.Record{entryRecord(versions...)}
		for i := range versions {
			records = append(records, core.Record{Key: []byte("v" + versions[i].Key), Value: store.AppendVersion(nil, &versions[i])})
		}
		return records
	}
	want := records([]byte(`"SECRET"`))
	for i, r := range records([]byte(`"secret"`)) {
		if got := r.RedactValues(bytes.ToUpper); !bytes.Equal(got.Value, want[i].Value) {
			t.Errorf("record %q: got %q, want %q", r.Key, got.Value, want[i].Value)
		}
	}
}
