package oracle

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
)

const every = "RYW MR MW WFR RC RA PRAM CC CCv CM"

type example struct{ name, violated, history string }

// violated returns the abbreviations of the levels that are not held.
func violated(held LevelSet) string {
	var names []string
	for i, level := range Levels() {
		if !held.Has(level) {
			names = append(names, strings.Fields(every)[i])
		}
	}
	return strings.Join(names, " ")
}

func try(t *testing.T, examples []example) {
	for _, e := range examples {
		h := Parse(e.history)
		held := DecideAll(h)
		if got := violated(held); got != e.violated {
			t.Errorf("%s violates %q, want %q", e.name, got, e.violated)
		}
		for _, level := range Levels() {
			if Decide(h, level) != held.Has(level) {
				t.Errorf("%s: %v is decided differently alone", e.name, level)
			}
		}
	}
}

// The histories of figure 2 in Bouajjani et al., On Verifying Causal Consistency, POPL 2017.
func TestCausalLevels(t *testing.T) {
	try(t, []example{
		{"a", "RA CCv", "A write x 1; A read x 2; B write x 2; B read x 1"},
		{"b", "PRAM CM", "A write z 1; A write x 1; A write y 1; B write x 2; B read z -; B read y 1; B read x 2"},
		{"c", "PRAM CCv CM", "A write x 1; B write x 2; B read x 1; B read x 2"},
		{"d", "", `A write x 1; A read y -; A write y 1; A read x 1
			B write x 2; B read y -; B write y 2; B read x 2`},
		{"e", "MR CC CCv CM", "A write x 1; A write y 1; B read y 1; B write x 2; C read x 2; C read x 1"},
	})
}

// The anomalies in Biswas and Enea, On the Complexity of Checking Transactional Consistency, OOPSLA 2019.
func TestTransactions(t *testing.T) {
	try(t, []example{
		{"a read goes back in its transaction", "MW RC RA PRAM CC CCv CM",
			"A write x 1; A write x 2 tx=1; A write y 2 tx=1; B read y 2 tx=1; B read x 1 tx=1"},
		{"unrepeatable read", "RA PRAM CC CCv CM", "A write x 1; A write x 2; B read x 1 tx=1; B read x 2 tx=1"},
		{"fractured read", "MW RA PRAM CC CCv CM",
			"A write x 1 tx=1; A write y 1 tx=1; B read y - tx=1; B read x 1 tx=1"},
		{"own write missed", "RYW RA PRAM CC CCv CM", "A write x 1; A read x -"},
		{"causality", "WFR CC CCv CM", `A write x 1; B read x 1 tx=1; B write x 2 tx=1
			C read x 2 tx=1; C write y 1 tx=1; D read x 1 tx=1; D read y 1 tx=1`},
		{"long fork", "",
			"A write x 1; B write y 1; C read x 1 tx=1; C read y - tx=1; D read y 1 tx=1; D read x - tx=1"},
		{"lost update", "", "A read x - tx=1; A write x 1 tx=1; B read x - tx=1; B write x 2 tx=1"},
		{"write skew", "", "A read x - tx=1; A write y 1 tx=1; B read y - tx=1; B write x 2 tx=1"},
		{"halves of two", "RA PRAM CCv CM", `A write x 1 tx=1; A write y 1 tx=1; B write x 2 tx=1; B write y 2 tx=1
			C read x 1 tx=1; C read y 2 tx=1`},
		{"halves of two, flattened", "", "A write x 1; A write y 1; B write x 2; B write y 2; C read x 1; C read y 2"},
		{"two orders", "RC RA CCv", `A write x 1 tx=1; A write y 1 tx=1; B write x 2 tx=1; B write z 2 tx=1
			C read y 1 tx=1; C read x 2 tx=1; D read z 2 tx=1; D read x 1 tx=1`},
		{"one of two keys is read, and then missed", "MR MW PRAM CC CCv CM",
			"A write x 1 tx=1; A write y 1 tx=1; B read x 1; B read x -"},
		{"own last write", "", "A write x 1 tx=1; A write x 2 tx=1; B read x 2; A read x 2 tx=1"},
		{"own earlier write", every, "A write x 1 tx=1; A write x 2 tx=1; A read x 1 tx=1"},
		{"own later write", every, "A read x 1 tx=1; A write x 1 tx=1"},
		{"own deletion", "", "A delete x d tx=1; A read x - tx=1"},
		{"intermediate read", every, "A write x 1 tx=1; A write x 2 tx=1; B read x 1"},
	})
}

func TestSessionGuarantees(t *testing.T) {
	try(t, []example{
		{"monotonic reads", "MR PRAM CC CCv CM", "A write x 1; B read x 1; B read x -"},
		{"there and back", "MR PRAM CCv CM", "A write x 1; B write x 2; C read x 1; C read x 2; C read x 1"},
		{"two orders", "CCv", "A write x 1; B write x 2; C read x 1; C read x 2; D read x 2; D read x 1"},
		{"monotonic writes", "MW PRAM CC CCv CM", "A write x 1; A write y 1; B read y 1; B read x -"},
		{"writes follow reads", "WFR CC CCv CM", "A write x 1; B read x 1; B write y 1; C read y 1; C read x -"},
		{"cycle", every, "A read x 1; A write y 1; B read y 1; B write x 1"},
		{"thin air", every, "A read x 1"},
		{"nothing", "", ""},
	})
}

