package watch

import (
	"context"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

// newWritesSignal is the notification from a long poll to the hub that a shard may have new writes. The hub closes the
// channel after it has fetched the writes and waited for batchDelay. The long poll then starts again.
type newWritesSignal chan struct{}

// startLongPolls starts one long poll per shard, so that new writes are detected immediately without busy polling. The
// returned function stops the polls.
func (h *Hub) startLongPolls(ctx context.Context, c *view.Configuration, to chan<- newWritesSignal) context.CancelFunc {
	ctx, cancel := context.WithCancel(ctx)
	if c == nil {
		return cancel
	}
	for i := range c.Shards {
		go h.longPoll(ctx, c, c.Shards[i].ID, to)
	}
	return cancel
}

// longPoll repeatedly waits for new writes on one shard. Whenever there may be some, it sends a newWritesSignal to the
// hub, and waits until that has fetched the writes.
func (h *Hub) longPoll(ctx context.Context, c *view.Configuration, id shard.ID, to chan<- newWritesSignal) {
	for _, now, _ := h.streamPosition(); ctx.Err() == nil; {
		known := now.known
		request := wire.Listing{Epoch: c.Epoch, Since: &wire.ChangesSince{
			Epoch: known.Epoch, Vector: known.Vector, Expired: known.Expired, Wait: true,
		}}
		// The fetch may start during the sync of the write, because its own response waits for that.
		answered := h.node.Poll(ctx, core.Request{Op: wire.OpList, Shard: id, Value: wire.AppendListing(nil, &request)})
		signal := make(newWritesSignal)
		select {
		case to <- signal:
		case <-ctx.Done():
		}
		select {
		case <-signal:
		case <-ctx.Done():
		}
		switch _, now, _ = h.streamPosition(); {
		case !answered:
			fetch.Sleep(ctx, retryDelay)
		case slices.Equal(now.known.Vector, known.Vector): // the same poll could return again immediately
			fetch.Sleep(ctx, maxBatchDelay)
		default:
			continue
		}
		_, now, _ = h.streamPosition()
	}
}

// drainSignals receives all pending notifications of new writes from the channel, without blocking, and appends them to
// the slice. One fetch of new writes then handles them together.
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
