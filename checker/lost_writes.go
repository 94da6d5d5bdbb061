package checker

import (
	"cmp"
	"fmt"
	"slices"
)

// Final is the version that a key has on all replicas of its shard at the end of a run. An absent key is omitted, or
// has the version of its tombstone.
type Final struct {
	Key, Version string
	Stamp        Stamp // zero = unknown

	_ struct{}
}

// LossCause is the reason why the final state of a key contradicts the writes in the history. The zero value is
// invalid.
type LossCause uint8

// The reasons why the final state of a key can contradict the writes in the history.
const (
	HoldsNothing   LossCause = iota + 1 // a write happened, but the key is absent
	UnknownVersion                      // no write that may have happened created the final version
	CausallyOlder                       // a write that causally follows the final version was lost
	LowerStamp                          // a write with a greater stamp was lost
)

// String returns a description of the cause.
func (c LossCause) String() string {
	switch c {
	case HoldsNothing:
		return "the key is absent"
	case UnknownVersion:
		return "the final version was never written"
	case CausallyOlder:
		return "the final version is causally older"
	case LowerStamp:
		return "the final version has a lower stamp"
	}
	return "unknown cause"
}

// Loss is a key whose final state contradicts its writes.
type Loss struct {
	Key   string
	Cause LossCause
	Final Final // the final version; zero if the key is absent

	// Kept is the write that created the key's final version, and Lost is a write that should have replaced it. If Lost
	// was indeterminate, Observer is a read that proves that it happened. Each is an index into History.Operations, or
	// None.
	Kept, Lost, Observer int

	_ struct{}
}

// LostWritesResult is the result of CheckNothingLost. The zero value is undecided.
type LostWritesResult struct {
	Status Status
	Reason string // why it is Undecided
	Losses []Loss // by key, in the order in which the history first names them; then keys it never names

	_ struct{}
}

// OK reports whether nothing was lost. It is false for an undecided result.
func (l LostWritesResult) OK() bool { return l.Status == Holds }

// CheckNothingLost checks that the final state, sorted by key, reflects every write that happened: the acknowledged
// writes, and the indeterminate ones that an acknowledged read returned. The final version of each key must come from
// a write of the history that may have happened. It must not causally precede a write of the key that happened, and
// no such write may have a greater stamp, where stamps are known. A key may be absent only if no write of it
// happened, or if a delete satisfies these conditions.
//
// The history is treated as Exact. If its causal order has a cycle, or a read returns a version that was never written,
// the result is undecided, and CheckCausal explains why. The error wraps ErrMalformed.
func CheckNothingLost(history History, final []Final) (LostWritesResult, error) {
	for i := 1; i < len(final); i++ {
		if final[i-1].Key >= final[i].Key {
			return LostWritesResult{Reason: "the final state is malformed"}, fmt.Errorf(
				"%w: final state: key %q follows %q; sort it by key and list each key once",
				ErrMalformed, final[i].Key, final[i-1].Key)
		}
	}
	history.Exact = true
	c, err := newHistoryCheck(history, Limits{})
	switch {
	case err != nil:
		return LostWritesResult{Reason: "the history is malformed"}, err
	case c.graph == nil:
		return LostWritesResult{Reason: c.refusal.Reason}, nil
	case c.graph.invalidRead != nil:
		return LostWritesResult{
			Reason: "a read returned a version that was never written; see the verdict on causal consistency",
		}, nil
	case len(c.graph.cycles) > 0:
		return LostWritesResult{Reason: "the causal order has a cycle; see the verdict on causal consistency"}, nil
	}
	c.graph.budget = newBudget(c.index, c.limits)
	v := newLostWriteCheck(c.graph)
	if !v.findOverwrittenFinalWrites(final) {
		return LostWritesResult{Reason: c.limits.outOfMemoryVerdict().Reason}, nil
	}
	result := LostWritesResult{Status: Holds, Losses: v.collectLosses(final)}
	if len(result.Losses) > 0 {
		result.Status = Violated
	}
	return result, nil
}

