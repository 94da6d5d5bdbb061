package store

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// The number of arrival checkpoints stays within its limit, however many writes arrive.
func TestGrowthIsBounded(t *testing.T) {
	s := New()
	s.SetLimits(Limits{Growth: 8})
	for seq := range uint64(100) {
		s.addArrivalCheckpoint(causal.Dot{Replica: 1, Seq: seq + 1})
	}
	if len(s.growth) > 8 {
		t.Errorf("it remembers %d steps", len(s.growth))
	}
}
