package core_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// A disk with only a format number has lost its incarnation record. It counts neither as empty nor as a restore.
func TestRecordsWithoutIncarnation(t *testing.T) {
	records := []core.Record{{Key: []byte("a"), Value: []byte{core.RecordFormat}}}
	if _, err := core.New(core.Config{Address: "n1", View: []string{"n1"}}, records, 1); !errors.Is(err, core.ErrDamaged) {
		t.Errorf("the node starts with %v", err)
	}
}

// AppendState must include the highest hybrid time seen, because it affects the timestamps of later writes.
func TestStateHasTheClock(t *testing.T) {
	c := newCluster(t, 1, 1, nil)
	c.advance(time.Second)
	c.put("n1", "x", "1", "")
	n := c.nodes["n1"]
	stateWith := func(later uint64) []byte {
		records := slices.Concat(n.log...)
		for i := range records {
			if string(records[i].Key) == "s" {
				r := codec.NewReader(records[i].Value)
				records[i].Value = append(codec.AppendUint(nil, r.Uint()+later), r.Raw(r.Remaining())...)
			}
		}
		m, err := core.New(n.config, records, n.durable)
		if err != nil {
			t.Fatal(err)
		}
		return m.AppendState(nil)
	}
	if slices.Equal(stateWith(0), stateWith(1)) {
		t.Error("the states are equal")
	}
}
