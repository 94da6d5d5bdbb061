package core_test

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

func TestColdAndLostRecords(t *testing.T) {
	text := `"` + strings.Repeat("x", 200) + `"`
	c := newCluster(t, 1, 1, nil)
	c.advance(time.Second)
	c.put("n1", "text", text, "")
	c.put("n1", "array", "["+text+"]", "")
	c.put("n1", "small", `"x"`, "")
	n := c.nodes["n1"]
	ejectable := slices.DeleteFunc(slices.Concat(n.log...), func(r core.Record) bool { return r.AppendCold(nil) == nil })
	if len(ejectable) != 1 {
		t.Fatalf("these records have a cold form: %q, want only the text", ejectable)
	}
	whole := ejectable[0]
	cold := core.Record{Key: whole.Key, Value: whole.AppendCold(nil)}
	if whole.IsCold() || cold.IsLost() || !cold.AsLost().IsLost() {
		t.Error("a record reports the wrong form")
	}
	restartWith := func(value []byte) (*core.Machine, error) {
		return core.New(n.config, append(slices.Concat(n.log...), core.Record{Key: whole.Key, Value: value}), n.durable)
	}

	for _, form := range []core.Record{cold, cold.AsLost()} {
		if !form.Matches(whole.Value) || form.Matches(form.Value) || form.Matches(append(bytes.Clone(whole.Value), 0)) {
			t.Errorf("%q must match only its record", form.Value)
		}
		for i := range whole.Value {
			damaged := bytes.Clone(whole.Value)
			damaged[i] ^= 1
			if form.Matches(damaged) || form.Matches(whole.Value[:i]) {
				t.Errorf("%q matches a record that is damaged or cut at byte %d", form.Value, i)
			}
		}
		for length := 1; length < len(form.Value); length++ {
			if _, err := restartWith(form.Value[:length]); !errors.Is(err, core.ErrDamaged) {
				t.Errorf("New returns %v for the first %d bytes of %q", err, length, form.Value)
			}
		}

		m, err := restartWith(form.Value)
		if err != nil {
			t.Fatal(err)
		}
		if err := n.machine.CheckRestored(m); err != nil {
			t.Error(err)
		}
		scanned, _, err := m.ScanRecords(whole.Key, []byte("w")).Next(math.MaxInt)
		if err != nil || len(scanned) != 1 || !bytes.Equal(scanned[0].Value, cold.Value) {
			t.Errorf("the scan returns %q and %v, want the cold form", scanned, err)
		}
	}
}
