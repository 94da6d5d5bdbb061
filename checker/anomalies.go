package checker

import (
	"cmp"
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
	// These constants give the memory use of findAnomalies. It was measured in an unfavorable case, in which most
	// transactions lie on dependency cycles.
	anomalyBytesPerOperation   = 200
	anomalyBytesPerTransaction = 700
	anomalyBytesPerElement     = 300 // per element that was read but never appended

	defaultAnomalySteps = 1 << 28 // default if Limits.Steps is 0
)

// anomalyResults holds the anomalies that findAnomalies found, and the reasons why a level remains undecided.
type anomalyResults struct {
	found   []Anomaly // the clearest first
	weakest []Level   // for each anomaly: the weakest level that forbids it

	// These fields explain why a level is undecided even if no anomaly violates it, or are empty. undecidedReason
	// applies to all isolation levels, snapshotReason to snapshot isolation, and realTimeReason to strict
	// serializability.
	undecidedReason, snapshotReason, realTimeReason string
}

// verdictFor returns the verdict on level, which must be SnapshotIsolation, Serializable or StrictSerializable.
func (a anomalyResults) verdictFor(level Level) Verdict {
	v := Verdict{Level: level, Read: None, Stale: None, Newer: None}
	if i := slices.IndexFunc(a.weakest, level.Implies); i >= 0 {
		found := a.found[i]
		v.Status, v.Rule = Violated, Anomalous
		v.Story, v.Edges, v.Witness = found.Story, found.Edges, found.Witness
		return v
	}
	v.Reason = a.undecidedReason
	if level == SnapshotIsolation {
		v.Reason = cmp.Or(v.Reason, a.snapshotReason)
	}
	if level == StrictSerializable {
		v.Reason = cmp.Or(v.Reason, a.realTimeReason)
	}
	if v.Reason == "" {
		v.Status = Holds
	}
	return v
}

func (a *anomalyResults) add(anomaly Anomaly, weakest Level) {
	a.found, a.weakest = append(a.found, anomaly), append(a.weakest, weakest)
}

// findAnomalies finds the anomalies of a history. If the history has only lists with unique elements, it finds every
// anomaly that affects a verdict. Otherwise it finds only those that are certain.
func findAnomalies(h History, limits Limits) anomalyResults {
	// The dependency graph has up to 12 edges per operation, and their indices must fit in an int32.
	n, most := len(h.Operations), min(limits.operationLimit(), 1<<26)
	if n > most {
		return anomalyResults{undecidedReason: "the history has " + formatCount(n, "operation") + ", and the limit is " +
			formatInt(int64(most)) + "; check a shorter one"}
	}
	transactions := h.Transactions()
	need := int64(n)*anomalyBytesPerOperation + int64(len(transactions))*anomalyBytesPerTransaction
	if need > limits.byteLimit() {
		return outOfMemoryAnomalyResults(need)
	}
	x := newAnomalyFinder(h, transactions)
	for _, ops := range x.operationsByKey() {
		if need := need + x.maxElementsWithoutAppend(ops)*anomalyBytesPerElement; need > limits.byteLimit() {
			return outOfMemoryAnomalyResults(need)
		}
		x.findKeyAnomalies(ops)
	}
	x.addUnorderedWriteEdges()
	x.addSessionEdges()
	x.addTokenEdges()
	x.addRealTimeEdges()
	x.addNonCycleAnomalies()
	x.addCycleAnomalies(x.graph.CyclicSubgraph(), limits)
	return x.result
}

func outOfMemoryAnomalyResults(need int64) anomalyResults {
	return anomalyResults{undecidedReason: "the search for anomalies may need " + formatInt(need>>20+1) +
		" MiB, which exceeds the memory limit; raise the limit or check a shorter history"}
}

// anomalyFinder is the state of findAnomalies. Transactions are numbered as in History.Transactions.
type anomalyFinder struct {
	history      History
	ops          []Operation
	transactions [][]int
	owner        []int32 // by operation: its transaction
	seenBy       []int   // by transaction: a read that saw one of its writes, or None

	longest  map[string]int // by key: the read of its longest list
	position []int32        // by append: its 1-based position in that list, or 0

	graph     *adya.Graph
	unordered []unorderedWrites
	nonCycles map[string]Anomaly // anomalies other than cycles, by name
	result    anomalyResults
}

// unorderedWrites is a set of writes to one key that follow a known version, in an order that no read reveals.
type unorderedWrites struct {
	last        int   // the append that they follow, or None
	reads       []int // the reads of that version
	writes      []int // grouped by transaction
	searchOrder bool  // whether to search for their order
}

func newAnomalyFinder(h History, transactions [][]int) *anomalyFinder {
	x := &anomalyFinder{
		history: h, ops: h.Operations, transactions: transactions,
		owner: make([]int32, len(h.Operations)), position: make([]int32, len(h.Operations)),
		longest: make(map[string]int), nonCycles: make(map[string]Anomaly),
	}
	for t, ops := range x.transactions {
		for _, i := range ops {
			x.owner[i] = int32(t)
		}
	}
	x.seenBy = slices.Repeat([]int{None}, len(x.transactions))
	x.graph = adya.New(len(x.transactions), x.owner)
	return x
}

