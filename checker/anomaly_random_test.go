package checker

import (
	"cmp"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// anomalyRandom returns a few transactions on lists. Each key has an order of appends and each read
// a prefix of it, both near those of a serial run. Some histories are damaged afterwards.
func anomalyRandom(rng *rand.Rand) History {
	var h History
	n, keys, skew := 2+rng.IntN(5), 1+rng.IntN(4), rng.IntN(4)
	moment := rng.Perm(n)
	for t := range n {
		base := Operation{Session: rng.IntN(2 * n), Transaction: t + 1, Outcome: Acknowledged}
		base.Invoked = 1 + rng.Int64N(6)
		base.Returned = base.Invoked + rng.Int64N(12)
		if rng.IntN(8) == 0 {
			base.Outcome = []Outcome{Indeterminate, Indeterminate, Failed}[rng.IntN(3)]
		}
		for range 1 + rng.IntN(3) {
			op := base
			op.Key, op.Kind = string(rune('w'+rng.IntN(keys))), ReadList
			if rng.IntN(2) == 0 {
				op.Kind, op.Version = Append, strconv.Itoa(len(h.Operations))
			}
			op.Token, op.After = map[int]string{0: "t"}[rng.IntN(10)], map[int]string{0: "t"}[rng.IntN(10)]
			h.Operations = append(h.Operations, op)
		}
	}
	for key := range keys {
		anomalyFillReads(rng, h, string(rune('w'+key)), moment, skew)
	}
	if op := &h.Operations[rng.IntN(len(h.Operations))]; op.Kind == ReadList && rng.IntN(3) == 0 {
		list := slices.Collect(op.List.All())
		at := rng.IntN(len(list) + 1)
		if rng.IntN(2) == 0 {
			list = slices.Insert(list, at, strconv.Itoa(rng.IntN(len(h.Operations))))
		} else {
			list = slices.Delete(list, at, min(at+1, len(list)))
		}
		op.List = NewList(list...)
	}
	return h
}

// anomalyFillReads fills in the reads of one key.
func anomalyFillReads(rng *rand.Rand, h History, key string, moment []int, skew int) {
	var ops []*Operation
	at := make(map[int]int) // by transaction: when it accesses this key
	for i := range h.Operations {
		if op := &h.Operations[i]; op.Key == key {
			ops, at[op.Transaction] = append(ops, op), moment[op.Transaction-1]+rng.IntN(1+2*skew)
		}
	}
	slices.SortStableFunc(ops, func(a, b *Operation) int { return cmp.Compare(at[a.Transaction], at[b.Transaction]) })
	var list []string
	states, seen, wrote := []List{{}}, List{}, false
	for i, op := range ops {
		if i == 0 || op.Transaction != ops[i-1].Transaction {
			states, wrote = append(states, NewList(list...)), false
			seen = states[max(0, len(states)-1-rng.IntN(1+skew))]
		}
		switch {
		case op.Kind == ReadList && wrote:
			op.List = NewList(list...)
		case op.Kind == ReadList:
			op.List = seen
		case op.Outcome == Acknowledged || rng.IntN(2) == 0:
			list, wrote = append(list, op.Version), true
		}
	}
}

// anomalyRuns returns how many random histories a test tries. ANOMALY_HISTORIES can raise it.
func anomalyRuns(usual int) int {
	asked, _ := strconv.Atoi(os.Getenv("ANOMALY_HISTORIES"))
	return max(asked, usual)
}

func TestAnomaliesAgainstAllExecutions(t *testing.T) {
	tier.Slow(t)
	rng := rand.New(rand.NewPCG(1, 49))
	hits := make(map[string]int)
	for range anomalyRuns(8_000) {
		h := anomalyRandom(rng)
		a := findAnomalies(h, Limits{})
		if !reflect.DeepEqual(a.found, findAnomalies(h, Limits{}).found) {
			t.Fatalf("two runs differ\n%s", anomalyNotation(h))
		}
		anomalyConfirm(t, h, a)
		for _, level := range anomalyLevels() {
			hits[level.String()+" "+a.verdictFor(level).Status.String()]++
			if a.verdictFor(level).Status == Undecided {
				t.Fatalf("%v is undecided\n%s", level, anomalyNotation(h))
			}
		}
		for _, found := range a.found {
			if hits[found.Name]++; strings.Contains(found.Story, "suppose") {
				hits["either order"]++
			}
		}
	}
	wanted := []string{
		"garbage-read", "G1a", "G1b", "dirty-update", "duplicate-elements", "future-read", "internal",
		"incompatible-order", "lost-update", "either order",
		"snapshot isolation holds", "serializable holds", "strict serializable holds",
	}
	for _, shape := range []string{"G0", "G1c", "G-single-item", "G-nonadjacent-item", "G2-item"} {
		wanted = append(wanted, shape, shape+"-process", shape+"-realtime")
	}
	for _, name := range wanted {
		if hits[name] == 0 {
			t.Errorf("no history had %s", name)
		}
	}
	t.Log(hits)
}

// TestAnomaliesOfAmbiguousHistories repeats elements and turns lists into registers.
func TestAnomaliesOfAmbiguousHistories(t *testing.T) {
	tier.Slow(t)
	rng := rand.New(rand.NewPCG(2, 49))
	violated := 0
	for range anomalyRuns(4_000) {
		h := anomalyRandom(rng)
		blurred := anomalyBlur(rng, h)
		versionUnknownDeletions(h)
		a := findAnomalies(h, Limits{})
		anomalyConfirm(t, h, a)
		if v := a.verdictFor(SnapshotIsolation); v.Status == Undecided && !strings.Contains(v.Reason, "appended more than once") {
			t.Fatalf("undecided: %s\n%s", v.Reason, anomalyNotation(h))
		}
		if blurred && a.verdictFor(Serializable).Status == Violated {
			violated++
		}
	}
	if violated < 500 {
		t.Errorf("only %d histories were violated", violated)
	}
}

// versionUnknownDeletions gives the deletions of unknown outcome a version that no read returns. A read of an unwritten
// version is then a violation, not undecided.
func versionUnknownDeletions(h History) {
	for i := range h.Operations {
		if op := &h.Operations[i]; op.Kind == Delete && op.Outcome == Indeterminate {
			op.Version = "deleted"
		}
	}
}

// anomalyBlur reports whether an acknowledged operation is on a register afterwards.
func anomalyBlur(rng *rand.Rand, h History) (registers bool) {
	kinds, names := rng.IntN(16), 3+rng.IntN(30)
	rename := func(text string) string {
		n, _ := strconv.Atoi(text)
		return strconv.Itoa(n % names)
	}
	found := make(map[string]string) // by key: the last version read
	for i := range h.Operations {
		op := &h.Operations[i]
		var list []string
		for element := range op.List.All() {
			list = append(list, rename(element))
		}
		if op.List = NewList(list...); op.Kind == Append {
			op.Version = rename(op.Version)
		}
		if kinds>>(op.Key[0]-'w')&1 == 0 {
			continue
		}
		registers = registers || op.Outcome == Acknowledged
		switch choice := rng.IntN(10); {
		case op.Kind == ReadList:
			op.Kind, op.List, op.Version = Read, List{}, strings.Join(list[max(0, len(list)-1):], "")
			found[op.Key] = op.Version
		case choice == 0:
			op.Kind, op.Version = Delete, ""
		case choice == 1:
			op.Kind, op.Expected = Swap, found[op.Key]
		default:
			op.Kind = Write
		}
	}
	return registers
}

// TestStrictSerializabilityImpliesTheWeakLevels compares two independent algorithms. Judge relies on their agreement
// when it skips a level.
func TestStrictSerializabilityImpliesTheWeakLevels(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 49))
	for range anomalyRuns(2_000) {
		h := anomalyRandom(rng)
		if !findAnomalies(h, Limits{}).verdictFor(StrictSerializable).OK() {
			continue
		}
		for _, level := range slices.DeleteFunc(Levels(), func(l Level) bool { return !StrictSerializable.Implies(l) }) {
			if report, err := Judge(h, Options{Levels: []Level{level}}); err != nil || report.Status() != Holds {
				t.Fatalf("%v is %v (%v)\n%s", level, report.Status(), err, anomalyNotation(h))
			}
		}
	}
}
