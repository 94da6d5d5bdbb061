package view

import "github.com/sequitur-kv/sequitur/core/causal"

// Wanted lists the reports that the configuration is waiting for from an incarnation. The zero value means none.
type Wanted struct {
	Seal   []causal.ReplicaID // closed replica ids whose last write must be reported, once it is durable
	Copy   []causal.ReplicaID // learners whose full transfer must be reported, once it is complete
	Report bool               // a report with the current applied vector would make progress
}

// Awaits returns the reports that c is waiting for from an incarnation with the durable applied vector have. It
// considers only the last report recorded in c, so its result does not change while a report is in flight.
func (c *Configuration) Awaits(life IncarnationID, have causal.Coverage) (w Wanted) {
	if c.settled {
		return Wanted{}
	}
	r := Reported{}
	if last := c.reported(life); last != nil {
		r = *last
	}
	for i := range c.Assignments {
		a := &c.Assignments[i]
		switch {
		case a.Dead && !a.Fixed:
			w.Report = w.Report || r.Epoch < a.Round && c.isPolled(life, a)
		case a.Life != life:
		case a.Stage == Closed:
			if !a.Fixed {
				w.Seal = append(w.Seal, a.Replica)
			}
			w.Report = w.Report || r.Epoch < a.Round // the handover needs its applied vector
		case a.ready():
			w.Report = w.Report || !c.inherits(a, r.Have) && c.inherits(a, have)
		case a.Claimed < a.Since:
			w.Copy = append(w.Copy, a.Replica)
		default: // a learner of slots without an owner
			orphaned := c.orphaned(a)
			w.Report = w.Report || !c.holdsAll(r.Have, &orphaned) && c.holdsAll(have, &orphaned)
		}
	}
	return w
}

// isPolled reports whether the round on a dead assignment needs a report from an incarnation.
func (c *Configuration) isPolled(life IncarnationID, dead *Assignment) bool {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == life && a.isPolledFor(dead) {
			return true
		}
	}
	return false
}
