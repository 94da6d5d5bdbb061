package view

import "time"

// Detector is a timeout-based failure detector: a member is up if it has been heard from within the timeout. The
// caller supplies all times from its monotonic clock. Create one with NewDetector.
type Detector struct {
	timeout time.Duration
	heard   []time.Duration // time of the last message, by member
	up      []bool
	// quietUntil is the earliest time at which a member can time out, so MarkSilentMembersDown has nothing to do before
	// then. It stays valid because time never goes back.
	quietUntil time.Duration
}

// NewDetector returns a detector for members 0 to count-1. All start as up, as if just heard from.
func NewDetector(count int, timeout, now time.Duration) *Detector {
	d := &Detector{timeout: timeout, quietUntil: now, heard: make([]time.Duration, count), up: make([]bool, count)}
	for i := range d.up {
		d.heard[i], d.up[i] = now, true
	}
	return d
}

// InheritFrom carries over which members are up, and when each was last heard from, from old, the detector of the
// previous configuration. old may be nil. before[i] is the earlier index of member i, or negative if the member is new.
// InheritFrom returns d.
func (d *Detector) InheritFrom(old *Detector, before []int) *Detector {
	for i, was := range before {
		if old != nil && was >= 0 {
			d.heard[i], d.up[i] = old.heard[was], old.up[was]
		}
	}
	return d
}

// MarkHeardFrom records a message from a member, and reports whether the member was down until now.
func (d *Detector) MarkHeardFrom(member int, now time.Duration) (returned bool) {
	d.heard[member] = now
	returned = !d.up[member]
	d.up[member] = true
	return returned
}

// MarkSilentMembersDown marks every member except self as down if it has been silent for longer than the timeout. It
// appends the newly down members to buf.
func (d *Detector) MarkSilentMembersDown(self int, now time.Duration, buf []int) []int {
	if now < d.quietUntil {
		return buf
	}
	d.quietUntil = now + d.timeout
	for i := range d.up {
		switch {
		case i == self || !d.up[i]:
		case now-d.heard[i] > d.timeout:
			d.up[i] = false
			buf = append(buf, i)
		default:
			d.quietUntil = min(d.quietUntil, d.heard[i]+d.timeout)
		}
	}
	return buf
}

// MarkDown marks a member as down until it is next heard from, and reports whether it was up.
func (d *Detector) MarkDown(member int) (wasUp bool) {
	wasUp, d.up[member] = d.up[member], false
	return wasUp
}

// LastHeard returns the time at which a member was last heard from.
func (d *Detector) LastHeard(member int) time.Duration { return d.heard[member] }

// Up reports whether a member is presumed up.
func (d *Detector) Up(member int) bool { return d.up[member] }

// ExtendDeadlines restarts the timeout of every member that is up. Call it when the local process was paused and could
// not receive.
func (d *Detector) ExtendDeadlines(now time.Duration) {
	for i := range d.up {
		if d.up[i] {
			d.heard[i] = now
		}
	}
}
