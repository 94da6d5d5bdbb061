package checker_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/oracle"
	"github.com/sequitur-kv/sequitur/checker/internal/sample"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func mustJudge(t *testing.T, h checker.History, limits checker.Limits, levels ...checker.Level) checker.Report {
	t.Helper()
	report, err := checker.Judge(h, checker.Options{Levels: levels, Limits: limits})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// In each of these histories, matching every read to the latest preceding write violates the level.
func TestLegalHistoriesWithChoicesHold(t *testing.T) {
	tier.Slow(t)
	const n, percent = 10_000, sample.Percent
	deletions := sample.Options{Operations: n, Deletions: 30 * percent}
	hot := sample.Options{Operations: n, Deletions: 30 * percent, Keys: 10, Seed: 1}
	lagging := sample.Options{Operations: n, Deletions: 30 * percent, Keys: 10, Lag: 200}
	timeouts := sample.Options{Operations: n, Deletions: 10 * percent, Timeouts: percent}
	transactions := sample.Options{Operations: n, Deletions: 30 * percent, Keys: 50, Transaction: 4, Tokens: percent}
	values := sample.Options{Operations: n, Values: 100, Keys: 100}
	swaps := sample.Options{Operations: n, Values: 5, Swaps: 50 * percent, Keys: 10, Seed: 1}
	register := sample.Options{Operations: n, Values: 5, Swaps: 50 * percent, Keys: 1, Timeouts: percent}
	for name, h := range map[string]checker.History{
		"deletions of few keys":      sample.History(hot),
		"deletions, lagging reads":   withoutTimes(logStore(lagging)),
		"deletions, by session":      bySession(withoutTimes(sample.History(deletions))),
		"time-outs, by session":      bySession(withoutTimes(logStore(timeouts))),
		"transactions":               sample.History(transactions),
		"resent writes, by session":  bySession(withoutTimes(resent(sample.History(sample.Options{Operations: n})))),
		"100 values, by session":     bySession(withoutTimes(sample.History(values))),
		"5 values":                   sample.History(swaps),
		"5 values, times by session": bySession(sample.History(swaps)),
		"one register":               logStore(register),
	} {
		for _, level := range []checker.Level{checker.CausalConvergence, checker.Causal, checker.LevelMonotonicReads} {
			if v := mustJudge(t, h, checker.Limits{Steps: 20_000_000}, level).Verdict(level); !v.OK() {
				t.Errorf("%s: %v is %v: %s", name, level, v.Status, v.Reason)
			}
		}
	}
}

// No guess satisfies causal memory here until it is repaired.
func TestViewsOfHistoriesWithChoices(t *testing.T) {
	tier.Slow(t)
	h := sample.History(sample.Options{Operations: 10_000, Deletions: 30 * sample.Percent, Keys: 10, Seed: 1})
	if v := mustJudge(t, h, checker.Limits{}, checker.CausalMemory).Verdict(checker.CausalMemory); !v.OK() {
		t.Errorf("%v: %s", v.Status, v.Reason)
	}
	h = withUnexplainedRead(sample.History(sample.Options{Operations: 5000, Deletions: 30 * sample.Percent, Keys: 100}))
	if v := mustJudge(t, h, checker.Limits{}, checker.PRAM).Verdict(checker.PRAM); v.Status != checker.Violated {
		t.Errorf("with a read that no deletion explains: %v: %s", v.Status, v.Reason)
	}
}

func TestReadThatNoDeletionExplains(t *testing.T) {
	o := sample.Options{Operations: 20_000, Deletions: 30 * sample.Percent, Keys: 100}
	for name, h := range map[string]checker.History{
		"replicas":   withUnexplainedRead(sample.History(o)),
		"by session": bySession(withoutTimes(withUnexplainedRead(logStore(o)))),
	} {
		// The steps do not suffice for a check with each deletion.
		for level, want := range map[checker.Level]checker.Status{
			checker.CausalConvergence:    checker.Violated,
			checker.LevelReadYourWrites:  checker.Violated,
			checker.LevelMonotonicWrites: checker.Holds,
		} {
			v := mustJudge(t, h, checker.Limits{Steps: 6_000_000}, level).Verdict(level)
			if v.Status != want {
				t.Errorf("%s: %v is %v, want %v: %s", name, level, v.Status, want, v.Reason)
			}
			if want == checker.Violated && (!v.Guessed || len(v.Witness) > 10 || h.Operations[v.Read].Key != "planted") {
				t.Errorf("%s: %v has the witness %v, guessed: %t", name, level, v.Witness, v.Guessed)
			}
		}
	}
}

func TestLimitsEndTheSearchAmongChoices(t *testing.T) {
	o := sample.Options{Operations: 2000, Values: 5, Swaps: 50 * sample.Percent, Keys: 10}
	h := bySession(withoutTimes(sample.History(o)))
	v := mustJudge(t, h, checker.Limits{Steps: 50_000}, checker.CausalConvergence).Verdict(checker.CausalConvergence)
	if v.Status != checker.Undecided || !strings.Contains(v.Reason, "Limits.Steps") {
		t.Errorf("%v: %s", v.Status, v.Reason)
	}
}

func TestLostUpdatesThatNoChoiceAffects(t *testing.T) {
	for text, want := range map[string]int{
		"A write x 1\nB swap x 1 2\nC swap x 1 3\nA delete y -\nB read y -": 1,
		"A write x 1\nB swap x 1 2\nA write x 1\nC swap x 1 3":              0,
	} {
		if found := mustJudge(t, oracle.Parse(text), checker.Limits{}).Anomalies; len(found) != want {
			t.Errorf("%s\nhas the anomalies %v, want %d", text, found, want)
		}
	}
}

// TestRuledOutWritesBreakTheLevel validates the pruning for large histories against full checks of small ones.
func TestRuledOutWritesBreakTheLevel(t *testing.T) {
	rng := rand.New(rand.NewPCG(49, 5))
	count := make(map[checker.Level]int)
	for range exhaustiveHistories(t) / 3 {
		h := oracle.Random(rng)
		for _, level := range oracle.Levels() {
			for _, v := range checker.JudgeRuledOut(h, level) {
				if count[level]++; v.Status != checker.Violated {
					t.Fatalf("%v %v with a write that is ruled out:\n%s", level, v.Status, oracle.Format(h))
				}
			}
		}
	}
	if future := count[checker.ReadCommitted]; future == 0 || count[checker.PRAM] <= future ||
		count[checker.Causal] <= count[checker.LevelReadYourWrites] {
		t.Errorf("too few writes are ruled out: %v", count)
	}
}
