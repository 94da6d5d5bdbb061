package linear

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func pick[V any](r *rand.Rand, values ...V) V { return values[r.IntN(len(values))] }

// smallHistory returns a history of a correct store with a few results changed.
func smallHistory(r *rand.Rand) checker.History {
	w := workload{
		nodes: 2 + r.IntN(9), clients: 1 + r.IntN(5), keys: pick(r, 1, 1, 2, 3),
		kinds: pick(r, registers, swaps, lists, append(slices.Clip(swaps), checker.Delete),
			append(slices.Concat(lists, lists), checker.Write, checker.Delete),
			slices.Concat(swaps, lists, []checker.Kind{checker.Delete})),
		values: pick(r, 0, 0, 2, 3), longest: pick(r, 1, 1, 3),
		latency: pick[int64](r, 0, 1, 3, 10), pause: pick[int64](r, 0, 1, 5), least: pick[int64](r, 0, 0, 1),
		timeouts: pick(r, 0, 0.2, 0.5), nameless: r.IntN(4) == 0, tokens: r.IntN(3) == 0,
	}
	w.exact = w.values == 0 && r.IntN(3) == 0
	h := w.history(r)
	for range r.IntN(6) {
		op, other := &h.Operations[r.IntN(len(h.Operations))], pick(r, h.Operations...)
		switch {
		case op.Kind == checker.Read:
			op.Version, op.Value = pick(r, other.Version, other.Version, ""), other.Value
		case op.Kind == checker.ReadList:
			elements := slices.Collect(op.List.All())
			op.List = pick(r, other.List, checker.NewList(elements[:len(elements)/2]...),
				checker.NewList(append(elements, cmp.Or(other.Version, "0"))...))
		case op.Kind == checker.Swap:
			op.Expected = other.Version
		case w.longest == 1 && r.IntN(3) == 0:
			op.Outcome = checker.Failed
		}
	}
	return h
}

func show(h checker.History) string {
	var b strings.Builder
	for i, op := range h.Operations {
		fmt.Fprintf(&b, "%d: s%d T%d %d-%d %v %s %q value %q expected %q %v %v token %q after %q\n", i, op.Session,
			op.Transaction, op.Invoked, op.Returned, op.Kind, op.Key, op.Version, op.Value, op.Expected, op.List,
			op.Outcome, op.Token, op.After)
	}
	return fmt.Sprintf("%sexact: %v", &b, h.Exact)
}

// histories returns how many random histories a test uses. LINEAR_HISTORIES overrides it.
func histories(usual int) int {
	if n, err := strconv.Atoi(os.Getenv("LINEAR_HISTORIES")); err == nil {
		return n
	}
	return usual
}

// scarceHistory has several indeterminate writes and swaps of few values, and then one client whose results may or
// may not be explained by applying each of them at the right time.
func scarceHistory(r *rand.Rand) checker.History {
	var h checker.History
	value := func() string { return strconv.Itoa(r.IntN(3)) }
	unknowns := 3 + r.IntN(4)
	for i := range unknowns + 2 + r.IntN(5) {
		op := checker.Operation{
			Kind: pick(r, checker.Write, checker.Write, checker.Swap), Version: value(), Expected: value(),
			Invoked: int64(2*i + 1), Returned: int64(2*i + 2), Outcome: checker.Indeterminate,
		}
		if i >= unknowns {
			op.Kind, op.Outcome = pick(r, checker.Read, checker.Read, checker.Swap), checker.Acknowledged
			if op.Kind == checker.Swap && r.IntN(3) > 0 {
				op.Outcome = checker.Unmet
			}
		}
		h.Operations = append(h.Operations, op)
	}
	return h
}

// tiedHistory has sessions whose requests follow each other at the same few moments.
func tiedHistory(r *rand.Rand) checker.History {
	var h checker.History
	clocks := []int64{1, 1, 1}
	for range 4 + r.IntN(4) {
		op := checker.Operation{Session: r.IntN(3), Key: pick(r, "x", "y"), Outcome: checker.Acknowledged}
		if op.Kind, op.Version = checker.Write, "1"; clocks[op.Session] > 1 {
			op.Kind, op.Version = checker.Read, pick(r, "", "1")
		}
		op.Invoked = clocks[op.Session]
		clocks[op.Session] += pick[int64](r, 0, 1, 1, 1)
		op.Returned = clocks[op.Session]
		h.Operations = append(h.Operations, op)
	}
	return h
}

// unattributedHistory is a tiedHistory in which some reads may have returned a write without a version or value.
func unattributedHistory(r *rand.Rand) checker.History {
	h := tiedHistory(r)
	for i := range h.Operations {
		if op := &h.Operations[i]; r.IntN(5) == 0 {
			op.Kind, op.Version = checker.Read, "7"
		}
	}
	for i, key := range []string{"x", "y"} {
		h.Operations = append(h.Operations, checker.Operation{
			Session: 3 + i, Kind: checker.Write, Key: key, Invoked: 1, Outcome: checker.Indeterminate,
		})
	}
	return h
}

