package view

import "github.com/sequitur-kv/sequitur/core/causal"

// AwaitedReports lists the progress reports that a node must send before a membership change or reshard can continue.
// The zero value means none.
type AwaitedReports struct {
	Seal   []causal.ReplicaID // closed replica ids whose last write it must report, once that is durable
	Copy   []causal.ReplicaID // replica ids whose full state transfer it must report, once that is complete
	Report bool               // a report with the current applied vector would make progress
}

// ReportsAwaitedFrom returns the progress reports that a node must send before a membership change or reshard can
// continue. have lists the writes that the node has on disk. It considers only the last report recorded in c, so its
// result does not change while a report is in flight.
func (c *Configuration) ReportsAwaitedFrom(incarnation IncarnationID, have causal.Coverage) (w AwaitedReports) {
	if c.settled {
		return AwaitedReports{}
	}
	r := ReportedProgress{}
	if last := c.lastReport(incarnation); last != nil {
		r = *last
	}
	for a := range c.Writers {
		switch {
		case a.Dead && !a.Fixed:
			w.Report = w.Report || r.Epoch < a.Round && c.mustReportOnDeadReplica(incarnation, a)
		case a.Life != incarnation, a.Stage == Interim:
		case a.Stage == Closed:
			if !a.Fixed {
				w.Seal = append(w.Seal, a.Replica)
			}
			w.Report = w.Report || r.Epoch < a.Round // the handover needs its applied vector
		case a.isServingOrPrepared():
			w.Report = w.Report || !c.hasReceivedHandedOverWrites(a, r.Have) && c.hasReceivedHandedOverWrites(a, have)
		case a.Claimed < a.Since:
			w.Copy = append(w.Copy, a.Replica)
		default: // a learner of slots without an owner
			orphaned := c.slotsWithoutOwner(a)
			w.Report = w.Report || !c.hasAllWritesOfClosedReplicas(r.Have, &orphaned) && c.hasAllWritesOfClosedReplicas(have, &orphaned)
		}
	}
	return w
}

// mustReportOnDeadReplica reports whether the given node is one of those that must report which writes they hold from
// dead, a replica that lost its data or was expelled. The last surviving write of dead cannot be determined until all
// of them have.
func (c *Configuration) mustReportOnDeadReplica(incarnation IncarnationID, dead *Assignment) bool {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == incarnation && a.mayHoldWritesOf(dead) {
			return true
		}
	}
	return false
}
