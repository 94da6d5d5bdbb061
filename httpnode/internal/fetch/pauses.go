package fetch

import (
	"context"
	"time"
)

const (
	throttleFactor = 4
	// MaxThrottle is the longest pause of Throttle.
	MaxThrottle = 15 * time.Millisecond

	// WatermarkSettleTime is how long the watermark can still rise after a node has paused tombstone collection: a few
	// heartbeats. A scan that starts earlier may miss deletions, and then fails.
	WatermarkSettleTime = 1500 * time.Millisecond
)

// Throttle pauses after a request to a shard, in proportion to the time that it took, to leave time for other requests.
// On busy nodes the requests take longer, and so do the pauses.
func Throttle(ctx context.Context, took time.Duration) {
	Sleep(ctx, min(throttleFactor*took, MaxThrottle))
}

// Sleep returns after d, or when ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
