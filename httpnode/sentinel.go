package httpnode

import (
	"context"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// news says that a shard may have changed. The hub closes it when it has looked, and rested.
type news chan struct{}

// post has one question wait for changes at each shard, so that news come at once and nobody asks in vain.
func (h *hub) post(ctx context.Context, c *view.Configuration, to chan<- news) context.CancelFunc {
	ctx, cancel := context.WithCancel(ctx)
	if c == nil {
		return cancel
	}
	for i := range c.Shards {
		go h.wait(ctx, c, c.Shards[i].ID, to)
	}
	return cancel
}

// wait notifies the hub when there may be something new in a shard, and asks again once the hub has looked.
func (h *hub) wait(ctx context.Context, c *view.Configuration, id shard.ID, to chan<- news) {
	for _, now, _ := h.here(); ctx.Err() == nil; {
		known := now.known
		question := wire.Listing{Epoch: c.Epoch, Since: &wire.Since{
			Epoch: known.Epoch, Vector: known.Vector, Expired: known.Expired, Wait: true,
		}}
		call := h.engine.pool.take()
		h.engine.exchange(ctx, call, core.Request{Op: wire.OpList, Shard: id, Value: wire.AppendListing(nil, &question)})
		answered := call.response.Status == wire.StatusAnswered
		call.release()
		told := make(news)
		select {
		case to <- told:
		case <-ctx.Done():
		}
		select {
		case <-told:
		case <-ctx.Done():
		}
		switch _, now, _ = h.here(); {
		case !answered:
			pause(ctx, hubLook)
		case slices.Equal(now.known.Vector, known.Vector): // the same question could get the same answer at once
			pause(ctx, hubRest)
		default:
			continue
		}
		_, now, _ = h.here()
	}
}

// gather adds the news that are there already: one look serves them all.
func gather(all []news, from <-chan news) []news {
	for {
		select {
		case n := <-from:
			all = append(all, n)
		default:
			return all
		}
	}
}
