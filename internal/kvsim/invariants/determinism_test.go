package invariants

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/seeded"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestSameSeedSameRun(t *testing.T) {
	tier.Slow(t)
	one, other := NewRunner(Standard()), NewRunner(Standard())
	for seed := range seeded.Seeds(t, seeds(40)) {
		first := one.Run(seed)
		one.Run(seed + 1000) // an earlier run must not affect the next one
		again, elsewhere := one.Run(seed), other.Run(seed)
		if first.Digest != again.Digest || first.Digest != elsewhere.Digest || first.Events != again.Events {
			t.Errorf("seed %d: digests %016x, %016x and %016x", seed, first.Digest, again.Digest, elsewhere.Digest)
		}
	}
}

// TestDigestsAreNotHollow checks that a tiny change to one setting of the core changes nearly all digests.
func TestDigestsAreNotHollow(t *testing.T) {
	tier.Slow(t)
	runner := NewRunner(Standard())
	before := make([]uint64, seeds(100))
	for seed := range before {
		before[seed] = runner.Run(uint64(seed)).Digest
	}
	changed := Standard()
	changed.Core.HeartbeatInterval += time.Millisecond
	runner, same := NewRunner(changed), 0
	for seed, digest := range before {
		if runner.Run(uint64(seed)).Digest == digest {
			same++
		}
	}
	if same*100 > len(before) {
		t.Errorf("%d of %d digests stay the same", same, len(before))
	}
}
