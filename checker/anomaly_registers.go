package checker

import "github.com/sequitur-kv/sequitur/checker/internal/adya"

// registerVersion records which operations wrote, read and overwrote one version of a register.
type registerVersion struct {
	writes   int   // number of its writes that did not fail
	op       int   // a write that did not fail, else one that failed
	followed int   // the next write of the key in the transaction of op, or None
	reads    []int // the reads that returned it
	updates  []int // the writes of the transactions that had read it
}

// registerAnomalyFinder finds the anomalies and dependency edges of one key that holds a register. Little is known
// about the order of its writes: all of them follow the initial state, and each follows the version that its
// transaction read.
type registerAnomalyFinder struct {
	*anomalyFinder
	versions       map[string]*registerVersion
	written        []*registerVersion
	initial        registerVersion
	all            []int // the writes that did not fail
	emptied        bool  // an empty read may have seen a deletion, not the initial state
	hasUnversioned bool  // a read may have returned a write without a version
}

func (x *anomalyFinder) findRegisterAnomalies(ops []int) {
	r := registerAnomalyFinder{anomalyFinder: x, versions: make(map[string]*registerVersion)}
	x.eachTransaction(ops, r.collectWrites)
	x.eachTransaction(ops, r.checkTransactionReads)
	for _, v := range r.written {
		if len(v.updates) > 0 {
			x.unordered = append(x.unordered, unorderedWrites{last: None, reads: v.reads, writes: v.updates,
				searchOrder: true})
		}
	}
	x.unordered = append(x.unordered,
		unorderedWrites{last: None, reads: r.initial.reads, writes: r.all},
		unorderedWrites{last: None, writes: r.initial.updates, searchOrder: true})
}

// collectWrites records the writes of one transaction.
func (r *registerAnomalyFinder) collectWrites(txOps []int) {
	var previous *registerVersion
	for _, i := range txOps {
		op := &r.ops[i]
		if !op.Kind.Writes() {
			continue
		}
		v := r.versions[op.Version]
		if v == nil {
			v = &registerVersion{op: i, followed: None}
			r.versions[op.Version], r.written = v, append(r.written, v)
		}
		if r.hasFailed(i) {
			continue
		}
		if previous != nil {
			previous.followed = i
		}
		v.writes++
		v.op, previous, r.all = i, v, append(r.all, i)
		r.hasUnversioned = r.hasUnversioned || op.Version == "" && op.Kind != Delete
		r.emptied = r.emptied || op.Kind == Delete && !r.history.Exact
	}
}

// checkTransactionReads finds the anomalies and dependency edges of one transaction's reads of the register. A Swap
// counts as a read followed by a write.
func (r *registerAnomalyFinder) checkTransactionReads(txOps []int) {
	var source *registerVersion // the version that it read from another transaction
	earlier, own := None, None  // that read, and its last write
	for _, i := range txOps {
		op := &r.ops[i]
		if op.Outcome != Acknowledged {
			return
		}
		reads := op.Kind == Read || op.Kind == Swap
		if reads && own != None {
			r.checkReadOfOwnWrite(i, own)
		} else if reads {
			if v := r.checkRead(i); v != nil {
				if source != nil && v != source {
					r.countAnomaly(anomalyInternal, func(explainer *anomalyExplainer) {
						explainer.explainNonRepeatableRead(earlier, i)
					})
				}
				source, earlier = v, i
			}
		}
		if op.Kind.Writes() {
			if source != nil && own == None {
				source.updates = append(source.updates, i)
			}
			own = i
		}
	}
}

// observedVersion returns the version that a Read returned or a Swap expected.
func observedVersion(op *Operation) string {
	if op.Kind == Swap {
		return op.Expected
	}
	return op.Version
}

// checkReadOfOwnWrite counts an anomaly if a read did not return the given write, which is an earlier write of the same
// key in the same transaction.
func (r *registerAnomalyFinder) checkReadOfOwnWrite(read, write int) {
	found, own := observedVersion(&r.ops[read]), &r.ops[write]
	if found != own.Version && own.Version != "" && (found != "" || own.Kind != Delete) {
		r.countAnomaly(anomalyInternal, func(explainer *anomalyExplainer) {
			explainer.explainMissedOwnWrites(read, []int{write})
		})
	}
}

// checkRead returns the version that a read observed from another transaction, or nil if that is ambiguous or
// anomalous.
func (r *registerAnomalyFinder) checkRead(read int) *registerVersion {
	found := observedVersion(&r.ops[read])
	v := r.versions[found]
	switch {
	case found == "" && !r.emptied:
		r.initial.reads = append(r.initial.reads, read)
		return &r.initial
	case found == "", v != nil && v.writes > 1, (v == nil || v.writes == 0) && r.hasUnversioned:
	case v == nil:
		r.countAnomaly(anomalyGarbage, func(explainer *anomalyExplainer) {
			explainer.explainReadOfUnwrittenValue(read, found)
		})
	case v.writes == 0:
		r.countAnomaly(anomalyAborted, func(explainer *anomalyExplainer) { explainer.explainAbortedRead(read, v.op) })
	case r.sameTransaction(v.op, read):
		r.countAnomaly(anomalyFuture, func(explainer *anomalyExplainer) { explainer.explainFutureRead(read, v.op) })
	case v.followed != None:
		r.markWriteObserved(v.op, read)
		r.countAnomaly(anomalyIntermediate, func(explainer *anomalyExplainer) {
			explainer.explainIntermediateRead(read, v.op, v.followed)
		})
	default:
		r.markWriteObserved(v.op, read)
		r.graph.Add(adya.WR, v.op, read)
		v.reads = append(v.reads, read)
		return v
	}
	return nil
}
