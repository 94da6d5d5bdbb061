package linear

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// knownAt is a history as it was known at a moment.
func knownAt(h checker.History, moment int64) checker.History {
	h.Operations = slices.Clone(h.Operations)
	for i := range h.Operations {
		switch op := &h.Operations[i]; {
		case op.Invoked > moment, op.Returned > moment && op.Outcome == checker.Unmet:
			op.Outcome = checker.Failed
		case op.Returned > moment && op.Outcome == checker.Acknowledged:
			op.Outcome = checker.Indeterminate
			versionUnknownDeletion(op)
		}
	}
	return h
}

// versionUnknownDeletion keeps a deletion of unknown outcome from being a suspect for the reads of unwritten versions.
func versionUnknownDeletion(op *checker.Operation) {
	if op.Kind == checker.Delete && op.Outcome == checker.Indeterminate {
		op.Version = cmp.Or(op.Version, "deleted")
	}
}

// suffices reports whether operations have no order, whichever of the other writes took effect.
func suffices(h checker.History, witness []int) bool {
	var others [][]int
	for _, node := range h.Transactions() {
		if !slices.ContainsFunc(node, func(i int) bool { return slices.Contains(witness, i) }) {
			others = append(others, node)
		}
	}
	for choice := range 1 << len(others) {
		weaker := h
		weaker.Operations = slices.Clone(h.Operations)
		for bit, node := range others {
			for _, i := range node {
				op := &weaker.Operations[i]
				op.Session, op.Token, op.After = 100+i, "", ""
				if op.Kind == checker.Swap && op.Outcome != checker.Unmet {
					op.Kind = checker.Write
				}
				if len(node) > 1 {
					op.Session = 100 + node[0]
				}
				if choice>>bit&1 == 0 || !op.Kind.Writes() || op.Outcome == checker.Unmet {
					op.Outcome = checker.Failed
				}
			}
		}
		weaker.Operations = slices.DeleteFunc(weaker.Operations, func(op checker.Operation) bool {
			return op.Outcome == checker.Failed
		})
		if hasOrder(weaker) {
			return false
		}
	}
	return true
}

// plainHistory returns a small history in which the meaning of a version does not depend on the other operations.
func plainHistory(seed int) (checker.History, bool) {
	h := smallHistory(rand.New(rand.NewPCG(uint64(seed), 2)))
	for i := range h.Operations {
		versionUnknownDeletion(&h.Operations[i])
	}
	return h, len(h.Transactions()) <= 8 &&
		!slices.ContainsFunc(h.Operations, func(op checker.Operation) bool { return op.Value != "" })
}

func oneKey(h checker.History) bool {
	return !slices.ContainsFunc(h.Operations, func(op checker.Operation) bool { return op.Key != h.Operations[0].Key })
}

func TestWitnesses(t *testing.T) {
	tier.Slow(t)
	for seed := range histories(8000) {
		h, ok := plainHistory(seed)
		v := checkHistory(h, checker.Limits{}, 1+seed%4)
		if !ok || v.Status != checker.Violated {
			continue
		}
		fail := func(why string) { t.Fatalf("seed %d: %s\n%s\n%v\n%s", seed, why, show(h), v.Witness, v.Story) }
		culprit := h.Operations[v.Read]
		switch {
		case v.Rule != checker.NotLinearizable || !slices.IsSorted(v.Witness) || !slices.Contains(v.Witness, v.Read):
			fail("the verdict is malformed")
		case !suffices(h, v.Witness):
			fail("the witness has an order")
		case hasOrder(knownAt(h, culprit.Returned)):
			fail("an order explains the culprit")
		case oneKey(h) && !hasOrder(knownAt(h, culprit.Returned-1)):
			fail("an earlier answer has no order")
		}
		// A part knows nothing of a session's order over a request for another key that took no time.
		instant := func(op checker.Operation) bool { return op.Invoked == op.Returned && op.Key != culprit.Key }
		if len(h.Transactions()) < len(h.Operations) || slices.ContainsFunc(h.Operations, instant) {
			continue
		}
		for at, i := range v.Witness {
			source := slices.ContainsFunc(v.Witness, func(j int) bool {
				op, version := h.Operations[j], h.Operations[i].Version
				return h.Operations[i].Kind.Writes() && (op.Kind == checker.Read && op.Version == version ||
					op.Expected == version || slices.Contains(slices.Collect(op.List.All()), version))
			})
			if i != v.Read && !source &&
				suffices(knownAt(h, culprit.Returned), slices.Delete(slices.Clone(v.Witness), at, at+1)) {
				fail("the witness could be smaller")
			}
		}
	}
}

// TestPossibleValues puts each version in the place of the one that the culprit read.
func TestPossibleValues(t *testing.T) {
	tried := 0
	for seed := range histories(20_000) {
		h, ok := plainHistory(seed)
		if !ok || !oneKey(h) || h.Exact || len(h.Transactions()) < len(h.Operations) ||
			slices.ContainsFunc(h.Operations, func(op checker.Operation) bool {
				return op.Kind == checker.Append || op.Kind == checker.Delete && op.Version != "" && op.Version != "deleted"
			}) {
			continue
		}
		v := Judge(h, checker.Limits{})
		if v.Status != checker.Violated || h.Operations[v.Read].Kind != checker.Read {
			continue
		}
		known := knownAt(h, h.Operations[v.Read].Returned)
		if slices.ContainsFunc(slices.Delete(slices.Clone(h.Operations), v.Read, v.Read+1),
			func(op checker.Operation) bool { return op.Returned == h.Operations[v.Read].Returned }) {
			continue
		}
		tried++
		_, held, _ := strings.Cut(v.Story, "could only have held ")
		for _, op := range append(h.Operations, checker.Operation{}) {
			if op.Version == "deleted" {
				op.Version = ""
			}
			known.Operations[v.Read].Version = op.Version
			name := cmp.Or(strings.TrimPrefix(quoteTruncated(op.Version), `""`), "nothing")
			if strings.Contains(held, name) != hasOrder(known) {
				t.Fatalf("seed %d: the story is wrong about %s\n%s\n%s", seed, name, show(h), v.Story)
			}
		}
	}
	if tried < 100 {
		t.Errorf("only %d stories were tried", tried)
	}
}
