package httpnode

import "time"

// A node is busy if it has received busyRequests requests within busyPeriod.
const (
	busyRequests = 4
	busyPeriod   = time.Millisecond
)

// requestRate distinguishes occasional requests from those of a busy node.
type requestRate struct {
	busyUntil [busyRequests]time.Duration // for each recent request, its time plus busyPeriod
	oldest    int
}

// note records a request at the monotonic time now, and reports whether the node was busy before it.
func (r *requestRate) note(now time.Duration) (busy bool) {
	busy = now < r.busyUntil[r.oldest]
	r.busyUntil[r.oldest], r.oldest = now+busyPeriod, (r.oldest+1)%busyRequests
	return busy
}
