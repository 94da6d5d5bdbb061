package oracle

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestCut(t *testing.T) {
	const twice = "A write x 1; B write x 1; C read x 1"
	for _, c := range []struct {
		history      string
		keep         []int
		want, strict string
	}{
		{twice, []int{0, 2}, "A write x 1; C read x 1", "A write x 1"},
		{twice, []int{2}, "", ""},
		{"A delete x -; B read x -", []int{1}, "B read x -", ""},
		{"A read x 7", []int{0}, "A read x 7", "A read x 7"},
		{"A write x 1 token=t; B swap x 1 2 after=t", []int{1}, "B write x 2", "B write x 2"},
		{"A append x 1; B append x 2; C list x [1,2]", []int{1, 2},
			"B append x 2; C list x [2]", "B append x 2; C list x [2]"},
		{"A write x 1 tx=1; A write y 1 tx=1; A read z -; A read x - tx=1", []int{1, 3},
			"A write x 1 tx=1; A write y 1 tx=1; A read x - tx=3",
			"A write x 1 tx=1; A write y 1 tx=1; A read x - tx=3"},
	} {
		if got := Format(Subhistory(Parse(c.history), c.keep)); got != Format(Parse(c.want)) {
			t.Errorf("%s cut to %v is\n%s", c.history, c.keep, got)
		}
		if got := Format(StrictSubhistory(Parse(c.history), c.keep)); got != Format(Parse(c.strict)) {
			t.Errorf("%s cut strictly to %v is\n%s", c.history, c.keep, got)
		}
	}
}

func TestStrictCutsKeepLevels(t *testing.T) {
	tier.Slow(t)
	rng := rand.New(rand.NewPCG(6, 49))
	for range histories {
		h := Random(rng)
		keep := slices.DeleteFunc(rng.Perm(len(h.Operations)), func(int) bool { return rng.IntN(4) == 0 })
		part := StrictSubhistory(h, keep)
		if lost := DecideAll(h) &^ DecideAll(part); lost != 0 {
			t.Fatalf("%s\nloses %s as\n%s", Format(h), violated(^lost), Format(part))
		}
	}
}

func TestShrink(t *testing.T) {
	h := Parse("A write x 1 tx=1 value=a at=1..2; B write y 2 token=t; A read y 2 tx=1 after=t; A read x -; B read x 1")
	got := Shrink(h, func(h checker.History) bool { return !Decide(h, checker.Causal) })
	if want := "A write x 1\nA read x -\n"; Format(got) != want {
		t.Errorf("got\n%swant\n%s", Format(got), want)
	}
}