// lostWriteCheck holds the per-key state of CheckNothingLost.
type lostWriteCheck struct {
	*causalGraph
	stamp                []Stamp   // by write: its stamp, even if only a read reported it
	replacedBy           []int32   // by candidate final write: a causally later write, or None
	decisive             [][]int32 // by key: the last write of each session chain
	greatest             []int32   // by key: the write that happened with the greatest stamp, or None
	deletes              [][]int32 // by key: deletes that may have happened and whose version is known
	hasUnversioned       []bool    // by key: an indeterminate write has no version
	hasUnversionedDelete []bool    // by key: an indeterminate delete has no version
}

func newLostWriteCheck(g *causalGraph) *lostWriteCheck {
	n, keys := len(g.key), len(g.keys)
	v := &lostWriteCheck{
		causalGraph: g, stamp: make([]Stamp, n), replacedBy: filledWithNone(n),
		decisive: make([][]int32, keys), greatest: filledWithNone(keys), deletes: make([][]int32, keys),
		hasUnversioned: make([]bool, keys), hasUnversionedDelete: make([]bool, keys),
	}
	for i := range n {
		v.stamp[i] = g.history.Operations[i].Stamp
	}
	for _, l := range g.links {
		if read := &g.history.Operations[l.operation]; read.Kind == Read && l.kind == linkReadsFrom && l.origin != None {
			v.stamp[l.origin] = cmp.Or(v.stamp[l.origin], read.Stamp)
		}
	}
	v.indexWritesByKey()
	return v
}

// indexWritesByKey fills in the per-key tables from the writes.
func (v *lostWriteCheck) indexWritesByKey() {
	for i := range int32(len(v.key)) {
		op, key := &v.history.Operations[i], v.key[i]
		if v.hasFlag(i, flagOverwritten) && v.nodeOf(i) != None {
			v.replacedBy[i] = v.lastWriteOfKey(v.nodeOf(i), key)
		}
		if !v.isLastWrite(i) {
			continue
		}
		if op.Version == "" {
			v.hasUnversioned[key] = true
			v.hasUnversionedDelete[key] = v.hasUnversionedDelete[key] || op.Kind == Delete
			continue
		}
		if op.Kind == Delete {
			v.deletes[key] = append(v.deletes[key], i)
		}
		g := v.greatest[key]
		if v.nodeOf(i) != None && !v.stamp[i].IsZero() && (g == None || v.stamp[g].Compare(v.stamp[i]) < 0) {
			v.greatest[key] = i
		}
	}
	last := filledWithNone(len(v.chainSession)) // by chain: its last write of the latest key that it writes
	for key := range int32(len(v.keys)) {
		for _, n := range slices.Backward(v.writersOf(key)) {
			if w, later := v.lastWriteOfKey(n, key), last[v.chain[n]]; later != None && v.key[later] == key {
				v.replacedBy[w] = later
			} else {
				last[v.chain[n]], v.decisive[key] = w, append(v.decisive[key], w)
			}
		}
	}
}

// findOverwrittenFinalWrites finds the writes that may have produced the final state but causally precede another write
// of their key. It returns false if it runs out of memory.
func (v *lostWriteCheck) findOverwrittenFinalWrites(final []Final) bool {
	candidates := slices.Clone(v.deletes)
	for _, f := range final {
		if key, known := v.keys[f.Key]; known && f.Version != "" {
			candidates[key] = []int32{v.versions.firstWriteOf(v.historyIndex, key, f.Version)}
		}
	}
	unknown := make([][]int32, len(candidates)) // by key: the nodes of candidates with no known successor, ascending
	for key, all := range candidates {
		for _, kept := range all {
			if kept != None && v.nodeOf(kept) != None && v.replacedBy[kept] == None {
				unknown[key] = append(unknown[key], v.nodeOf(kept))
			}
		}
		slices.Sort(unknown[key])
	}
	return v.findCausalSuccessors(unknown)
}