// TestUnattributedReadInViolation runs out of steps at every stage of the explanation.
func TestUnattributedReadInViolation(t *testing.T) {
	for _, text := range []string{
		"U 1 1 write? x -\nA 2 3 read x 7\nA 3 4 write x 1\nB 5 6 read x -",
		"U 1 1 write? x -\nA 3 4 write x 1\nB 5 6 read x -\nC 8 9 read x 7",
	} {
		for steps := range int64(1000) {
			v := Judge(parse(text), checker.Limits{Steps: steps})
			if v.OK() || steps == 0 && v.Status != checker.Violated || strings.Contains(v.Story, "precede itself") {
				t.Fatalf("%d steps: %v %s\n%s", steps, v.Status, v.Story, text)
			}
		}
	}
}

// TestAgainstAllOrders also uses tiny windows, so that small histories are cut everywhere.
func TestAgainstAllOrders(t *testing.T) {
	tier.Slow(t)
	for _, c := range []struct {
		name    string
		n       int
		history func(*rand.Rand) checker.History
	}{
		{"small", histories(10_000), smallHistory},
		{"scarce", histories(10_000) / 10, scarceHistory},
		{"tied", histories(10_000) / 5, tiedHistory},
		{"unattributed", histories(10_000) / 5, unattributedHistory},
	} {
		violated := 0
		for seed := range c.n {
			h := c.history(rand.New(rand.NewPCG(uint64(seed), 1)))
			want := checker.Holds
			if !hasOrder(h) {
				want = checker.Violated
				violated++
			} else if hasUnattributedRead(h) {
				want = checker.Undecided
			}
			limits := checker.Limits{Steps: int64(1 + seed%1000)}
			if v := Judge(h, limits); v.Status != want && v.Status != checker.Undecided {
				t.Fatalf("%s, seed %d, %d steps: %v, want %v\n%s", c.name, seed, limits.Steps, v.Status, want, show(h))
			}
			for _, stride := range []int{1, 3, transactionsPerWindow} {
				if v := checkHistory(h, checker.Limits{}, stride); v.Status != want {
					t.Fatalf("%s, seed %d, stride %d: %v %s, want %v\n%s",
						c.name, seed, stride, v.Status, v.Reason, want, show(h))
				}
			}
		}
		t.Logf("%s: %d of %d are violated", c.name, violated, c.n)
		if violated < c.n/4 || violated > 3*c.n/4 {
			t.Errorf("%s: one of the verdicts is rare", c.name)
		}
	}
}

// TestImpliesAllLevels compares the verdicts with those of package checker.
func TestImpliesAllLevels(t *testing.T) {
	judged := 0
	for seed := range histories(5000) {
		h := smallHistory(rand.New(rand.NewPCG(uint64(seed), 6)))
		if !Judge(h, checker.Limits{}).OK() {
			continue
		}
		report, err := checker.Judge(h, checker.Options{})
		if err != nil {
			continue // the checker rejects some mixtures of lists and versions
		}
		judged++
		for _, v := range report.Verdicts {
			if v.Status == checker.Violated {
				t.Fatalf("seed %d: linearizable, but %v is violated (%v)\n%s", seed, v.Level, v.Rule, show(h))
			}
		}
	}
	if judged < 1000 {
		t.Errorf("only %d histories were judged", judged)
	}
}

// TestAgreesWithStrictSerializability compares porcupine's verdicts with those of the checker's own solver, and checks
// that the verdicts on single levels respect Level.Implies.
func TestAgreesWithStrictSerializability(t *testing.T) {
	agreed := make(map[checker.Status]int)
	for seed := range histories(1000) {
		h := smallHistory(rand.New(rand.NewPCG(uint64(seed), 7)))
		h.Operations = slices.DeleteFunc(h.Operations, func(op checker.Operation) bool { return op.Outcome == checker.Unmet })
		status := make(map[checker.Level]checker.Status)
		for _, level := range checker.Levels() {
			report, _ := checker.Judge(h, checker.Options{Levels: []checker.Level{level}}) // undecided if malformed
			status[level] = report.Status()
			for weaker, s := range status {
				if status[level] == checker.Holds && s == checker.Violated && level.Implies(weaker) {
					t.Fatalf("seed %d: %v holds, but %v is violated\n%s", seed, level, weaker, show(h))
				}
			}
		}
		got, want := status[checker.StrictSerializable], Judge(h, checker.Limits{}).Status
		if got == want {
			agreed[got]++
		} else if got != checker.Undecided && want != checker.Undecided {
			t.Fatalf("seed %d: strict serializability %v, linearizability %v\n%s", seed, got, want, show(h))
		}
	}
	if t.Log(agreed); min(agreed[checker.Holds], agreed[checker.Violated]) < histories(1000)/10 {
		t.Error("one of the verdicts is rare")
	}
}
