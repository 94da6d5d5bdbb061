package store

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// TestCheckFindsWrongCountsOfTombstones corrupts each counter that distinguishes tombstones from values.
func TestCheckFindsWrongCountsOfTombstones(t *testing.T) {
	for name, c := range map[string]struct {
		falsify func(s *Store, tombstone *entry, of *slotTable)
		says    string
	}{
		"the store counts one too few":  {func(s *Store, _ *entry, _ *slotTable) { s.live++ }, " 2 live keys"},
		"the store counts one too many": {func(s *Store, _ *entry, _ *slotTable) { s.live-- }, " 0 live keys"},
		"its slot counts one too few":   {func(s *Store, _ *entry, of *slotTable) { s.live++; of.live++ }, "count of live keys"},
		"it has become a value":         {func(_ *Store, e *entry, _ *slotTable) { e.setFlag(entryDeleted, false) }, "count of live keys"},
		"it is missing in the list":     {func(_ *Store, _ *entry, of *slotTable) { of.deleted = nil }, "tombstone list has 0 keys"},
		"it is not marked as listed": {
			func(_ *Store, e *entry, _ *slotTable) { e.setFlag(entryInTombstoneList, false) }, "missing from the tombstone list",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, all := New(), shard.All()
			s.AddSlots(&all)
			for i, v := range []*Version{{Key: "kept", Value: []byte("v")}, {Key: "gone", Deleted: true}} {
				v.Dot = causal.Dot{Replica: 1, Seq: uint64(i + 1)}
				v.Context = causal.Pack(causal.Context{Epoch: 1, Clock: 1, Vector: causal.Vector{v.Dot}})
				s.MarkReceived(&all, v.Dot.Seq-1, v.Dot)
				s.PutIfNewer(v, 1)
			}
			if err := s.Check(nil); err != nil {
				t.Fatalf("before anything is wrong: %v", err)
			}
			tombstone, of := s.find("gone")
			c.falsify(s, tombstone, of)
			if err := s.Check(nil); err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("Check returns %v, want %q", err, c.says)
			}
		})
	}
}

func TestRareFieldsAreChecked(t *testing.T) {
	for field, corrupt := range map[string]func(*Store){
		"intentKeys": func(s *Store) { s.intentKeys = []string{"key"} },
		"clock":      func(s *Store) { s.tables.at(0).clock = []*entry{{}} },
		"open":       func(s *Store) { s.tables.at(0).open = &openTransactions{versions: []*Version{{}}} },
	} {
		s := New()
		s.AddSlots(new(shard.All()))
		s.tableOf(0)
		if err := s.Check(nil); err != nil {
			t.Fatal(err)
		}
		corrupt(s)
		if s.Check(nil) == nil {
			t.Errorf("nothing notices when %s is wrong", field)
		}
	}
}