// findCausalSuccessors looks for a causally later write of the same key for each of the given writer nodes, which are
// listed by key. It records the first one in replacedBy, and returns false if it runs out of memory.
func (v *lostWriteCheck) findCausalSuccessors(unknown [][]int32) bool {
	needs := func(n, i int32) bool {
		return v.isLastWrite(i) && v.replacedBy[i] == None && len(unknown[v.key[i]]) > 0 && unknown[v.key[i]][0] < n
	}
	s := newVectorClockPass(v.causalGraph, 1, func(n int32) int32 {
		earliest := int32(afterAllNodes)
		for i := range v.operationsOf(v.transactionAt[n]) {
			if needs(n, i) {
				earliest = min(earliest, unknown[v.key[i]][0])
			}
		}
		return earliest
	})
	return s.run(func(n int32, past vectorClock) {
		for i := range v.operationsOf(v.transactionAt[n]) {
			if key := v.key[i]; needs(n, i) {
				unknown[key] = slices.DeleteFunc(unknown[key], func(t int32) bool {
					known := t < n && s.isInCausalPast(past, t)
					if known {
						v.replacedBy[v.lastWriteOfKey(t, key)] = i
					}
					return known
				})
			}
		}
	})
}

func (v *lostWriteCheck) collectLosses(final []Final) []Loss {
	var found []Loss
	left := make([]int, len(v.keys)) // by key: its index in final, plus one
	var foreign []Loss
	for i, f := range final {
		if f.Version == "" {
			continue
		}
		if key, known := v.keys[f.Key]; known {
			left[key] = i + 1
		} else {
			foreign = append(foreign, Loss{Key: f.Key, Cause: UnknownVersion, Final: f, Kept: None, Lost: None, Observer: None})
		}
	}
	name := make([]string, len(v.keys))
	for i := range v.history.Operations {
		if op := &v.history.Operations[i]; op.Outcome < Failed {
			name[v.key[i]] = op.Key
		}
	}
	for key := range len(v.keys) {
		loss, lost := v.checkAbsentKey(key)
		if left[key] > 0 {
			loss, lost = v.checkPresentKey(key, final[left[key]-1])
		}
		if lost {
			loss.Key, loss.Observer = name[key], None
			if loss.Lost != None && !v.hasFlag(int32(loss.Lost), flagAcknowledged) {
				loss.Observer = int(v.seenBy[v.transaction[loss.Lost]])
			}
			found = append(found, loss)
		}
	}
	return append(found, foreign...)
}

// checkAbsentKey checks a key that is absent from the final state.
func (v *lostWriteCheck) checkAbsentKey(key int) (Loss, bool) {
	if len(v.decisive[key]) == 0 || v.hasUnversionedDelete[key] {
		return Loss{}, false
	}
	for _, d := range v.deletes[key] {
		if _, beaten := v.findWinningWrite(key, d, v.stamp[d]); !beaten {
			return Loss{}, false
		}
	}
	lost := v.greatest[key]
	if lost == None {
		lost = v.decisive[key][0]
	}
	return Loss{Cause: HoldsNothing, Kept: None, Lost: int(lost)}, true
}

// checkPresentKey checks a key that has a final version.
func (v *lostWriteCheck) checkPresentKey(key int, final Final) (Loss, bool) {
	kept := v.versions.firstWriteOf(v.historyIndex, int32(key), final.Version)
	stamp := final.Stamp
	if kept == None {
		if !v.hasUnversioned[key] {
			return Loss{Cause: UnknownVersion, Final: final, Kept: None, Lost: None}, true
		}
	} else if stamp.IsZero() {
		stamp = v.stamp[kept]
	}
	loss, beaten := v.findWinningWrite(key, kept, stamp)
	loss.Final = final
	return loss, beaten
}

// findWinningWrite looks for a write that took effect and that should be the final version of key instead of the write
// kept, and reports whether there is one. kept may be None if only its stamp is known.
func (v *lostWriteCheck) findWinningWrite(key int, kept int32, stamp Stamp) (Loss, bool) {
	if kept != None && v.replacedBy[kept] != None {
		return Loss{Cause: CausallyOlder, Kept: int(kept), Lost: int(v.replacedBy[kept])}, true
	}
	if g := v.greatest[key]; g != None && g != kept && !stamp.IsZero() && stamp.Compare(v.stamp[g]) < 0 {
		return Loss{Cause: LowerStamp, Kept: int(kept), Lost: int(g)}, true
	}
	return Loss{}, false
}
