package netsim

import "math"

// PassPreemptionPoints reports that a node's program has passed the given number of preemption points since the last
// call, so that an Interrupt fault can suspend a goroutine; see package netsim/program. It returns the number of points
// after which it must be called again, and the time until which the goroutine at the current point is suspended, or
// zero if it is not.
func (o *Outbox[M]) PassPreemptionPoints(points uint32) (next uint32, until Time) {
	if o.host != nil {
		return math.MaxUint32, 0
	}
	w, _ := o.mustBeInCallback("Pass")
	next = math.MaxUint32
	for _, index := range w.active[ofPrograms] {
		f := &w.faults[index]
		if !f.Nodes.Has(w.hostOf(o.id)) || f.touched > 0 {
			continue
		}
		if f.checks > 0 && f.countedAt < w.now { // rewrite it as an equivalent fault that began later
			f.At, f.Points, f.checks = f.countedAt+1, f.Points-uint32(f.checks), 0
		}
		if points > 0 {
			f.countedAt = w.now
		}
		if f.checks += uint64(points); f.checks < uint64(f.Points) {
			next = min(next, f.Points-uint32(f.checks))
			continue
		}
		f.touched++
		until = max(until, w.now+min(f.For, w.chaosEnd-w.now))
	}
	return next, until
}
