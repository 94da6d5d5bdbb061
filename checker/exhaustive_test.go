package checker_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/oracle"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestJudgeAgainstExhaustiveSearch shows the first failure of each kind, shrunk, in the format of oracle.Parse.
func TestJudgeAgainstExhaustiveSearch(t *testing.T) {
	tier.Slow(t)
	count := exhaustiveHistories(t)
	rng := rand.New(rand.NewPCG(49, 2019))
	seen := newCensus()
	failures := make(map[string]int)
	for i := range count {
		h := oracle.Random(rng)
		report, found := compareWithOracle(h)
		if found == nil {
			seen.add(h, report)
			continue
		}
		if failures[found.kind]++; failures[found.kind] > 1 {
			continue
		}
		small := oracle.Shrink(h, func(h checker.History) bool {
			_, other := compareWithOracle(h)
			return other != nil && other.kind == found.kind
		})
		_, found = compareWithOracle(small)
		t.Errorf("history %d, shrunk: %s: %s\n%s", i, found.kind, found.detail, oracle.Format(small))
	}
	if len(failures) > 0 {
		t.Fatalf("of %d histories: %v", count, failures)
	}
	seen.require(t, count)
}

// exhaustiveHistories returns CHECKER_HISTORIES from the environment, or the default.
func exhaustiveHistories(t *testing.T) int {
	if text := os.Getenv("CHECKER_HISTORIES"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	if runtime.GOARCH == "wasm" {
		return 5_000
	}
	return tier.Size(5_000, 30_000)
}

// disagreement is something wrong with the verdicts on a history. Shrinking keeps its kind.
type disagreement struct{ kind, detail string }

// compareWithOracle checks a history through every entry point. It returns the report on all levels of the oracle.
func compareWithOracle(h checker.History) (all checker.Report, found *disagreement) {
	defer func() {
		if r := recover(); r != nil {
			found = &disagreement{"panic", fmt.Sprint(r)}
		}
	}()
	c := comparison{history: h, held: oracle.DecideAll(h), unattributed: oracle.HasReadWithUnknownSource(h)}
	if all, found = c.check("in one pass", oracle.Levels()); found != nil {
		return all, found
	}
	for _, a := range all.Verdicts {
		for _, b := range all.Verdicts {
			if a.Level.Implies(b.Level) && a.OK() && !b.OK() {
				return all, &disagreement{"Implies", fmt.Sprintf("%v holds and %v does not", a.Level, b.Level)}
			}
		}
	}
	for _, level := range oracle.Levels() {
		if _, found = c.check("alone", []checker.Level{level}); found != nil {
			return all, found
		}
	}
	if _, found = c.check("by default", nil); found != nil {
		return all, found
	}
	if found = c.stream(); found != nil {
		return all, found
	}
	v, err := checker.CheckCausal(h)
	if err == nil {
		err = v.Explain(io.Discard, h)
	}
	if err != nil {
		return all, &disagreement{"CheckCausal", err.Error()}
	}
	return all, c.confirm("by CheckCausal", checker.CausalConvergence, v)
}

type comparison struct {
	history      checker.History
	held         oracle.LevelSet
	unattributed bool
	confirmed    []checker.Verdict // their witnesses need no second look
}

func (c *comparison) check(how string, levels []checker.Level) (checker.Report, *disagreement) {
	report, err := checker.Judge(c.history, checker.Options{Levels: levels})
	if err != nil {
		return report, &disagreement{"refused", err.Error()}
	}
	for _, level := range oracle.Levels() {
		judged := slices.ContainsFunc(report.Verdicts, func(v checker.Verdict) bool { return v.Level == level })
		if judged || slices.Contains(levels, level) {
			if found := c.confirm(how, level, report.Verdict(level)); found != nil {
				return report, found
			}
		}
	}
	if err := report.Explain(io.Discard, c.history); err != nil {
		return report, &disagreement{"Explain", err.Error()}
	}
	return report, nil
}

// stream checks the history with a Stream. It fits, so the verdicts and their indices must equal Judge's.
func (c *comparison) stream() *disagreement {
	s := checker.NewStream(checker.Options{Levels: oracle.Levels()})
	s.Exact = c.history.Exact
	_ = s.Add(c.history.Operations...) // Close returns the error
	report, kept, err := s.Close()
	if err == nil {
		err = report.Explain(io.Discard, kept)
	}
	if err != nil {
		return &disagreement{"Stream", err.Error()}
	}
	for _, level := range oracle.Levels() {
		if found := c.confirm("by a Stream", level, report.Verdict(level)); found != nil {
			return found
		}
	}
	return nil
}

// confirm compares the status and the witness of a verdict with the oracle.
func (c *comparison) confirm(how string, level checker.Level, v checker.Verdict) *disagreement {
	want := checker.Violated
	if c.held.Has(level) {
		if want = checker.Holds; c.unattributed {
			want = checker.Undecided
		}
	}
	if v.Status != want || v.Level != level || (v.Rule != 0) != (want == checker.Violated) {
		return &disagreement{
			fmt.Sprintf("%v %s", level, how),
			fmt.Sprintf("%v %v (%v %v %s), want %v", v.Level, v.Status, v.Rule, v.Witness, v.Reason, want),
		}
	}
	same := func(other checker.Verdict) bool {
		return other.Level == level && other.Rule == v.Rule && slices.Equal(other.Witness, v.Witness)
	}
	if v.Status != checker.Violated || slices.ContainsFunc(c.confirmed, same) {
		return nil
	}
	problem := ""
	switch w := v.Witness; {
	case len(w) == 0 || w[0] < 0 || w[len(w)-1] >= len(c.history.Operations) || !slices.IsSorted(w):
		problem = "is no ascending list of operations"
	case oracle.Decide(oracle.Subhistory(c.history, slices.Concat(w, impliedBy(c.history, v))), level):
		problem = "has the level"
	default:
		c.confirmed = append(c.confirmed, v)
		return nil
	}
	return &disagreement{fmt.Sprint("witness of ", v.Rule), fmt.Sprintf("%v %s: %v %s", level, how, v.Witness, problem)}
}

// impliedBy returns the appends that a witness need not list. Lists contradict each other regardless of their
// appends, but cutting the history down to the witness would drop the elements along with the appends.
func impliedBy(h checker.History, v checker.Verdict) (appends []int) {
	if v.Rule != checker.IncompatibleLists && v.Rule != checker.InternalRead {
		return nil
	}
	for i, op := range h.Operations {
		shows := func(r int) bool {
			read := h.Operations[r]
			return read.Key == op.Key && slices.Contains(slices.Collect(read.List.All()), op.Version)
		}
		if op.Kind == checker.Append && slices.ContainsFunc(v.Witness, shows) {
			appends = append(appends, i)
		}
	}
	return appends
}

// census counts the features and results that the random histories covered.
type census struct {
	features         map[oracle.Feature]int
	holds, violated  map[checker.Level]int
	histories        map[checker.Rule]int
	witnesses        map[checker.Rule]int
	needless, narrow map[checker.Rule]int // witnesses with a node too many; without a write that fits a read
}

func newCensus() *census {
	return &census{
		features: map[oracle.Feature]int{}, holds: map[checker.Level]int{}, violated: map[checker.Level]int{},
		histories: map[checker.Rule]int{}, witnesses: map[checker.Rule]int{},
		needless: map[checker.Rule]int{}, narrow: map[checker.Rule]int{},
	}
}

func (c *census) add(h checker.History, report checker.Report) {
	for _, feature := range oracle.Features(h) {
		c.features[feature]++
	}
	var rules []checker.Rule
	for _, v := range report.Verdicts {
		if v.OK() {
			c.holds[v.Level]++
			continue
		}
		if v.Status == checker.Undecided {
			continue
		}
		c.violated[v.Level]++
		if !slices.Contains(rules, v.Rule) {
			rules = append(rules, v.Rule)
			c.histories[v.Rule]++
		}
		c.addWitness(h, v)
	}
}

func (c *census) addWitness(h checker.History, v checker.Verdict) {
	witness := slices.Concat(v.Witness, impliedBy(h, v))
	enoughWithout := func(node []int) bool {
		rest := slices.DeleteFunc(slices.Clone(witness), func(i int) bool { return slices.Contains(node, i) })
		return !oracle.Decide(oracle.StrictSubhistory(h, rest), v.Level)
	}
	needless := func(node []int) bool {
		listed := func(i int) bool { return slices.Contains(v.Witness, i) }
		return slices.ContainsFunc(node, listed) && enoughWithout(node)
	}
	c.witnesses[v.Rule]++
	if !enoughWithout(nil) {
		c.narrow[v.Rule]++
	}
	if slices.ContainsFunc(h.Transactions(), needless) {
		c.needless[v.Rule]++
	}
}

// require reports the counts, and fails if something is too rare.
func (c *census) require(t *testing.T, count int) {
	atLeast := func(what any, n, oneIn int) {
		if n < count/oneIn {
			t.Errorf("%v: only %d of %d histories", what, n, count)
		}
	}
	for _, level := range oracle.Levels() {
		t.Logf("%-20v holds %7d, violated %7d", level, c.holds[level], c.violated[level])
		atLeast(level, min(c.holds[level], c.violated[level]), 25)
	}
	for rule := checker.ThinAirRead; rule <= checker.CyclicHB; rule++ {
		t.Logf("%-20v %7d histories, %7d witnesses: %6d not minimal, %6d without a write that fits a read",
			rule, c.histories[rule], c.witnesses[rule], c.needless[rule], c.narrow[rule])
		atLeast(rule, c.histories[rule], 2000)
		cycle := rule == checker.CyclicCO || rule == checker.CyclicCF || rule == checker.CyclicHB
		if cycle && c.needless[rule] > c.witnesses[rule]/30 {
			t.Errorf("%v: %d of %d witnesses are not minimal", rule, c.needless[rule], c.witnesses[rule])
		}
	}
	for _, feature := range oracle.AllFeatures() {
		t.Logf("%-42s %7d", feature, c.features[feature])
		atLeast(feature, c.features[feature], 200)
	}
}
