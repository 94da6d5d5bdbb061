package view

import "github.com/sequitur-kv/sequitur/core/causal"

// Wanted lists the reports that the configuration is waiting for from an incarnation. The zero value means none.
type Wanted struct {
	Seal   []causal.ReplicaID // closed replica ids whose last write it must report, once that is durable
	Copy   []causal.ReplicaID // replica ids whose full state transfer it must report, once that is complete
	Report bool               // a report with the current applied vector would make progress
}

// Awaits returns the reports that c is waiting for from an incarnation with the durable applied vector have. It
// considers only the last report recorded in c, so its result does not change while a report is in flight.
func (c *Configuration) Awaits(incarnation IncarnationID, have causal.Coverage) (w Wanted) {
	if c.settled {
		return Wanted{}
	}
	r := Reported{}
	if last := c.lastReport(incarnation); last != nil {
		r = *last
	}
	for i := range c.Assignments {
		a := &c.Assignments[i]
		switch {
		case a.Dead && !a.Fixed:
			w.Report = w.Report || r.Epoch < a.Round && c.mustReportFor(incarnation, a)
		case a.Life != incarnation:
		case a.Stage == Closed:
			if !a.Fixed {
				w.Seal = append(w.Seal, a.Replica)
			}
			w.Report = w.Report || r.Epoch < a.Round // the handover needs its applied vector
		case a.isServingOrPrepared():
			w.Report = w.Report || !c.hasInheritedWrites(a, r.Have) && c.hasInheritedWrites(a, have)
		case a.Claimed < a.Since:
			w.Copy = append(w.Copy, a.Replica)
		default: // a learner of slots without an owner
			orphaned := c.slotsWithoutOwner(a)
			w.Report = w.Report || !c.coversClosedReplicas(r.Have, &orphaned) && c.coversClosedReplicas(have, &orphaned)
		}
	}
	return w
}

// mustReportFor reports whether an incarnation must report which writes of the dead assignment it holds, before the
// last surviving write of that assignment can be determined.
func (c *Configuration) mustReportFor(incarnation IncarnationID, dead *Assignment) bool {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == incarnation && a.isPolledFor(dead) {
			return true
		}
	}
	return false
}
