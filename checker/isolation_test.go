package checker

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// randomRegisters returns up to 8 transactions that read recent states of a store. A third of the histories also have
// repeated values, deletions, swaps, tokens and unknown outcomes.
func randomRegisters(rng *rand.Rand) (h History, plain bool) {
	n, keys, lag := 2+rng.IntN(7), 2+rng.IntN(3), 1+rng.IntN(4)
	plain = rng.IntN(3) > 0
	sometimes := func() bool { return !plain && rng.IntN(4) == 0 }
	states := [][4]string{{"0", "0", "0", "0"}}
	if rng.IntN(2) == 0 {
		states[0] = [4]string{}
	}
	recent := func() [4]string { return states[max(0, len(states)-1-rng.IntN(lag))] }
	var transactions [][]Operation
	for t := range n {
		base := Operation{Session: rng.IntN(n), Transaction: t + 1, Outcome: Acknowledged, Invoked: int64(1 + t + rng.IntN(3))}
		if base.Returned = base.Invoked + rng.Int64N(6); sometimes() {
			base.Outcome = []Outcome{Indeterminate, Indeterminate, Indeterminate, Failed}[rng.IntN(4)]
		}
		view, next := recent(), states[len(states)-1]
		var ops []Operation
		for i := range 1 + rng.IntN(4) {
			op, key := base, rng.IntN(keys)
			if rng.IntN(10) == 0 {
				view[key] = recent()[key]
			}
			op.Kind, op.Key, op.Version = Write, strconv.Itoa(key), strconv.Itoa(10*t+i+1)
			if !plain {
				op.Version = strconv.Itoa(rng.IntN(3))
				op.Token, op.After = map[int]string{0: "t"}[rng.IntN(12)], map[int]string{0: "t"}[rng.IntN(12)]
			}
			switch {
			case sometimes():
				op.Kind, op.Expected = Swap, view[key]
			case rng.IntN(2) == 0:
				op.Kind, op.Version = Read, view[key]
			case sometimes():
				op.Kind, op.Version = Delete, ""
			}
			if ops = append(ops, op); op.Kind != Read {
				view[key], next[key] = op.Version, op.Version
			}
		}
		if t == 0 && states[0][0] != "" { // the first transaction fills the table instead
			ops, next = nil, states[0]
			for key := range keys {
				base.Kind, base.Key, base.Version = Write, strconv.Itoa(key), "0"
				ops = append(ops, base)
			}
		}
		if transactions = append(transactions, ops); base.Outcome == Acknowledged || rng.IntN(2) == 0 {
			states = append(states, next)
		}
	}
	if rng.IntN(3) == 0 {
		rng.Shuffle(n, func(i, j int) { transactions[i], transactions[j] = transactions[j], transactions[i] })
	}
	return History{Operations: slices.Concat(transactions...)}, plain
}

// keepTransactions returns some transactions of a history with unique values, without the reads from the others.
func keepTransactions(h History, numbers []int) History {
	ops := slices.DeleteFunc(slices.Clone(h.Operations), func(op Operation) bool { return !slices.Contains(numbers, op.Transaction) })
	for i, r := range ops {
		isSource := func(w Operation) bool { return w.Kind == Write && w.Key == r.Key && w.Version == r.Version }
		if r.Version != "" && !slices.ContainsFunc(ops, isSource) {
			ops[i].Key, ops[i].Version = "unused", "" // its session and times still count
		}
	}
	return History{Operations: ops}
}

func TestRegistersAgainstAllExecutions(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 49))
	levels := append(anomalyLevels(), StrongSessionSnapshotIsolation, StrongSessionSerializable)
	hits := make(map[string]int)
	for range anomalyRuns(600) {
		h, plain := randomRegisters(rng)
		versionUnknownDeletions(h)
		all, err := Judge(h, Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, level := range Levels() {
			if level == Linearizable {
				continue
			}
			alone, _ := Judge(h, Options{Levels: []Level{level}})
			v := alone.Verdict(level)
			if v.Status == Undecided || v.Status != all.Verdict(level).Status {
				t.Fatalf("%v: %v alone, %v with all levels\n%s", level, v.Status, all.Verdict(level).Status, anomalyNotation(h))
			}
			if !slices.Contains(levels, level) {
				continue
			}
			if hits[level.String()+" "+v.Status.String()]++; v.OK() != anomalyExplains(h, level) {
				t.Fatalf("%v: %v, but brute force disagrees\n%s%s", level, v.Status, v.Story, anomalyNotation(h))
			}
			if plain && strings.Contains(v.Story, "suppose") {
				hits[level.String()+" refuted by search"]++
				confirmMinimal(t, h, v)
			}
		}
	}
	if t.Log(hits); len(hits) != 3*len(levels) {
		t.Error("some kind of verdict never occurred")
	}
}

