package checker

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

// The anomalies that are no cycles, as Elle names them (Kingsbury and Alvaro, VLDB 2020). It has no
// name for a garbage read.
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
	// The memory that the search takes if most transactions lie on cycles, as measured.
	anomalyBytesPerOperation   = 200
	anomalyBytesPerTransaction = 700
	anomalyBytesPerElement     = 300 // that was read, and that nobody appended

	anomalySteps = 1 << 28 // if the limits name none
)

// anomalies is what findAnomalies has found out about a history.
type anomalies struct {
	found   []Anomaly // the clearest first
	weakest []Level   // for each of them: the weakest level that forbids it

	// Why no level can be said to hold, why snapshot isolation cannot, and why strict
	// serializability cannot. Each is empty if there is no such reason.
	undecidedReason, snapshotReason, realTimeReason string
}

// verdict decides SnapshotIsolation, Serializable or StrictSerializable.
func (a anomalies) verdict(level Level) Verdict {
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

func (a *anomalies) add(anomaly Anomaly, weakest Level) {
	a.found, a.weakest = append(a.found, anomaly), append(a.weakest, weakest)
}

// findAnomalies finds the anomalies of a history. It finds all that matter to the verdicts if the
// history has only lists with unique elements, and otherwise those that are sure.
func findAnomalies(h History, limits Limits) anomalies {
	// The arcs of the graph, at most a dozen for an operation, are numbered in 31 bits.
	n, most := len(h.Operations), min(limits.operations(), 1<<26)
	if n > most {
		return anomalies{undecidedReason: "the history has " + plural(n, "operation") + ", and the limit is " +
			decimal(int64(most)) + "; check a shorter one"}
	}
	transactions := h.Transactions()
	need := int64(n)*anomalyBytesPerOperation + int64(len(transactions))*anomalyBytesPerTransaction
	if need > limits.bytes() {
		return anomaliesOutOfMemory(need)
	}
	x := newAnomalyFinder(h, transactions)
	for _, ops := range x.byKey() {
		if need := need + x.strayElements(ops)*anomalyBytesPerElement; need > limits.bytes() {
			return anomaliesOutOfMemory(need)
		}
		x.examine(ops)
	}
	x.addTailEdges()
	x.addSessionEdges()
	x.addTokenEdges()
	x.addRealTimeEdges()
	x.addNonCycles()
	x.addCycles(x.graph.Tangles(), limits)
	return x.result
}

func anomaliesOutOfMemory(need int64) anomalies {
	return anomalies{undecidedReason: "the search for anomalies may need " + decimal(need>>20+1) +
		" MiB, which is more than the limit; raise it or check a shorter history"}
}

// anomalyFinder is the state of findAnomalies. Transactions are numbered as in History.Transactions.
type anomalyFinder struct {
	history      History
	ops          []Operation
	transactions [][]int
	owner        []int32 // by operation: its transaction
	seenBy       []int   // by transaction: a read that shows one of its writes, or None

	longest  map[string]int // by key: the read of its longest list
	position []int32        // by operation: where that list has its element, counted from 1; or 0

	graph     *adya.Graph
	tails     []anomalyTail
	nonCycles map[string]Anomaly // by name
	result    anomalies
}

// anomalyTail is writes of one key that come after a version, in an order that no read shows.
type anomalyTail struct {
	last   int   // the append that they follow, or None
	reads  []int // of that version
	writes []int // those of a transaction stand together
	rivals bool  // whether to search for their order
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

// byKey returns the operations of each key, transaction by transaction. It leaves out the reads
// without an answer.
func (x *anomalyFinder) byKey() [][]int {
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

// strayElements returns how many elements the search holds for a key beyond its appends, at most.
func (x *anomalyFinder) strayElements(ops []int) (stray int64) {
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

// examine finds the faults and the steps that the operations of one key show.
func (x *anomalyFinder) examine(ops []int) {
	listed := func(i int) bool { return x.ops[i].Kind == Append || x.ops[i].Kind == ReadList }
	list := slices.ContainsFunc(ops, func(i int) bool { return listed(i) && !x.failed(i) })
	register := slices.ContainsFunc(ops, func(i int) bool { return !listed(i) && !x.failed(i) })
	switch {
	case list && register:
		x.markUndecidable(ops[0], "is used as a list and as a register")
	case list:
		x.examineList(slices.DeleteFunc(ops, func(i int) bool { return !listed(i) }))
	case register:
		x.markUndecidable(ops[0], "is a register")
		x.examineRegister(slices.DeleteFunc(ops, listed))
	}
}

// markUndecidable notes that the key of an operation keeps the levels from being decided.
func (x *anomalyFinder) markUndecidable(i int, why string) {
	if x.result.undecidedReason == "" {
		x.result.undecidedReason = "nothing was found against it, but the key " + anomalyText(x.ops[i].Key) + " " + why +
			"; only lists with unique elements can show that it holds"
	}
}

// countAnomaly counts an anomaly that is no cycle. Only the first of a name is told.
func (x *anomalyFinder) countAnomaly(name string, explain func(*anomalyExplainer)) {
	found, known := x.nonCycles[name]
	if !known {
		story := x.newExplainer()
		explain(story)
		found = story.anomaly(name)
	}
	found.Count++
	x.nonCycles[name] = found
}

func (x *anomalyFinder) failed(i int) bool {
	return x.ops[i].Outcome != Acknowledged && x.ops[i].Outcome != Indeterminate
}

// happened reports whether an operation surely happened. All keys have to be examined before.
func (x *anomalyFinder) happened(i int) bool {
	return x.ops[i].Outcome == Acknowledged || x.seenBy[x.owner[i]] != None
}

// markSeen notes that a read has seen a write.
func (x *anomalyFinder) markSeen(write, read int) {
	if x.seenBy[x.owner[write]] == None {
		x.seenBy[x.owner[write]] = read
	}
}

func (x *anomalyFinder) sameTransaction(i, j int) bool { return x.owner[i] == x.owner[j] }

// eachTransaction splits the operations of a key by transaction.
func (x *anomalyFinder) eachTransaction(ops []int, visit func(turn []int)) {
	begin := 0
	for i := range ops {
		if i+1 == len(ops) || !x.sameTransaction(ops[i], ops[i+1]) {
			visit(ops[begin : i+1])
			begin = i + 1
		}
	}
}

// addTailEdges adds the steps to the writes of the tails, now that it is known which of them happened.
func (x *anomalyFinder) addTailEdges() {
	for _, tail := range x.tails {
		writes := slices.DeleteFunc(tail.writes, func(i int) bool { return !x.happened(i) })
		writes = slices.CompactFunc(writes, x.sameTransaction)
		if tail.last != None {
			for _, write := range writes {
				x.graph.Add(adya.WW, tail.last, write)
			}
		}
		x.graph.Miss(tail.reads, writes)
		if tail.rivals {
			x.graph.Rivals(writes)
		}
	}
}

// addNonCycles adds the anomalies that are no cycles, the plainest first. Every level forbids them.
func (x *anomalyFinder) addNonCycles() {
	for _, name := range []string{
		anomalyGarbage, anomalyAborted, anomalyDirty, anomalyDuplicate, anomalyFuture,
		anomalyIntermediate, anomalyInternal, anomalyIncompatible, anomalyLost,
	} {
		if found, known := x.nonCycles[name]; known {
			x.result.add(found, SnapshotIsolation)
		}
	}
}

// addCycles adds the cycles. If none of them and no fault violates snapshot isolation, the writes
// whose order no read shows may still do so.
func (x *anomalyFinder) addCycles(tangles adya.Tangles, limits Limits) {
	for _, f := range tangles.Cycles() {
		story := x.newExplainer()
		story.cycle(f.Class, f.Cycle)
		found := story.anomaly(f.Class.String())
		found.Count = f.Count
		switch {
		case f.Class.Reach != adya.Data:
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
		steps = anomalySteps
	}
	cases, decided := tangles.Arrange(steps)
	if !decided {
		x.result.snapshotReason = "the search for an order of the writes that no read shows ran out of steps; " +
			"raise the limit of " + decimal(steps) + ", or read every key at the end"
	}
	if cases == nil {
		return
	}
	class := adya.Class{Shape: adya.GSingle}
	for _, cycle := range cases {
		class.Shape = max(class.Shape, adya.Classify(cycle).Shape)
	}
	story := x.newExplainer()
	story.alternatives(cases)
	found := story.anomaly(class.String())
	found.Count = 1
	x.result.add(found, SnapshotIsolation)
}
