package checker

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

// These are the names of the anomalies that are not dependency cycles. They follow the Elle checker (Kingsbury and
// Alvaro, VLDB 2020), except for "garbage-read", a read of a value that was never written, which Elle does not name.
const (
	anomalyGarbage      = "garbage-read"
	anomalyAborted      = "G1a"
	anomalyDirty        = "dirty-update"
	anomalyDuplicate    = "duplicate-elements"
	anomalyFuture       = "future-read"
	anomalyIntermediate = "G1b"
	anomalyInternal     = "internal"
	anomalyIncompatible = "incompatible-order"
	anomalyLost         = "lost-update"
)

const (
	// These constants give the memory use of an anomalyFinder. It was measured in an unfavorable case, in which most
	// transactions lie on dependency cycles.
	anomalyBytesPerOperation   = 200
	anomalyBytesPerTransaction = 700
	anomalyBytesPerElement     = 300 // per element that was read but never appended
)

// anomalyFinder finds the anomalies of a history, and decides the levels that are defined by them. Transactions are
// numbered as in the index.
type anomalyFinder struct {
	*historyIndex
	limits   Limits
	ops      []Operation
	seenBy   map[int32]int  // by indeterminate transaction: a read that saw one of its writes
	optional map[int32]bool // the transactions with a write that an ambiguous read may have seen

	longestRead map[string]int // by key: the read of its longest list
	position    []int32        // by append: its 1-based position in that list, or 0
	registers   bool           // some key is not a list
	timed       bool           // some acknowledged transaction has times

	graph     *adya.Graph
	unordered []unorderedWrites
	nonCycles map[string]Anomaly // anomalies other than cycles, by name
	found     []Anomaly          // the clearest first

	searches   map[adya.Model]orderSearch
	freeBytes  int64 // the memory that a search may use
	spentSteps int64

	// These fields explain why a level is undecided even if no anomaly violates it, or are empty. undecidedReason
	// applies to all isolation levels, and realTimeReason to strict serializability.
	undecidedReason, realTimeReason string
}

// newAnomalyFinder finds the anomalies that a history has in any order of its writes.
func newAnomalyFinder(index *historyIndex, limits Limits) *anomalyFinder {
	x := &anomalyFinder{historyIndex: index, limits: limits, ops: index.history.Operations}
	// The dependency graph has up to 12 edges per operation, and their indices must fit in an int32.
	n, most := len(x.ops), min(limits.operationLimit(), 1<<26)
	if n > most {
		x.undecidedReason = "the history has " + formatCount(n, "operation") + ", and the limit is " +
			formatInt(int64(most)) + "; check a shorter one"
		return x
	}
	need := int64(n)*anomalyBytesPerOperation + int64(len(x.head))*anomalyBytesPerTransaction
	if x.lists { // the links of the list elements stay in memory
		need += linkBytes * int64(x.allocatedDependencyCount())
	}
	if !x.fitsInMemory(need) {
		return x
	}
	x.graph, x.position = adya.New(len(x.head), x.transaction), make([]int32, n)
	isList := make([]bool, len(x.keys))
	for key, ops := range x.listOperationsByKey() {
		if !x.fitsInMemory(need + x.maxElementsWithoutAppend(ops)*anomalyBytesPerElement) {
			x.graph = nil
			return x
		}
		isList[key] = x.examineList(ops)
	}
	x.freeBytes = limits.byteLimit() - need
	x.findRegisterAnomalies(isList)
	x.addUnorderedWriteEdges()
	x.addSessionEdges()
	x.addTokenEdges()
	x.addRealTimeEdges()
	x.addNonCycleAnomalies()
	x.addCycleAnomalies()
	return x
}

// fitsInMemory reports whether need is within the limit. If not, all levels are undecided.
func (x *anomalyFinder) fitsInMemory(need int64) bool {
	if need > x.limits.byteLimit() {
		x.undecidedReason = "the search for anomalies may need " + formatInt(need>>20+1) +
			" MiB, which exceeds the memory limit; raise the limit or check a shorter history"
	}
	return need <= x.limits.byteLimit()
}

// unorderedWrites is a set of writes to one key that follow a known version, in an order that no read reveals.
type unorderedWrites struct {
	last   int   // the append that they follow, or None
	reads  []int // the reads of that version
	writes []int // grouped by transaction
}

// listOperationsByKey returns the operations of each key, grouped by transaction, or nil if the history has no lists.
// It omits unacknowledged reads.
func (x *anomalyFinder) listOperationsByKey() [][]int {
	if !x.lists {
		return nil
	}
	keys := make([][]int, len(x.keys))
	for t := range int32(len(x.head)) {
		for i := range x.operationsOf(t) {
			op := &x.ops[i]
			if key, known := x.keys[op.Key]; known && (op.Kind.Writes() || op.Outcome == Acknowledged) {
				keys[key] = append(keys[key], int(i))
			}
		}
	}
	return keys
}

// maxElementsWithoutAppend returns an upper bound on the number of elements that the list reads among ops returned
// although no operation appended them. These need memory in addition to the appended elements.
func (x *anomalyFinder) maxElementsWithoutAppend(ops []int) (stray int64) {
	var longest List
	for _, i := range ops {
		if list := x.ops[i].List; len(list.encoded) > len(longest.encoded) {
			longest = list
		}
	}
	if longest == (List{}) {
		return 0
	}
	appended := make(map[string]bool)
	for _, i := range ops {
		if x.ops[i].Kind == Append {
			appended[x.ops[i].Version] = true
		}
	}
	count := func(list List) {
		length := 0
		for element := range list.All() {
			if length++; length > len(appended) || !appended[element] {
				stray++
			}
		}
	}
	count(longest)
	for _, i := range ops {
		if list := x.ops[i].List; !longest.HasPrefix(list) {
			count(list)
		}
	}
	return stray
}

