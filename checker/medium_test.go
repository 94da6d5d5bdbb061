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

// TestJudgeAgainstReference uses histories of 50 to 600 nodes, which reach code paths that the exhaustive search's
// are too short for. It checks one history per 250 of CHECKER_HISTORIES.
func TestJudgeAgainstReference(t *testing.T) {
	count := exhaustiveHistories(t) / 250
	held, undecided := make(map[checker.Level]int), 0
	for seed := range uint64(count) {
		rng := rand.New(rand.NewPCG(seed, 600))
		h := mediumHistory(rng)
		r := newReference(h)
		tight := checker.Limits{Bytes: int64(90*len(h.Operations) + 1<<rng.IntN(17)), Steps: 1 << rng.IntN(16)}
		for _, level := range oracle.Levels() {
			want := checker.Violated
			if r.holds(level) {
				want = checker.Holds
				held[level]++
			}
			for order, h := range []checker.History{h, bySession(h)} {
				if _, err := checkMedium(h, level, checker.Limits{}, want); err != nil {
					t.Fatalf("seed %d, order %d, %v: %v", seed, order, level, err)
				}
			}
			if v, err := checkMedium(h, level, tight, want); v.Status == checker.Undecided && v.Reason != "" {
				undecided++
			} else if err != nil {
				t.Fatalf("seed %d, %v within %+v: %v", seed, level, tight, err)
			}
		}
	}
	t.Logf("of %d histories hold: %v; %d verdicts exceed tight limits", count, held, undecided)
	for _, level := range oracle.Levels() {
		if min(held[level], count-held[level], undecided) < count/25 {
			t.Errorf("%v holds for %d of %d histories; %d verdicts are undecided", level, held[level], count, undecided)
		}
	}
}

// checkMedium returns the verdict on a level, and an error if its status or witness is wrong.
func checkMedium(h checker.History, level checker.Level, limits checker.Limits, want checker.Status) (
	v checker.Verdict, err error,
) {
	report, err := checker.Judge(h, checker.Options{Levels: []checker.Level{level}, Limits: limits})
	switch v = report.Verdict(level); {
	case err != nil:
		return v, err
	case v.Status != want:
		return v, fmt.Errorf("%v (%v %v %s), want %v", v.Status, v.Rule, v.Witness, v.Reason, want)
	case v.OK():
		return v, nil
	case (v.Edges != nil || limits == checker.Limits{}) && newReference(cutMedium(h, v.Witness)).holds(level):
		return v, fmt.Errorf("the witness %v of %v has the level", v.Witness, v.Rule)
	}
	return v, report.Explain(io.Discard, h)
}

// cutMedium returns the transactions of a witness, without their reads from other transactions.
func cutMedium(h checker.History, witness []int) (cut checker.History) {
	written := make(map[string]bool)
	for _, operations := range h.Transactions() {
		if !slices.ContainsFunc(operations, func(i int) bool { return slices.Contains(witness, i) }) {
			continue
		}
		for _, i := range operations {
			op := h.Operations[i]
			cut.Operations, written[op.Version] = append(cut.Operations, op), written[op.Version] || op.Kind.Writes()
		}
	}
	for i, op := range cut.Operations {
		left := slices.DeleteFunc(returnedBy(op), func(version string) bool { return !written[version] })
		switch changed := &cut.Operations[i]; {
		case len(left) == len(returnedBy(op)):
		case op.Kind == checker.ReadList:
			changed.List = checker.NewList(left...)
		case op.Kind == checker.Swap:
			changed.Kind, changed.Expected = checker.Write, ""
		default:
			changed.Key, changed.Version = "never written", ""
		}
	}
	return cut
}

// mediumHistory returns a history of a causal store in which up to two reads are changed.
func mediumHistory(rng *rand.Rand) checker.History {
	oneOf := func(values ...int) int { return values[rng.IntN(len(values))] }
	percent := func(values ...int) sample.Probability { return sample.Probability(oneOf(values...)) * sample.Percent }
	o := sample.Options{
		Seed: rng.Uint64(), Sessions: oneOf(2, 3, 5, 12, 40), Replicas: oneOf(2, 3, 5, 12), Keys: oneOf(1, 2, 3, 8, 30),
		Lag: oneOf(3, 20, 150), Partition: oneOf(-1, 15, 60, 150), Transaction: oneOf(0, 0, 0, 2, 4, 20),
		Writes: percent(20, 50, 50, 90), Swaps: percent(0, 0, 20), Timeouts: percent(0, 3, 25),
		Tokens: percent(0, 0, 5, 40), Lists: rng.IntN(4) == 0, ListLength: oneOf(4, 32),
	}
	o.Operations = min((50+rng.IntN(551))*max(1, o.Transaction), 1500)
	h := sample.History(o)
	if rng.IntN(2) == 0 {
		keepSessions(h, o.Sessions)
	}
	if o.Lists && rng.IntN(2) == 0 {
		someRegisters(h)
	}
	for range oneOf(0, 1, 1, 1, 2, 2) {
		changeRead(rng, h)
	}
	return h
}

// keepSessions makes each client continue its session after a timeout.
func keepSessions(h checker.History, clients int) {
	var first []int // by session: the first one of its client
	for session := range clients {
		first = append(first, session)
	}
	for _, operations := range h.Transactions() {
		op := h.Operations[operations[0]]
		if op.Outcome == checker.Indeterminate {
			first = append(first, first[op.Session])
		}
		for _, i := range operations {
			h.Operations[i].Session = first[op.Session]
		}
	}
}

// someRegisters turns about half of the lists into keys that hold the last element.
func someRegisters(h checker.History) {
	for i := range h.Operations {
		switch op := &h.Operations[i]; {
		case op.Key[len(op.Key)-1]%2 == 0:
		case op.Kind == checker.Append:
			op.Kind = checker.Write
		default:
			for op.Version = range op.List.All() {
			}
			op.Kind, op.List = checker.Read, checker.List{}
		}
	}
}

// changeRead makes an external read return nothing, or a version that a nearby node read or wrote.
func changeRead(rng *rand.Rand, h checker.History) {
	var reads, answers []int
	for _, operations := range h.Transactions() {
		for at, i := range operations {
			op := h.Operations[i]
			writesKey := func(j int) bool { return h.Operations[j].Key == op.Key && h.Operations[j].Kind.Writes() }
			external := op.Kind != checker.Write && op.Kind != checker.Append &&
				!slices.ContainsFunc(operations[:at], writesKey)
			last := op.Kind != checker.Append && op.Kind.Writes() && !slices.ContainsFunc(operations[at+1:], writesKey)
			if counts(op) && external {
				reads = append(reads, i)
			}
			if counts(op) && (last || external && op.Kind != checker.Swap) {
				answers = append(answers, i)
			}
		}
	}
	if len(reads) == 0 {
		return
	}
	read := reads[rng.IntN(len(reads))]
	op := &h.Operations[read]
	answers = slices.DeleteFunc(answers, func(i int) bool { return h.Operations[i].Key != op.Key })
	at, _ := slices.BinarySearch(answers, read)
	var answer checker.Operation
	if at += 1 - rng.IntN(4<<rng.IntN(5)); at >= 0 && len(answers) > 0 {
		answer = h.Operations[answers[min(at, len(answers)-1)]]
	}
	if op.Kind == checker.Swap {
		op.Expected = answer.Version
	} else {
		op.Version, op.List = answer.Version, answer.List
	}
}
