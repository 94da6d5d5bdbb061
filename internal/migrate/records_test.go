package migrate_test

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/migrate"
)

var start = time.Date(2027, 1, 9, 0, 0, 0, 0, time.UTC)

// storedRecords returns the records of a node without a cluster, whose hybrid time is clock.
func storedRecords(format uint64, clock hlc.Time) []core.Record {
	state := shard.AppendSet(codec.AppendUint(nil, uint64(clock)), &shard.Set{})
	return []core.Record{
		{Key: []byte("a"), Value: codec.AppendUint(nil, format)},
		{Key: core.IncarnationRecordKey(), Value: append(codec.AppendFixed64(nil, 7), make([]byte, 16)...)},
		{Key: []byte("q"), Value: []byte("vote")},
		{Key: core.ReplicaStateRecordKey(), Value: causal.AppendCoverage(state, nil)},
	}
}

func TestRecordsOfEarlierFormats(t *testing.T) {
	for format := uint64(1); format < core.OldestRecordFormat; format++ {
		records := storedRecords(format, hlc.At(start.UnixMilli()))
		if _, err := core.New(core.Config{Address: "n1"}, slices.Clone(records), 1); err == nil {
			t.Errorf("a machine accepts format %d", format)
		}
		stored := slices.Clone(records)
		stored = append(stored, migrate.Records(records, start.UnixMilli())...)
		for name, records := range map[string][]core.Record{"in memory": records, "on disk": stored} {
			if again := migrate.Records(records, start.UnixMilli()); again != nil {
				t.Errorf("format %d, %s: a second migration changes %q", format, name, again)
			}
			if _, err := core.New(core.Config{Address: "n1"}, records, 1); err != nil {
				t.Errorf("format %d, %s: %v", format, name, err)
			}
		}
	}
}

func TestExpiredKeysStayExpired(t *testing.T) {
	for _, test := range []struct{ lead, want time.Duration }{
		{-time.Hour, -time.Hour},
		{30 * time.Second, 30 * time.Second},
		{8 * time.Hour, time.Minute}, // a wrong clock
	} {
		records := storedRecords(7, hlc.At(start.Add(test.lead).UnixMilli()))
		migrate.Records(records, start.UnixMilli())
		var state core.StoredState
		for _, record := range records {
			if _, err := state.Add(record); err != nil {
				t.Fatal(err)
			}
		}
		if want := hlc.EndOf(start.Add(test.want).UnixMilli()); state.Expired != want {
			t.Errorf("with a hybrid time %v ahead, keys have expired up to %v, want %v", test.lead, state.Expired, want)
		}
	}
}

func TestOtherFormatsAreUnchanged(t *testing.T) {
	for _, format := range []uint64{0, core.OldestRecordFormat, core.RecordFormat, core.RecordFormat + 1} {
		records := storedRecords(format, 1<<40)
		if changed := migrate.Records(records, start.UnixMilli()); changed != nil || !reflect.DeepEqual(records, storedRecords(format, 1<<40)) {
			t.Errorf("format %d: the migration changes %q", format, changed)
		}
	}
}
