package core_test

import (
	"errors"
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// A backup is not authenticated, so a timestamp that would exhaust the hybrid clocks is rejected.
func TestSavedTimes(t *testing.T) {
	for time, good := range map[hlc.Time]bool{
		0: false, 1: true, hlc.At(1 << 40): true, 1<<63 - 1: true, 1 << 63: false, ^hlc.Time(0): false,
	} {
		saved := core.BackupEntry{Key: "k", Value: []byte("1"), Time: time}
		r := codec.NewReader(core.AppendBackupEntry(nil, &saved))
		core.ReadBackupEntry(&r)
		if err := r.Close(); (err == nil) != good {
			t.Errorf("time %v: %v", uint64(time), err)
		}
	}
}

func TestSavedFlags(t *testing.T) {
	for _, want := range []core.BackupEntry{
		{Key: "k", Time: 1, Deleted: true},
		{Key: "k", Time: 1, Value: []byte("1"), TTL: 300},
		{Key: "k", Time: 1, Value: []byte("1"), Guarded: true},
		{Key: "k", Time: 1, Value: []byte("1"), Guarded: true, TTL: 300},
	} {
		r := codec.NewReader(core.AppendBackupEntry(nil, &want))
		got := core.ReadBackupEntry(&r)
		if err := r.Close(); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v is read as %+v: %v", want, got, err)
		}
	}
}

// BackupEntryOf keeps versions and imports, skips other records, and rejects a corrupt version.
func TestSavedOf(t *testing.T) {
	saved := core.BackupEntry{Key: "k", Value: []byte("1"), Time: 5}
	for _, test := range []struct {
		key       string
		value     []byte
		kept, bad bool
	}{
		{"i1", core.AppendBackupEntry(nil, &saved), true, false},
		{"i", []byte{1}, false, false},
		{"c", []byte{1}, false, false},
		{"vk", []byte{1}, false, true},
		{"", nil, false, true},
	} {
		_, kept, err := core.BackupEntryOf(core.Record{Key: []byte(test.key), Value: test.value})
		if kept != test.kept || errors.Is(err, core.ErrRecords) != test.bad {
			t.Errorf("record %q: kept %t, error %v", test.key, kept, err)
		}
	}
}
