package httpnode

import (
	"context"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// shardSignal is sent to the hub when a shard may have new writes. The hub closes the channel once it has fetched the
// writes and finished its batching delay, which lets the shard's long poll start again.
type shardSignal chan struct{}

// startLongPolls starts one long poll per shard, so that the hub learns of writes immediately without busy polling.
// The returned function stops them.
func (h *watchHub) startLongPolls(ctx context.Context, c *view.Configuration, to chan<- shardSignal) context.CancelFunc {
	ctx, cancel := context.WithCancel(ctx)
	if c == nil {
		return cancel
	}
	for i := range c.Shards {
		go h.longPoll(ctx, c, c.Shards[i].ID, to)
	}
	return cancel
}

// longPoll signals the hub whenever a shard may have new writes, and polls again once the hub has fetched them.
func (h *watchHub) longPoll(ctx context.Context, c *view.Configuration, id shard.ID, to chan<- shardSignal) {
	for _, now, _ := h.currentState(); ctx.Err() == nil; {
		known := now.known
		request := wire.Listing{Epoch: c.Epoch, Since: &wire.Since{
			Epoch: known.Epoch, Vector: known.Vector, Expired: known.Expired, Wait: true,
		}}
		call := h.engine.pool.newCall()
		h.engine.submit(ctx, call, core.Request{Op: wire.OpList, Shard: id, Value: wire.AppendListing(nil, &request)})
		answered := call.response.Status == wire.StatusAnswered
		call.release()
		signal := make(shardSignal)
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

// drainSignals appends the signals that are already pending, so that one fetch serves them all.
func drainSignals(all []shardSignal, from <-chan shardSignal) []shardSignal {
	for {
		select {
		case n := <-from:
			all = append(all, n)
		default:
			return all
		}
	}
}
