package transfer

import "time"

// Window limits the bytes that a node has requested and not yet received. It grows until requests begin to queue
// somewhere on their way, be it for the link, a processor or a disk, and then keeps that queue short. Bulk data thus
// fills the spare capacity, and delays other traffic only a little. Create one with NewWindow.
type Window struct {
	least, most int
	queue       time.Duration // the queueing delay to aim for, if the round trip is short

	size, inFlight int
	hasQueued      bool          // the doubling has ended; it begins again if the window collapses
	smoothed       time.Duration // moving average of the round trips
	base           time.Duration // the round trip without a queue: the lowest value of smoothed
}

// NewWindow returns a window whose size stays between least and most bytes. It aims for a queueing delay of queue, or
// of half a round trip if that is longer.
func NewWindow(least, most int, queue time.Duration) Window {
	return Window{least: min(least, most), most: most, queue: queue, size: min(least, most)}
}

// Size returns the current limit in bytes.
func (w *Window) Size() int { return w.size }

// InFlight returns the bytes that were added and not yet removed.
func (w *Window) InFlight() int { return w.inFlight }

// BaseRoundTrip returns the round trip without a queue, or zero if none has been measured.
func (w *Window) BaseRoundTrip() time.Duration { return w.base }

// HasRoom reports whether another request may be sent. That request may exceed the limit.
func (w *Window) HasRoom() bool { return w.inFlight < w.size }

// Add counts a request.
func (w *Window) Add(bytes int) { w.inFlight += bytes }

// Remove stops counting a request, and leaves the size as it is.
func (w *Window) Remove(bytes int) { w.inFlight -= bytes }

// Acknowledge removes a request whose response has arrived after roundTrip, and adapts the size.
func (w *Window) Acknowledge(bytes int, roundTrip time.Duration) { w.acknowledge(bytes, roundTrip, 0) }

// acknowledge is like Acknowledge, for a node that has sent opposite bytes of bulk data to the same peer during the
// round trip.
func (w *Window) acknowledge(bytes int, roundTrip time.Duration, opposite int) {
	isUsed := 2*w.inFlight >= w.size
	w.Remove(bytes)
	w.measure(max(roundTrip, 1), bytes, opposite)
	queue := w.targetDelay()
	delay := w.smoothed - w.base
	switch w.hasQueued = w.hasQueued && w.size > 4*w.least || delay >= queue/2; {
	case delay <= queue && !isUsed: // a larger size is untested
	case !w.hasQueued && roundTrip-w.base >= queue/4: // the average lags, and the size would double twice more
		w.resize(w.size + bytes/3)
	case !w.hasQueued:
		w.resize(w.size + bytes) // doubles the size in each round trip
	default: // in one round trip, goes half the way to the size at which the delay would be right; more would oscillate
		w.resize(w.size + min(max(int(int64(bytes)*int64(queue-delay)/int64(2*w.smoothed)), -bytes/2), bytes/2))
	}
	w.keepUp(bytes, opposite)
}

// keepUp grows a window that is clearly smaller than the peer's window for the opposite direction.
//
// Requests wait behind the node's own responses, so both windows see the sum of both queues. The first to fill its
// direction would keep that sum at the target, and the other would never grow. The larger window still obeys the delay,
// and the margin lets both shrink. Far above the target, this window obeys it too, since its direction may be the slower
// one. That bound allows for a peer that began later, and has mistaken the queue for a part of the round trip.
func (w *Window) keepUp(bytes, opposite int) {
	if w.smoothed-w.base <= 4*w.targetDelay() {
		w.resize(max(w.size, min(w.size+bytes/2, opposite-opposite/4)))
	}
}

// targetDelay returns the queueing delay that the window aims for.
func (w *Window) targetDelay() time.Duration { return max(w.queue, w.base/2) }

// measure updates the estimates of the round trip. A request weighs by its share of the window, but at least 1/8.
func (w *Window) measure(roundTrip time.Duration, bytes, opposite int) {
	if w.smoothed == 0 {
		w.smoothed, w.base = roundTrip, roundTrip
	}
	w.smoothed += (roundTrip - w.smoothed) / time.Duration(min(max(w.size/max(bytes, 1), 2), 8))
	isSmallest := w.size == w.least && w.inFlight <= w.least && opposite <= 2*w.least
	if w.smoothed < w.base || isSmallest && w.smoothed-w.base > w.targetDelay() {
		w.base = w.smoothed // a delay that remains at the smallest size has another cause
	}
}

// Inherit raises the size to half that of other, if their round trips differ by at most a factor of two. A window for a
// much nearer or farther peer is no estimate of the capacity.
func (w *Window) Inherit(other *Window) {
	if w.base <= 2*other.base && other.base <= 2*w.base {
		w.resize(max(w.size, other.size/2))
	}
}

// ForgetRoundTrips discards the measurements so far, and leaves the size as it is.
func (w *Window) ForgetRoundTrips() { w.smoothed, w.base = 0, 0 }

// TimedOut halves the size, because a request has had no response.
func (w *Window) TimedOut() { w.resize(w.size / 2) }

func (w *Window) resize(size int) { w.size = min(max(size, w.least), w.most) }
