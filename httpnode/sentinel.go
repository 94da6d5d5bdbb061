package httpnode

import (
	"context"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// shardSignal says that a shard may have changed. The hub closes it when it has looked, and rested.
type shardSignal chan struct{}

// startLongPolls has one question wait for changes at each shard, so that news come at once and nobody asks in vain.
func (h *hub) startLongPolls(ctx context.Context, c *view.Configuration, to chan<- shardSignal) context.CancelFunc {
	ctx, cancel := context.WithCancel(ctx)
	if c == nil {
		return cancel
	}
	for i := range c.Shards {
		go h.longPoll(ctx, c, c.Shards[i].ID, to)
	}
	return cancel
}

// longPoll notifies the hub when there may be something new in a shard, and asks again once the hub has looked.
func (h *hub) longPoll(ctx context.Context, c *view.Configuration, id shard.ID, to chan<- shardSignal) {
	for _, now, _ := h.current(); ctx.Err() == nil; {
		known := now.known
		question := wire.Listing{Epoch: c.Epoch, Since: &wire.Since{
			Epoch: known.Epoch, Vector: known.Vector, Expired: known.Expired, Wait: true,
		}}
		call := h.engine.pool.take()
		h.engine.exchange(ctx, call, core.Request{Op: wire.OpList, Shard: id, Value: wire.AppendListing(nil, &question)})
		answered := call.response.Status == wire.StatusAnswered
		call.release()
		told := make(shardSignal)
		select {
		case to <- told:
		case <-ctx.Done():
		}
		select {
		case <-told:
		case <-ctx.Done():
		}
		switch _, now, _ = h.current(); {
		case !answered:
			pause(ctx, hubRetryDelay)
		case slices.Equal(now.known.Vector, known.Vector): // the same question could get the same answer at once
			pause(ctx, hubBatchDelay)
		default:
			continue
		}
		_, now, _ = h.current()
	}
}

// drainSignals adds the news that are there already: one look serves them all.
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