func TestTokens(t *testing.T) {
	try(t, []example{
		{"of the write", "RYW RA PRAM CC CCv CM", "A write x 1 token=t; B read x - after=t"},
		{"of a later operation", "RYW PRAM CC CCv CM",
			"A write x 1; A read y - token=t; B read y - after=t; B read x -"},
		{"of a reader", "WFR CC CCv CM", "A write x 1; B read x 1 token=t; C read x - after=t"},
		{"the first one counts", "", "C read y - token=t; A write x 1 token=t; B read x - after=t"},
		{"nobody got it", "", "A write x 1 token=t indeterminate; C read x 1; B read x - after=t"},
		{"its own", "", "A write x 1 token=t after=t"},
		{"from the future", every, "A write x 1 after=t; A write x 2 token=t"},
	})
}

func TestChoices(t *testing.T) {
	try(t, []example{
		{"deleted", "", "A write x 1; A delete x d; A read x -"},
		{"deleted, exact", "RYW RA PRAM CC CCv CM", "exact; A write x 1; A delete x d; A read x -"},
		{"deleted too early", "RYW RA PRAM CC CCv CM", "A delete x -; A write x 1; A read x -"},
		{"the later one", "", "A write x 1; A write x 2; A write x 1; A read x 1"},
		{"the earlier one", "", "A write x 1; A write y 1; A write x 1; B read x 1; B read y -"},
		{"neither", "MW PRAM CC CCv CM",
			"A write y 1; A write x 1; B write z 1; B write x 1; C read x 1; C read y -; C read z -"},
		{"each level has its own", "CC CCv CM",
			"A write y 1; A write x 1; B read y 1; B write x 1; C read x 1; C read y -"},
		{"by value", "", "A write x - value=a indeterminate; B read x 7 value=a"},
		{"by value, exact", every, "exact; A write x - value=a indeterminate; B read x 7 value=a"},
		{"by another value", every, "A write x - value=a indeterminate; B read x 7 value=b"},
		{"without a value", "", "A write x - indeterminate; B read x 7"},
		{"by a swap", "", "A write x - value=a indeterminate; B read x 7 value=a; B swap x 7 8"},
		{"the version comes first", every, "A write x - value=a indeterminate; B read x 7 value=a; B write x 7"},
	})
}

func TestOutcomes(t *testing.T) {
	try(t, []example{
		{"failed", every, "A write x 1 failed; B read x 1"},
		{"unmet", "", "A swap x 7 1 unmet; A read x -"},
		{"gives its session nothing", "", "A write x 1 indeterminate; B read x 1; A read x -"},
		{"follows its session", "MW PRAM CC CCv CM", "A write y 1; A write x 1 indeterminate; B read x 1; B read y -"},
		{"its reads are ignored", "", "A read y 7 tx=1 indeterminate; A write x 1 tx=1 indeterminate; B read x 1"},
		{"swaps lose an update", "", "A swap x - 1; B swap x - 2"},
		{"stale swap", "RYW RA PRAM CC CCv CM", "A write x 1; A swap x - 2"},
		{"stale swap, not read", "", "A write x 1; A swap x - 2 indeterminate"},
		{"stale swap, read", "RYW RA CC CCv CM", "A write x 1; A swap x - 2 indeterminate; B read x 2"},
		{"swap goes back", "MR CCv CM",
			"A write x 1; B write x 2; C read x 1; C read x 2; C swap x 1 3 indeterminate; D read x 3"},
		{"a chain of swaps", every, "A swap x 7 1 indeterminate; B swap x 1 2 indeterminate; C read x 2"},
		{"only each other", "", "A swap x 2 1 indeterminate; B swap x 1 2 indeterminate"},
	})
}

func TestLists(t *testing.T) {
	try(t, []example{
		{"prefixes", "", "A append x 1; B append x 2; C list x [2]; C list x [2,1]; D list x []"},
		{"incompatible", every, "A append x 1; B append x 2; C list x [1]; D list x [2]"},
		{"twice", every, "A append x 1; B list x [1,1]"},
		{"thin air", every, "A append x 1 failed; B list x [1]"},
		{"against the session", every, "A append x 1; A append x 2; B list x [2,1]"},
		{"unread against the session", every, "A append x 1; A append x 2; B list x [2]"},
		{"unread and unknown", "", "A append x 1 indeterminate; A append x 2; B list x [2]"},
		{"shrinks", "MR PRAM CC CCv CM", "A append x 1; B append x 2; C list x [1,2]; C list x [1]"},
		{"lacks a concurrent one", "RYW RA PRAM CC CCv CM", "A append x 1; B append x 2; B list x [1]"},
		{"reads from each element", "MW PRAM CC CCv CM",
			"A write y 1; A append x 1; B append x 2; C list x [1,2]; C read y -"},
		{"in part", every, "A append x 1 tx=1; A append x 2 tx=1; B list x [1]"},
		{"out of order", every, "A append x 1 tx=1; A append x 2 tx=1; B append x 3; C list x [2,1,3]"},
		{"own append", "", "A append x 1; B append x 2 tx=1; B list x [1,2] tx=1"},
		{"own append missed", every, "A append x 1; B append x 2 tx=1; B list x [1] tx=1"},
		{"before the own append", "MW RA PRAM CC CCv CM", `A append x 1 tx=1; A write y 1 tx=1
			B read y - tx=1; B append x 2 tx=1; B list x [1,2] tx=1`},
	})
}

func TestOtherLevelsAreRefused(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("no panic")
		}
	}()
	Decide(checker.History{}, checker.Linearizable)
}