// confirmMinimal fails unless the transactions of the witness violate the level, and each of them is needed.
func confirmMinimal(t *testing.T, h History, v Verdict) {
	t.Helper()
	var numbers []int
	for _, i := range v.Witness {
		numbers = append(numbers, h.Operations[i].Transaction)
	}
	if numbers = slices.Compact(numbers); anomalyExplains(keepTransactions(h, numbers), v.Level) {
		t.Fatalf("%v holds for the witness\n%s%s", v.Level, v.Story, anomalyNotation(h))
	}
	for i, number := range numbers {
		if !anomalyExplains(keepTransactions(h, slices.Concat(numbers[:i], numbers[i+1:])), v.Level) {
			t.Fatalf("%v: the witness does not need #%d\n%s%s", v.Level, number, v.Story, anomalyNotation(h))
		}
	}
}

// simulateRegisters returns an untimed history of a store with the given level. Transactions have four operations, and
// are logged some time after their commits.
func simulateRegisters(level Level, transactions, sessions, keys int) History {
	rng := rand.New(rand.NewPCG(5, 49))
	h := History{Operations: make([]Operation, 0, 4*transactions)}
	names, commits := make([]string, keys), make([][]int, keys)
	for key := range names {
		names[key] = strconv.Itoa(key)
	}
	unlogged, began := make([][]Operation, sessions), make([]int, sessions)
	for now := 1; now <= transactions; now++ {
		session := rng.IntN(sessions)
		h.Operations, unlogged[session] = append(h.Operations, unlogged[session]...), unlogged[session][:0]
		if level == Serializable {
			began[session] = now
		}
		for i := range 4 {
			key := rng.IntN(keys/4)*4 + i
			op := Operation{Session: session, Transaction: now, Outcome: Acknowledged, Kind: Read, Key: names[key]}
			if visible, _ := slices.BinarySearch(commits[key], began[session]+1); visible == len(commits[key]) && rng.IntN(2) == 0 {
				op.Kind, op.Version, commits[key] = Write, strconv.Itoa(now), append(commits[key], now)
			} else if visible > 0 {
				op.Version = strconv.Itoa(commits[key][visible-1])
			}
			unlogged[session] = append(unlogged[session], op)
		}
		began[session] = now
	}
	h.Operations = append(h.Operations, slices.Concat(unlogged...)...)
	return h
}

func TestSimulatedRegisterStores(t *testing.T) {
	for _, store := range []Level{Serializable, SnapshotIsolation} {
		h := simulateRegisters(store, 1500, 10, 24)
		for range 2 {
			Check(t, h, store)
			report, err := Judge(h, Options{Levels: []Level{StrongSessionSerializable}})
			if err != nil || report.Status() == Undecided || (report.Status() == Holds) != (store == Serializable) {
				t.Errorf("a store with the level %v: %v, %v", store, report.Status(), err)
			}
			report, _ = Judge(h, Options{Levels: []Level{store}, Limits: Limits{Steps: 1000}})
			if v := report.Verdict(store); v.Status != Undecided || !strings.Contains(v.Reason, "Limits.Steps") {
				t.Errorf("%v within 1000 steps: %v, %q", store, v.Status, v.Reason)
			}
			slices.SortStableFunc(h.Operations, func(a, b Operation) int { return cmp.Compare(a.Session, b.Session) })
		}
	}
}

func BenchmarkMillionTransactions(b *testing.B) {
	for _, level := range []Level{Serializable, SnapshotIsolation} {
		b.Run(level.String(), func(b *testing.B) {
			h := simulateRegisters(level, 1_000_000, 20, 10_000)
			for b.Loop() {
				report, err := Judge(h, Options{Levels: []Level{level}, Limits: Limits{Bytes: 4 << 30}})
				if err != nil || report.Status() != Holds {
					b.Fatal(report.Verdicts, err)
				}
			}
		})
	}
}