// examineList reports whether the operations of a key use it as a list, and if so derives their anomalies and
// dependency edges.
func (x *anomalyFinder) examineList(ops []int) bool {
	listed := func(i int) bool { return x.ops[i].Kind == Append || x.ops[i].Kind == ReadList }
	list := slices.ContainsFunc(ops, func(i int) bool { return listed(i) && !x.hasFailed(i) })
	register := slices.ContainsFunc(ops, func(i int) bool { return !listed(i) && !x.hasFailed(i) })
	switch {
	case list && register:
		x.markUndecidable(ops[0], "is used as a list and as a register")
	case list:
		x.findListAnomalies(slices.DeleteFunc(ops, func(i int) bool { return !listed(i) }))
	}
	return list
}

// markUndecidable records that no isolation level can be proved to hold, because of the key of operation i. The
// argument why completes the sentence "the key x ...".
func (x *anomalyFinder) markUndecidable(i int, why string) {
	if x.undecidedReason == "" {
		x.undecidedReason = "no violation was found, but the key " + quoteIfNeeded(x.ops[i].Key) + " " + why +
			"; a proof needs registers, or lists with unique elements"
	}
}

// countAnomaly counts an anomaly that is not a cycle. It calls explain only for the first anomaly with the given name.
func (x *anomalyFinder) countAnomaly(name string, explain func(*anomalyExplainer)) {
	found, known := x.nonCycles[name]
	if !known {
		explainer := x.newExplainer()
		explain(explainer)
		found = explainer.buildAnomaly(name)
	}
	found.Count++
	x.nonCycles = setInMap(x.nonCycles, name, found)
}

func (x *anomalyFinder) hasFailed(i int) bool {
	return x.ops[i].Outcome != Acknowledged && x.ops[i].Outcome != Indeterminate
}

// tookEffect reports whether a transaction definitely took effect, given the reads that were examined so far.
func (x *anomalyFinder) tookEffect(t int32) bool {
	_, seen := x.seenBy[t]
	return seen || x.isAcknowledged(t)
}

// mayBeVisible reports whether the transaction of operation i needs a place in the order. No known dependency starts
// at an optional transaction, so it can always come last, which is the same as not taking effect.
func (x *anomalyFinder) mayBeVisible(i int) bool {
	return x.tookEffect(x.transaction[i]) || x.optional[x.transaction[i]]
}

// markWriteObserved records that the operation with index read returned the data of the operation with index write.
func (x *anomalyFinder) markWriteObserved(write, read int) {
	if t := x.transaction[write]; !x.tookEffect(t) {
		x.seenBy = setInMap(x.seenBy, t, read)
	}
}

func (x *anomalyFinder) sameTransaction(i, j int) bool { return x.transaction[i] == x.transaction[j] }

// eachTransaction splits the operations of a key by transaction and calls visit for each group.
func (x *anomalyFinder) eachTransaction(ops []int, visit func(group []int)) {
	begin := 0
	for i := range ops {
		if i+1 == len(ops) || !x.sameTransaction(ops[i], ops[i+1]) {
			visit(ops[begin : i+1])
			begin = i + 1
		}
	}
}

// addUnorderedWriteEdges adds the dependency edges into the writes whose order no read reveals. It must run after all
// keys are examined, because only then is it known which of these writes took effect.
func (x *anomalyFinder) addUnorderedWriteEdges() {
	for _, tail := range x.unordered {
		writes := slices.DeleteFunc(tail.writes, func(i int) bool { return !x.mayBeVisible(i) })
		writes = slices.CompactFunc(writes, x.sameTransaction)
		if tail.last != None {
			for _, write := range writes {
				x.graph.Add(adya.WW, tail.last, write)
			}
		}
		x.graph.AddAntiDependencies(tail.reads, writes)
		for _, write := range writes {
			if x.hasFlag(int32(write), flagList) {
				x.graph.AddWrite(x.key[write], int32(write))
			}
		}
	}
}

// addNonCycleAnomalies adds the anomalies that are not cycles to the result, simplest first.
func (x *anomalyFinder) addNonCycleAnomalies() {
	for _, name := range []string{
		anomalyGarbage, anomalyAborted, anomalyDirty, anomalyDuplicate, anomalyFuture,
		anomalyIntermediate, anomalyInternal, anomalyIncompatible, anomalyLost,
	} {
		if found, known := x.nonCycles[name]; known {
			if found.weakest = SnapshotIsolation; name == anomalyGarbage || name == anomalyDuplicate {
				found.weakest = ReadUncommitted
			}
			x.found = append(x.found, found)
		}
	}
}

// addCycleAnomalies adds the cycles of the known dependencies to the result.
func (x *anomalyFinder) addCycleAnomalies() {
	for _, f := range x.graph.CyclicSubgraph().Cycles() {
		explainer := x.newExplainer()
		explainer.explainCycle(f.Class, f.Cycle)
		found := explainer.buildAnomaly(f.Class.String())
		found.Count, found.weakest = f.Count, weakestLevelForbidding(f.Class)
		x.found = append(x.found, found)
	}
}

func weakestLevelForbidding(c adya.CycleClass) Level {
	switch c.Shape {
	case adya.G0:
		return [...]Level{ReadUncommitted, StrongSessionSnapshotIsolation, StrictSerializable}[c.Scope]
	case adya.G2:
		return [...]Level{RepeatableRead, StrongSessionSerializable, StrictSerializable}[c.Scope]
	default:
		return [...]Level{SnapshotIsolation, StrongSessionSnapshotIsolation, StrictSerializable}[c.Scope]
	}
}
