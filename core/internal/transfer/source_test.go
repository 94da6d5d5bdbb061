package transfer_test

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/transfer"
	"github.com/sequitur-kv/sequitur/core/shard"
)

func TestBacklogChoosesItsSource(t *testing.T) {
	const lastRequired = 100
	all := shard.All()
	gapSlots, low := all.Lowest(450), all.Lowest(250)
	// applied returns a vector with one sequence number in the first 250 slots, and another in the rest.
	applied := func(first, rest uint64) causal.Coverage {
		return causal.Coverage{
			{Slots: low, Vector: causal.Vector{{Replica: writer, Seq: first}}},
			{Slots: all.Minus(&low), Vector: causal.Vector{{Replica: writer, Seq: rest}}},
		}
	}
	gap := transfer.Gap{
		Slots: gapSlots, Applied: applied(5, 5),
		RequiredSeq: func(_ shard.Slot, dot causal.Dot) uint64 { return min(dot.Seq, lastRequired) },
	}
	for _, test := range []struct {
		name    string
		present causal.Coverage
		other   transfer.Candidate
		want    bool
	}{
		{"worse, and ahead in more slots", applied(5, 6), transfer.Candidate{Applied: applied(6, 6), IsWorse: true}, false},
		{"equal, and less ahead in more slots", applied(5, 50), transfer.Candidate{Applied: applied(6, 6)}, false},
		{"better, and ahead in no slot", applied(5, 6), transfer.Candidate{Applied: applied(5, 5), IsBetter: true}, false},
		{"equal, and far ahead in some slots", applied(6, 6), transfer.Candidate{Applied: applied(5, 50)}, true},
		{"equal, and far ahead", applied(6, 6), transfer.Candidate{Applied: applied(50, 50)}, true},
		{"equal, and with twice the writes", applied(25, 25), transfer.Candidate{Applied: applied(45, 45)}, true},
		{"equal, and ahead in the larger group", applied(5, 45), transfer.Candidate{Applied: applied(60, 5)}, true},
		{"equal, and a little ahead", applied(40, 40), transfer.Candidate{Applied: applied(50, 50)}, false},
		{"better, and a little behind", applied(50, 50), transfer.Candidate{Applied: applied(45, 45), IsBetter: true}, true},
		{"ahead by writes that do not count", applied(90, 90), transfer.Candidate{Applied: applied(900, 900)}, false},
	} {
		if got := gap.ShouldMove(test.present, test.other); got != test.want {
			t.Errorf("%s: ShouldMove = %t, want %t", test.name, got, test.want)
		}
	}
}
