package main

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
)

// queue lets clients request a lease one after another, and requires that they all get it in that order. The first holds
// it for longer than a node holds a waiting request, so that the others have to keep their places.
func (p *pattern) queue(ctx context.Context, config remote.Store, until time.Time) {
	const (
		clients  = 4
		interval = 250 * time.Millisecond
		ttl      = time.Minute // it does not expire, so each release must wake the next client
	)
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	key := p.newKey("queue")
	var served, lastToken atomic.Int64
	concurrently(clients, func(i int) {
		s := newStore(config, nil) // a client that misses its ticket loses its place
		defer s.Close()
		time.Sleep(time.Duration(i) * interval)
		lease, err := s.Acquire(client.WithSession(ctx), key, i, ttl)
		if !p.succeeded(err) {
			p.fail("client %d has not got %s: %v", i+1, key, err)
			return
		}
		if place := served.Add(1); place != int64(i+1) {
			p.fail("client %d in the queue of %s has got it as number %d", i+1, key, place)
		}
		if last := lastToken.Swap(lease.FencingToken()); last >= lease.FencingToken() {
			p.fail("the fencing token of %s has gone from %d to %d", key, last, lease.FencingToken())
		}
		if i == 0 {
			time.Sleep(2 * clients * interval)
		}
		p.succeeded(lease.Release(ctx))
	})
}
