package client

import (
	"context"
	"sync"
	"time"
)

// A write must have arrived completely by its deadline, the parameter until. Otherwise bytes that are still buffered
// when the client gives up could overwrite a later write. A large body on a slow link needs a later deadline, but every
// extension also delays the failover after an unknown outcome. So the client extends it only by what it has measured.

// minMeasuredBody is the size of the smallest body whose request is taken to measure the speed of the link.
const minMeasuredBody = 16 << 10

// uploadTimer estimates how long it takes to send the body of a write. The zero value assumes no delay.
type uploadTimer struct {
	mu      sync.Mutex
	perByte float64 // in nanoseconds
}

// record records that an attempt with a body of size bytes took the given time. A failure may have ended the upload
// early, so it can only raise the estimate.
func (u *uploadTimer) record(size int, took time.Duration, succeeded bool) {
	if size < minMeasuredBody {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if perByte := float64(took) / float64(size); succeeded || perByte > u.perByte {
		u.perByte = perByte
	}
}

// allowance returns the time to allow for a body of size bytes, in addition to maxWriteDelay. It never lets the write
// take effect after the deadline of ctx.
func (u *uploadTimer) allowance(ctx context.Context, size int) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	deadline, _ := ctx.Deadline()                                // every call has one
	left := time.Until(deadline) - maxWriteDelay - 2*time.Second // for the node's clock, and for forwarding
	return max(0, min(time.Duration(2*u.perByte*float64(size)), left))
}
