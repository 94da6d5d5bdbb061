package checker_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/oracle"
	"github.com/sequitur-kv/sequitur/checker/internal/sample"
)

// narrow configures a stream that is small enough to evict operations.
type narrow struct{ operations, reach, evictions, lookEvery int }

// check returns a stream's report on a history, and whether the stream evicted operations.
func (n narrow) check(t *testing.T, h checker.History, levels []checker.Level) (checker.Report, bool) {
	t.Helper()
	s := checker.NewStream(checker.Options{Levels: levels, Limits: checker.Limits{Operations: n.operations, Steps: 2e6}})
	s.Exact = h.Exact
	s.Shrink(n.reach, n.evictions)
	for i, op := range h.Operations {
		if s.Add(op) == nil && n.lookEvery > 0 && i%n.lookEvery == 0 {
			s.CheckNow()
		}
	}
	forgot := s.HasEvicted()
	report, kept, err := s.Close()
	if err == nil {
		err = report.Explain(io.Discard, kept)
	}
	if total := int64(len(kept.Operations)) + kept.Omitted; err != nil || total != int64(len(h.Operations)) {
		t.Fatalf("%+v: %v, %d operations\n%s", n, err, total, oracle.Format(h))
	}
	return report, forgot
}

// tally counts pairs of the correct status and the status from a stream that evicted operations.
type tally map[[2]checker.Status]int

func (c tally) require(t *testing.T, status checker.Status, percent int) {
	t.Helper()
	decided, undecided := c[[2]checker.Status{status, status}], c[[2]checker.Status{status, checker.Undecided}]
	t.Logf("%v: %d decided, %d undecided", status, decided, undecided)
	if decided < 20 || decided*100 < percent*(decided+undecided) {
		t.Errorf("%v: fewer than %d %% are decided", status, percent)
	}
}

func TestStreamNeverContradictsExhaustiveSearch(t *testing.T) {
	rng := rand.New(rand.NewPCG(49, 6))
	counts := tally{}
	for range exhaustiveHistories(t) / 6 {
		h := oracle.Random(rng)
		n := narrow{3 + rng.IntN(8), rng.IntN(3), 1 + rng.IntN(8), rng.IntN(8)}
		wrong := func(h checker.History) bool {
			held, surely := oracle.DecideAll(h), oracle.DecideAllStrictly(h)
			report, _ := n.check(t, h, oracle.Levels())
			return slices.ContainsFunc(report.Verdicts, func(v checker.Verdict) bool {
				return v.OK() && !surely.Has(v.Level) || v.Status == checker.Violated && held.Has(v.Level)
			})
		}
		if wrong(h) {
			t.Fatalf("%+v is wrong about\n%s", n, oracle.Format(oracle.Shrink(h, wrong)))
		}
		if report, forgot := n.check(t, h, []checker.Level{checker.CausalConvergence}); forgot {
			right := checker.Violated
			if oracle.Decide(h, checker.CausalConvergence) {
				right = checker.Holds
			}
			counts[[2]checker.Status{right, report.Status()}]++
		}
	}
	counts.require(t, checker.Holds, 10)
	counts.require(t, checker.Violated, 35)
}

// medium returns a history of some hundred operations that holds.
func medium(rng *rand.Rand) checker.History {
	maybe := func(share sample.Probability) sample.Probability { return share * sample.Probability(rng.IntN(2)) }
	o := sample.Options{
		Seed: rng.Uint64(), Operations: 500, Sessions: 2 + rng.IntN(5), Keys: 1 + rng.IntN(24),
		Lag: 1 + rng.IntN(3), Partition: rng.IntN(8) - 2, Writes: sample.Probability(10+rng.IntN(80)) * sample.Percent,
		Swaps: maybe(20 * sample.Percent), Timeouts: maybe(5 * sample.Percent), Tokens: maybe(20 * sample.Percent),
		Transaction: rng.IntN(2) * rng.IntN(3), Deletions: maybe(maybe(5 * sample.Percent)),
	}
	h := sample.History(o)
	h.Exact = o.Deletions == 0 && rng.IntN(2) == 0
	return h
}

// delay lets some sessions' operations arrive later, each session in its order.
func delay(rng *rand.Rand, h checker.History, most int) {
	for range 10 {
		i := rng.IntN(len(h.Operations))
		for end := min(i+rng.IntN(most), len(h.Operations)-1); i < end; i++ {
			if ops := h.Operations; ops[i].Session != ops[i+1].Session {
				ops[i], ops[i+1] = ops[i+1], ops[i]
			}
		}
	}
}

