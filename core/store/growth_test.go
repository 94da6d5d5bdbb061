package store

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// What a store remembers of the order of arrival stays within its limit, however many writes come.
func TestGrowthIsBounded(t *testing.T) {
	s := New()
	s.SetLimits(Limits{Growth: 8})
	for seq := range uint64(100) {
		s.note(causal.Dot{Replica: 1, Seq: seq + 1})
	}
	if len(s.covers) > 8 {
		t.Errorf("it remembers %d steps", len(s.covers))
	}
}
