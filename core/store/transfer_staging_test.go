package store

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// TestCopyBringsTheTimeOfExpiry checks that receiving an expired key advances the clock to the expiry time. A key
// that has yet to expire contributes only the timestamp of its write.
func TestCopyBringsTheTimeOfExpiry(t *testing.T) {
	dot := causal.Dot{Replica: 1, Seq: 1}
	v := Version{Key: "k", Dot: dot, Context: causal.Pack(causal.Context{Epoch: 1, Clock: hlc.At(1000), Vector: causal.Vector{dot}}), Value: []byte("1"), TTL: 3}
	c := NewStagedTransfer(nil)
	if c.Add([]Version{v}); c.Clock() != v.Clock() {
		t.Errorf("with the value the time is %s, want %s", c.Clock(), v.Clock())
	}
	c = NewStagedTransfer(nil)
	if c.Add([]Version{*v.ExpiryTombstone()}); c.Clock() != v.Expires() {
		t.Errorf("with the tombstone the time is %s, want %s", c.Clock(), v.Expires())
	}
}