// corruptRead lets a read return another version of its key, mostly one near the right one.
func corruptRead(rng *rand.Rand, h checker.History) {
	for range 100 {
		read := &h.Operations[rng.IntN(len(h.Operations))]
		if read.Kind != checker.Read || read.Outcome != checker.Acknowledged {
			continue
		}
		versions := []string{""}
		for _, op := range h.Operations {
			if op.Key == read.Key && op.Kind.Writes() {
				versions = append(versions, op.Version)
			}
		}
		step := []int{-1, -1, -2, 1, 2, -rng.IntN(len(versions))}[rng.IntN(6)]
		read.Version = versions[max(0, min(slices.Index(versions, read.Version)+step, len(versions)-1))]
		return
	}
}

func TestStreamNeverContradictsJudge(t *testing.T) {
	rng := rand.New(rand.NewPCG(49, 7))
	levels := []checker.Level{checker.CausalConvergence}
	sound, spoiled := tally{}, tally{}
	for i := range exhaustiveHistories(t) / 40 {
		h, counts := medium(rng), sound
		n := narrow{operations: 250, reach: 30, evictions: 1 + rng.IntN(300)}
		if delay(rng, h, 10); i%4 != 0 {
			n.reach = 1 + rng.IntN(30)
			n.operations, counts = 40+n.reach*6, spoiled
			delay(rng, h, 1+rng.IntN(60))
			corruptRead(rng, h)
		}
		right, err := checker.CheckCausalWithin(h, checker.Limits{Steps: 2e6})
		if err != nil {
			t.Fatal(err)
		}
		report, _ := n.check(t, h, levels)
		if got := report.Status(); got != checker.Undecided && right.Status != checker.Undecided && got != right.Status {
			t.Fatalf("history %d, %+v: %v, want %v\n%s", i, n, got, right.Status, oracle.Format(h))
		}
		counts[[2]checker.Status{right.Status, report.Status()}]++
	}
	sound.require(t, checker.Holds, 95)
	spoiled.require(t, checker.Holds, 50)
	spoiled.require(t, checker.Violated, 65)
}

// Concurrent writes are first read long after their neighbours were evicted. Each choice of a winner is valid in
// isolation, and only the paths through evicted nodes show whether all are valid together.
func TestStreamKeepsThePathsBetweenOldWrites(t *testing.T) {
	rng := rand.New(rand.NewPCG(49, 8))
	counts := tally{}
	for range exhaustiveHistories(t) / 60 {
		h := checker.History{Exact: true}
		add := func(session int, kind checker.Kind, key, version string) {
			h.Operations = append(h.Operations, checker.Operation{
				Session: session, Kind: kind, Key: key, Version: version, Outcome: checker.Acknowledged,
			})
		}
		cold := map[string][]string{}
		for i := range 12 {
			session, key, version := rng.IntN(5), fmt.Sprint("cold", rng.IntN(3)), fmt.Sprint(i)
			switch rng.IntN(3) {
			case 0:
				add(session, checker.Write, "hot", version)
				add(rng.IntN(5), checker.Read, "hot", version)
			default:
				add(session, checker.Write, key, version)
				cold[key] = append(cold[key], version)
			}
		}
		for session := range 5 { // the reader learns of everything
			add(session, checker.Write, fmt.Sprint("end", session), "1")
			add(5, checker.Read, fmt.Sprint("end", session), "1")
		}
		for key := range 3 {
			for i := range 120 {
				add(5, checker.Write, "hot", fmt.Sprint(key, "-", i))
			}
			if versions := cold[fmt.Sprint("cold", key)]; versions != nil {
				add(5, checker.Read, fmt.Sprint("cold", key), versions[max(0, len(versions)-1-rng.IntN(3))])
			}
		}
		right, _ := checker.CheckCausal(h)
		n := narrow{operations: 110, reach: 25, evictions: 1000}
		report, _ := n.check(t, h, []checker.Level{checker.CausalConvergence})
		if report.Status() != checker.Undecided && report.Status() != right.Status {
			t.Fatalf("%v, want %v\n%s", report.Status(), right.Status, oracle.Format(h))
		}
		counts[[2]checker.Status{right.Status, report.Status()}]++
	}
	counts.require(t, checker.Holds, 100)
	if n := counts[[2]checker.Status{checker.Violated, checker.Undecided}]; n < 10 {
		t.Errorf("only %d histories are violated by what is forgotten", n)
	}
}
