package recovery

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// An old copy of a directory is complete by its own records. Only the other disks can show that the cluster has moved on.

// findOutdatedCopies sets the current and the counted slots of each replica.
func (p *Plan) findOutdatedCopies() {
	var current shard.Set
	for _, r := range p.replicas {
		r.current = r.whole
		if r.knowsAssignments() {
			r.current = r.current.Intersect(new(p.slotsNotHandedOver(r)))
			r.counted = r.current.Intersect(new(r.slotsIn(p.newest, isServing)))
		}
		r.current = r.current.Minus(new(p.slotsBelowWatermark(r)))
		r.counted = r.counted.Union(&r.current)
		current = current.Union(&r.current)
	}
	for _, r := range p.replicas {
		p.leaveOutMovedSlots(r, &current)
	}
}

// slotsNotHandedOver returns the slots of the assignments of r, except those that other owners have taken over. These
// owners accept writes as soon as an assignment is closed, which can be long before its replica id retires.
func (p *Plan) slotsNotHandedOver(r *replica) shard.Set {
	var served shard.Set
	for i := range p.newest.Assignments {
		if a := &p.newest.Assignments[i]; isServing(a) {
			served = served.Union(&a.Slots)
		}
	}
	open := r.slotsIn(r.Configuration, func(a *view.Assignment) bool {
		latest := p.newest.Assignment(a.Replica)
		return latest != nil && !isClosed(latest)
	})
	unretired := r.slotsIn(r.Configuration, p.isUnretired)
	return open.Union(new(unretired.Minus(&served)))
}

func isClosed(a *view.Assignment) bool { return a.Stage == view.Closed }

// isOutdatedCopy reports whether r is outdated in a slot that its node still served when the disk was last written.
func (r *replica) isOutdatedCopy() bool {
	outdated := r.whole.Minus(&r.current)
	closed := r.slotsIn(r.Configuration, isClosed)
	handedOver := closed.Minus(new(r.slotsIn(r.Configuration, isServing)))
	return !handedOver.Contains(&outdated)
}

func (p *Plan) isUnretired(a *view.Assignment) bool {
	return !p.newest.Retired(a.Replica, p.newest.Epoch)
}

// knowsAssignments reports whether r has its identity, and a configuration that is not older than its writes.
func (r *replica) knowsAssignments() bool {
	if r.Configuration == nil || r.Incarnation == 0 {
		return false
	}
	for i := range r.Applied {
		if slices.ContainsFunc(r.Applied[i].Vector, func(d causal.Dot) bool { return d.Replica >= r.Configuration.NextReplica }) {
			return false
		}
	}
	return true
}

// slotsBelowWatermark returns the slots in which r lacks a write that all members have had, according to another disk.
func (p *Plan) slotsBelowWatermark(r *replica) (slots shard.Set) {
	if p.newest == nil || r.hidesState {
		return slots
	}
	var everywhere causal.Vector
	for _, other := range p.replicas {
		everywhere = everywhere.RaiseAll(other.WatermarkVector)
	}
	for slot := range shard.Slot(shard.Slots) {
		if _, lacks := p.newest.Missing(slot, r.Applied.At(slot), everywhere); lacks {
			slots.Add(slot)
		}
	}
	return slots
}

// leaveOutMovedSlots ignores the keys that the node of r has since handed over, if no current disk shows which of them
// still exist. The keys of a former member are kept, because it may have had the only copy.
func (p *Plan) leaveOutMovedSlots(r *replica, current *shard.Set) {
	if !r.knowsAssignments() || r.hidesAssignments || p.newest.HasEnded(r.Incarnation) {
		return
	}
	moved := r.slotsIn(r.Configuration, func(a *view.Assignment) bool { return isServing(a) && !p.isUnretired(a) })
	moved = moved.Minus(current)
	if moved.IsEmpty() {
		return
	}
	r.held = r.held.Minus(&moved)
	r.whole = r.whole.Minus(&moved)
	r.isPartlyLeftOut = true
	p.Report.warn("%s is older than a change of the shards, so its keys of missing shards are left out; kvnode export can read them",
		r.Path)
}
