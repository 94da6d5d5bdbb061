package netsim

import "math"

// Pass is for nodes that can be interrupted in the middle of their work, at points that they count: programs, see
// package netsim/program. It says how many points the node has passed since the last call. It returns how many it may
// pass until the next one, and until when the work that has come to this point is held back: zero is not at all.
func (o *Outbox[M]) Pass(points uint32) (next uint32, until Time) {
	w, _ := o.check("Pass")
	next = math.MaxUint32
	for _, index := range w.active[ofPrograms] {
		f := &w.faults[index]
		if !f.Nodes.Has(o.id) || f.touched > 0 {
			continue
		}
		if f.checks > 0 && f.countedAt < w.now { // it is the same as if it had begun since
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
