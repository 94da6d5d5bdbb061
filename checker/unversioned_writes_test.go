package checker_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/oracle"
)

// unversionedHistory is dense in features that oracle.Random rarely produces: writes without a version or value,
// versions that no write has, and echoed tokens.
func unversionedHistory(rng *rand.Rand) checker.History {
	var h checker.History
	pick := func(texts ...string) string { return texts[rng.IntN(len(texts))] }
	tokens, guessing := rng.IntN(2) == 0, rng.IntN(4) > 0
	written := []checker.Operation{{}}
	for n, nodes := 1, 3+rng.IntN(7); n <= nodes; n++ {
		session, outcome := rng.IntN(3), checker.Acknowledged
		if guessing && rng.IntN(3) == 0 {
			outcome = checker.Indeterminate
		}
		for range 1 + rng.IntN(4)/3 {
			op := checker.Operation{Session: session, Transaction: n, Key: "x", Outcome: outcome, Kind: checker.Read}
			seen := written[max(0, len(written)-1-rng.IntN(5)/3)]
			if op.Version, op.Value = seen.Version, seen.Value; op.Version != "" && rng.IntN(8) == 0 {
				op.Version, op.Value = pick(op.Version, "air"), pick("", "a", op.Value)
			}
			if outcome == checker.Indeterminate || rng.IntN(3) == 0 {
				if op.Kind = checker.Write; rng.IntN(4) == 0 {
					op.Kind, op.Expected = checker.Swap, op.Version
				}
				op.Version, op.Value = strconv.Itoa(len(written)), pick("a", "b", "c", "d")
				if op.Kind == checker.Write && rng.IntN(8) == 0 {
					op.Kind, op.Value = checker.Delete, ""
				}
				if written = append(written, op); outcome == checker.Indeterminate {
					op.Version, op.Value = "", pick(op.Value, op.Value, op.Value, op.Value, "")
				}
			}
			if tokens {
				op.Token, op.After = pick("", "s", "t"), pick("", "", "s", "t")
			}
			h.Operations = append(h.Operations, op)
		}
	}
	return h
}

func TestUnnamedVersionsAndEchoes(t *testing.T) {
	rng := rand.New(rand.NewPCG(49, 9))
	count, statuses := exhaustiveHistories(t)/10, map[checker.Status]int{}
	for range count {
		h := unversionedHistory(rng)
		report, found := compareWithOracle(h)
		if found != nil {
			t.Fatalf("%s: %s\n%s", found.kind, found.detail, oracle.Format(h))
		}
		statuses[report.Verdict(checker.CausalConvergence).Status]++

		n := narrow{3 + rng.IntN(8), rng.IntN(3), 1 + rng.IntN(8), rng.IntN(4)}
		held, surely := oracle.DecideAll(h), oracle.DecideAllStrictly(h)
		report, _ = n.check(t, h, oracle.Levels())
		if slices.ContainsFunc(report.Verdicts, func(v checker.Verdict) bool {
			return v.OK() && !surely.Has(v.Level) || v.Status == checker.Violated && held.Has(v.Level)
		}) {
			t.Fatalf("%+v is wrong about\n%s", n, oracle.Format(h))
		}
	}
	for _, status := range []checker.Status{checker.Holds, checker.Violated, checker.Undecided} {
		if statuses[status] < count/20 {
			t.Errorf("%v: only %d of %d histories", status, statuses[status], count)
		}
	}
}

// A stream counts the versions of a write also when their reads are far apart.
func TestStreamRemembersTheVersionOfAWrite(t *testing.T) {
	for version, want := range map[string]checker.Status{"r1": checker.Holds, "r2": checker.Undecided} {
		text := "a write x - unknown value=A\nb read x r1 value=A\n"
		for i := range 200 {
			text += "b write y " + strconv.Itoa(i) + "\n"
		}
		h := readText(t, text+"b read x "+version+" value=A")
		n := narrow{operations: 50, reach: 5, evictions: 500}
		report, forgot := n.check(t, h, []checker.Level{checker.CausalConvergence})
		if !forgot || report.Status() != want {
			t.Errorf("%s: %v, want %v", version, report.Status(), want)
		}
	}
}
