package netsim

import "slices"

// Timers multiplexes any number of named timers onto a node's single timer. Call Set and Stop instead of
// Outbox.WakeAt, and Due in Wake. The zero value has no timers.
//
//	func (n *node) Wake(now netsim.Clock, out *netsim.Outbox[Msg]) {
//		for name, ok := n.timers.Due(now); ok; name, ok = n.timers.Due(now) {
//			…
//		}
//		out.WakeAt(n.timers.Next())
//	}
//
// Timers are part of the node's memory and do not survive a crash.
type Timers[K comparable] struct {
	set []timer[K] // sorted by time, then by the order of Set calls
}

type timer[K comparable] struct {
	at   Time
	name K
}

// Set schedules the named timer for a time of Clock.Mono, replacing any earlier setting. After setting timers, pass
// Next to Outbox.WakeAt.
func (t *Timers[K]) Set(name K, at Time) {
	t.Stop(name)
	at = max(at, 1) // zero would mean never
	i, _ := slices.BinarySearchFunc(t.set, at, func(a timer[K], at Time) int {
		if a.at <= at {
			return -1
		}
		return 1
	})
	t.set = slices.Insert(t.set, i, timer[K]{at, name})
}

// Stop cancels the named timer, if it is set.
func (t *Timers[K]) Stop(name K) {
	t.set = slices.DeleteFunc(t.set, func(a timer[K]) bool { return a.name == name })
}

// Due removes and returns the earliest expired timer. It returns false if none has expired.
func (t *Timers[K]) Due(now Clock) (name K, ok bool) {
	if len(t.set) == 0 || t.set[0].at > now.Mono {
		return name, false
	}
	name = t.set[0].name
	t.set = slices.Delete(t.set, 0, 1)
	return name, true
}

// Next returns the earliest deadline, for Outbox.WakeAt, or zero if no timer is set.
func (t *Timers[K]) Next() Time {
	if len(t.set) == 0 {
		return 0
	}
	return t.set[0].at
}
