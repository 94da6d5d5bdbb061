package checker

import "github.com/sequitur-kv/sequitur/checker/internal/adya"

// anomalyVersion is a version of a register.
type anomalyVersion struct {
	writes   int   // number of its writes that did not fail
	op       int   // one of those, else one that failed
	followed int   // the next write of the key in the transaction of op, or None
	reads    []int // the reads that returned it
	updates  []int // the writes of the transactions that had read it
}

// anomalyRegister examines one key that holds a register. Little is known about the order of its writes: all of them
// follow the initial state, and each follows the version that its transaction read.
type anomalyRegister struct {
	*anomalyFinder
	versions       map[string]*anomalyVersion
	written        []*anomalyVersion
	initial        anomalyVersion
	all            []int // the writes that did not fail
	emptied        bool  // an empty read may have seen a deletion, not the initial state
	hasUnversioned bool  // a read may have returned a write without a version
}

func (x *anomalyFinder) examineRegister(ops []int) {
	r := anomalyRegister{anomalyFinder: x, versions: make(map[string]*anomalyVersion)}
	x.eachTransaction(ops, r.collect)
	x.eachTransaction(ops, r.examineTransaction)
	for _, v := range r.written {
		if len(v.updates) > 0 {
			x.tails = append(x.tails, anomalyTail{last: None, reads: v.reads, writes: v.updates, rivals: true})
		}
	}
	x.tails = append(x.tails,
		anomalyTail{last: None, reads: r.initial.reads, writes: r.all},
		anomalyTail{last: None, writes: r.initial.updates, rivals: true})
}

// collect records the writes of one transaction.
func (r *anomalyRegister) collect(turn []int) {
	var previous *anomalyVersion
	for _, i := range turn {
		op := &r.ops[i]
		if !op.Kind.Writes() {
			continue
		}
		v := r.versions[op.Version]
		if v == nil {
			v = &anomalyVersion{op: i, followed: None}
			r.versions[op.Version], r.written = v, append(r.written, v)
		}
		if r.failed(i) {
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

// examineTransaction examines the reads of one transaction. A Swap is a read followed by a write.
func (r *anomalyRegister) examineTransaction(turn []int) {
	var source *anomalyVersion // the version that it read from another transaction
	earlier, own := None, None // that read, and its last write
	for _, i := range turn {
		op := &r.ops[i]
		if op.Outcome != Acknowledged {
			return
		}
		reads := op.Kind == Read || op.Kind == Swap
		if reads && own != None {
			r.examineOwn(i, own)
		} else if reads {
			if v := r.examineRead(i); v != nil {
				if source != nil && v != source {
					r.countAnomaly(anomalyInternal, func(story *anomalyExplainer) { story.unrepeatable(earlier, i) })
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

// examineOwn examines a read that follows a write of its own transaction.
func (r *anomalyRegister) examineOwn(read, write int) {
	found, own := observedVersion(&r.ops[read]), &r.ops[write]
	if found != own.Version && own.Version != "" && (found != "" || own.Kind != Delete) {
		r.countAnomaly(anomalyInternal, func(story *anomalyExplainer) { story.missedOwnWrites(read, []int{write}) })
	}
}

// examineRead returns the version that a read observed from another transaction, or nil if that is ambiguous or
// anomalous.
func (r *anomalyRegister) examineRead(read int) *anomalyVersion {
	found := observedVersion(&r.ops[read])
	v := r.versions[found]
	switch {
	case found == "" && !r.emptied:
		r.initial.reads = append(r.initial.reads, read)
		return &r.initial
	case found == "", v != nil && v.writes > 1, (v == nil || v.writes == 0) && r.hasUnversioned:
	case v == nil:
		r.countAnomaly(anomalyGarbage, func(story *anomalyExplainer) { story.garbage(read, found) })
	case v.writes == 0:
		r.countAnomaly(anomalyAborted, func(story *anomalyExplainer) { story.aborted(read, v.op) })
	case r.sameTransaction(v.op, read):
		r.countAnomaly(anomalyFuture, func(story *anomalyExplainer) { story.future(read, v.op) })
	case v.followed != None:
		r.markSeen(v.op, read)
		r.countAnomaly(anomalyIntermediate, func(story *anomalyExplainer) { story.intermediate(read, v.op, v.followed) })
	default:
		r.markSeen(v.op, read)
		r.graph.Add(adya.WR, v.op, read)
		v.reads = append(v.reads, read)
		return v
	}
	return nil
}
