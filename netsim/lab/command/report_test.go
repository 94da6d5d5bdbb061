package command

import "testing"

func TestFreshSeedsDiffer(t *testing.T) {
	first, last := randomSeedRange()
	other, _ := randomSeedRange()
	if first == other || last-first+1 != defaultSweepSeeds {
		t.Errorf("%d..%d, then %d", first, last, other)
	}
}

func TestMagnitude(t *testing.T) {
	for x, want := range map[float64]string{940: "940", 12_345: "12 k", 1_400_000: "1.4 M"} {
		if got := formatRate(x); got != want {
			t.Errorf("magnitude(%v) = %q, want %q", x, got, want)
		}
	}
}