// operationsByKey returns the operations of each key, grouped by transaction. It omits unacknowledged reads.
func (x *anomalyFinder) operationsByKey() [][]int {
	var keys [][]int
	numbers := make(map[string]int)
	for _, ops := range x.transactions {
		for _, i := range ops {
			op := &x.ops[i]
			if !op.Kind.Writes() && op.Outcome != Acknowledged {
				continue
			}
			number, known := numbers[op.Key]
			if !known {
				number, keys = len(keys), append(keys, nil)
				numbers[op.Key] = number
			}
			keys[number] = append(keys[number], i)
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

// findKeyAnomalies derives the anomalies and dependency edges from the operations of one key.
func (x *anomalyFinder) findKeyAnomalies(ops []int) {
	listed := func(i int) bool { return x.ops[i].Kind == Append || x.ops[i].Kind == ReadList }
	list := slices.ContainsFunc(ops, func(i int) bool { return listed(i) && !x.hasFailed(i) })
	register := slices.ContainsFunc(ops, func(i int) bool { return !listed(i) && !x.hasFailed(i) })
	switch {
	case list && register:
		x.markUndecidable(ops[0], "is used as a list and as a register")
	case list:
		x.findListAnomalies(slices.DeleteFunc(ops, func(i int) bool { return !listed(i) }))
	case register:
		x.markUndecidable(ops[0], "is a register")
		x.findRegisterAnomalies(slices.DeleteFunc(ops, listed))
	}
}

// markUndecidable records that no isolation level can be proved to hold, because of the key of operation i. The
// argument why completes the sentence "the key x ...".
func (x *anomalyFinder) markUndecidable(i int, why string) {
	if x.result.undecidedReason == "" {
		x.result.undecidedReason = "no violation was found, but the key " + quoteIfNeeded(x.ops[i].Key) + " " + why +
			"; only lists with unique elements can prove that the level holds"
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
	x.nonCycles[name] = found
}

func (x *anomalyFinder) hasFailed(i int) bool {
	return x.ops[i].Outcome != Acknowledged && x.ops[i].Outcome != Indeterminate
}

// tookEffect reports whether operation i definitely took effect. Call it only after all keys are examined.
func (x *anomalyFinder) tookEffect(i int) bool {
	return x.ops[i].Outcome == Acknowledged || x.seenBy[x.owner[i]] != None
}

// markWriteObserved records that the operation with index read returned the data of the operation with index write.
func (x *anomalyFinder) markWriteObserved(write, read int) {
	if x.seenBy[x.owner[write]] == None {
		x.seenBy[x.owner[write]] = read
	}
}

func (x *anomalyFinder) sameTransaction(i, j int) bool { return x.owner[i] == x.owner[j] }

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
		writes := slices.DeleteFunc(tail.writes, func(i int) bool { return !x.tookEffect(i) })
		writes = slices.CompactFunc(writes, x.sameTransaction)
		if tail.last != None {
			for _, write := range writes {
				x.graph.Add(adya.WW, tail.last, write)
			}
		}
		x.graph.AddAntiDependencies(tail.reads, writes)
		if tail.searchOrder {
			x.graph.AddUnorderedWrites(writes)
		}
	}
}

// addNonCycleAnomalies adds the anomalies that are not cycles to the result, simplest first. Every level forbids them.
func (x *anomalyFinder) addNonCycleAnomalies() {
	for _, name := range []string{
		anomalyGarbage, anomalyAborted, anomalyDirty, anomalyDuplicate, anomalyFuture,
		anomalyIntermediate, anomalyInternal, anomalyIncompatible, anomalyLost,
	} {
		if found, known := x.nonCycles[name]; known {
			x.result.add(found, SnapshotIsolation)
		}
	}
}

// addCycleAnomalies adds the cycles to the result. If nothing found so far violates snapshot isolation, it also
// searches the possible orders of the unordered writes, since each order may lead to a violation.
func (x *anomalyFinder) addCycleAnomalies(cyclic adya.CyclicSubgraph, limits Limits) {
	for _, f := range cyclic.Cycles() {
		explainer := x.newExplainer()
		explainer.explainCycle(f.Class, f.Cycle)
		found := explainer.buildAnomaly(f.Class.String())
		found.Count = f.Count
		switch {
		case f.Class.Scope != adya.Data:
			x.result.add(found, StrictSerializable)
		case f.Class.Shape == adya.G2:
			x.result.add(found, Serializable)
		default:
			x.result.add(found, SnapshotIsolation)
		}
	}
	if slices.Contains(x.result.weakest, SnapshotIsolation) {
		return
	}
	steps := limits.Steps
	if steps <= 0 {
		steps = defaultAnomalySteps
	}
	cases, decided := cyclic.FindWriteOrder(steps)
	if !decided {
		x.result.snapshotReason = "the search for an order of the unobserved writes ran out of steps; " +
			"raise the limit of " + formatInt(steps) + ", or read every key at the end"
	}
	if cases == nil {
		return
	}
	class := adya.CycleClass{Shape: adya.GSingle}
	for _, cycle := range cases {
		class.Shape = max(class.Shape, adya.Classify(cycle).Shape)
	}
	explainer := x.newExplainer()
	explainer.explainAlternativeCycles(cases)
	found := explainer.buildAnomaly(class.String())
	found.Count = 1
	x.result.add(found, SnapshotIsolation)
}
