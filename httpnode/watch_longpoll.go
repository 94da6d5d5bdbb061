package httpnode

import (
	"context"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newWritesSignal is the notification from a long poll to the watchHub that a shard may have new writes. The watchHub
// closes the channel after it has fetched the writes and waited for batchDelay. The long poll then starts again.
type newWritesSignal chan struct{}

// startLongPolls starts one long poll per shard, so that new writes are detected immediately without busy polling. The
// returned function stops the polls.
func (h *watchHub) startLongPolls(ctx context.Context, c *view.Configuration, to chan<- newWritesSignal) context.CancelFunc {
	ctx, cancel := context.WithCancel(ctx)
	if c == nil {
		return cancel
	}
	for i := range c.Shards {
		go h.longPoll(ctx, c, c.Shards[i].ID, to)
	}
	return cancel
}

// longPoll repeatedly waits for new writes on one shard. Each time it sends a signal on the channel to, and waits until
// the receiver has fetched the writes.
func (h *watchHub) longPoll(ctx context.Context, c *view.Configuration, id shard.ID, to chan<- newWritesSignal) {
	for _, now, _ := h.currentState(); ctx.Err() == nil; {
		known := now.known
		request := wire.Listing{Epoch: c.Epoch, Since: &wire.Since{
			Epoch: known.Epoch, Vector: known.Vector, Expired: known.Expired, Wait: true,
		}}
		call := h.engine.pool.newCall()
		h.engine.submit(ctx, call, core.Request{Op: wire.OpList, Shard: id, Value: wire.AppendListing(nil, &request)})
		answered := call.response.Status == wire.StatusAnswered
		call.release()
		signal := make(newWritesSignal)
		select {
		case to <- signal:
		case <-ctx.Done():
		}
		select {
		case <-signal:
		case <-ctx.Done():
		}
		switch _, now, _ = h.currentState(); {
		case !answered:
			sleepUnlessDone(ctx, hubRetryDelay)
		case slices.Equal(now.known.Vector, known.Vector): // the same poll could return again immediately
			sleepUnlessDone(ctx, hubBatchDelay)
		default:
			continue
		}
		_, now, _ = h.currentState()
	}
}

// drainSignals receives, without blocking, all signals that are waiting on from and appends them to all. One fetch of
// new writes then handles them together.
func drainSignals(all []newWritesSignal, from <-chan newWritesSignal) []newWritesSignal {
	for {
		select {
		case n := <-from:
			all = append(all, n)
		default:
			return all
		}
	}
}
