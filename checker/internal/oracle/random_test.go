package oracle

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

const histories = 20_000

func TestRandomHasEveryFeature(t *testing.T) {
	tier.Slow(t)
	rng := rand.New(rand.NewPCG(1, 49))
	holds, fails := make(map[Feature]int), make(map[Feature]int)
	for range histories {
		h := Random(rng)
		count := fails
		if Decide(h, checker.CausalConvergence) {
			count = holds
		}
		for _, feature := range Features(h) {
			count[feature]++
		}
	}
	for _, feature := range AllFeatures() {
		t.Logf("%-42s %5d convergent, %5d not", feature, holds[feature], fails[feature])
		if min(holds[feature], fails[feature]) < histories/400 {
			t.Errorf("%s: too rare", feature)
		}
	}
}

// Level.Implies must be sound and complete.
func TestRandomTellsLevelsApart(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 49))
	apart := make(map[[2]checker.Level]int)
	for range histories {
		h := Random(rng)
		held := DecideAll(h)
		for _, a := range Levels() {
			for _, b := range Levels() {
				if !held.Has(a) || held.Has(b) {
					continue
				}
				if apart[[2]checker.Level{a, b}]++; a.Implies(b) {
					t.Fatalf("%v holds and %v does not:\n%s", a, b, Format(h))
				}
			}
		}
	}
	for _, a := range Levels() {
		for _, b := range Levels() {
			if n := apart[[2]checker.Level{a, b}]; !a.Implies(b) && n < 5 {
				t.Errorf("only %d histories have %v without %v", n, a, b)
			}
		}
	}
}

func TestRandomIsWellFormed(t *testing.T) {
	tier.Slow(t)
	rng := rand.New(rand.NewPCG(3, 49))
	for range histories {
		h := Random(rng)
		require := func(ok bool, what string) {
			if !ok {
				t.Fatalf("%s:\n%s", what, Format(h))
			}
		}
		require(len(h.Operations) <= maxOperations, "too long")
		require(!h.Exact || !Features(h).Has(RepeatedVersions), "exact with a repeated version")
		again := Parse(Format(h))
		require(again.Exact == h.Exact && slices.Equal(again.Operations, h.Operations), "parsed differently")
		for _, transaction := range h.Transactions() {
			for _, i := range transaction {
				op := h.Operations[i]
				require(op.Outcome == h.Operations[transaction[0]].Outcome, "two outcomes")
				require(op.Outcome != checker.Unmet || op.Kind == checker.Swap, "unmet without a swap")
				require(op.Invoked <= op.Returned, "answered before it was sent")
				require(op.Version != "" || !op.Kind.Writes() || op.Kind == checker.Delete && !h.Exact ||
					op.Outcome == checker.Indeterminate && op.Kind != checker.Append, "no version")
			}
		}
	}
}

func TestInterleavingDoesNotMatter(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 49))
	for range histories / 4 {
		h := Random(rng)
		for i := range h.Operations { // the slice order decides among equal tokens
			if op := &h.Operations[i]; firstRecipientOfToken(h.Operations, op.Token) != i {
				op.Token = ""
			}
		}
		mixed := checker.History{Operations: interleave(rng, h.Operations), Exact: h.Exact}
		if DecideAll(mixed) != DecideAll(h) {
			t.Fatalf("%s\ndiffers from\n%s", Format(h), Format(mixed))
		}
	}
}

func BenchmarkRandomAndDecideAll(b *testing.B) {
	rng := rand.New(rand.NewPCG(5, 49))
	for b.Loop() {
		DecideAll(Random(rng))
	}
}
