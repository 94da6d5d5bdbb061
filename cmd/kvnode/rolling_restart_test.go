//go:build linux

package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestRestartsInTurns performs a rolling restart of a cluster in memory, restarting each node as soon as the previous
// one is ready. No key may be lost, and clients of the other nodes must see no errors.
func TestRestartsInTurns(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newCluster(t, 4, "SHARD_COUNT=2")
	const keys = 400
	path := func(i int) string { return fmt.Sprintf("%sturn-%d", keysPath, i) }
	for i := range keys {
		c.write(t, i%4, "PUT", path(i)+"?w=1", `{"value":0}`)
	}
	for i := range c.Addresses {
		ctx, end := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		for other := range c.Addresses {
			if other == i {
				continue
			}
			clients.Go(func() {
				for k := other; ctx.Err() == nil; k += 4 {
					if a, err := c.try(other, "PUT", path(k%keys), `{"value":1}`); err != nil || a.Status != 200 {
						t.Errorf("PUT at node %d while node %d is restarted: %v, %v", other+1, i+1, a, err)
						return
					}
				}
			})
		}
		terminate(t, c.Nodes[i])
		c.start(t, i)
		c.waitReady(t, i)
		end()
		clients.Wait()
	}
	for i := range keys {
		if a := c.request(t, i%4, "GET", path(i), ""); a.Status != 200 {
			t.Fatalf("key %d: %v", i, a)
		}
	}
}

// TestAbandonedWrite lets a client abandon a write to a paused node, and write the key at another node. The first
// write must not take effect when the node resumes, whether it was sent to that node directly or forwarded to it.
func TestAbandonedWrite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, "SHARD_COUNT=2")
	const other, sibling, paused = 0, 2, 3 // nodes 2 and 3 are shard 2
	const writes = 8                       // a forwarded write goes to one of two replicas
	_, key := keysIn(t, c, "given-up-")
	waiting := func() int { return statusOf(t, c.request(t, other, "GET", "/sequitur/status", "")).Waiting }
	sendSignal(t, c.Nodes[paused], syscall.SIGSTOP)

	ctx, abandon := context.WithCancel(t.Context())
	defer abandon()
	var clients sync.WaitGroup
	var sent, answered atomic.Int64
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { sent.Add(1) }}
	transport := new(http.Transport)
	client := api.NewClient(httptrace.WithClientTrace(ctx, trace), transport)
	for range writes {
		for _, at := range []int{paused, other} {
			clients.Go(func() {
				if _, err := client.Send(c.url(at), "PUT", keysPath+key, `{"value":"old"}`); err == nil {
					answered.Add(1)
				} else if ctx.Err() == nil {
					t.Error(err)
				}
			})
		}
	}
	poll.Until(t, "all writes are sent, and forwarded", func() bool {
		return sent.Load() == 2*writes && int(answered.Load())+waiting() >= writes
	})
	abandon()
	clients.Wait()
	transport.CloseIdleConnections()

	// The running nodes may still execute an abandoned write. The new write follows them on the same link.
	poll.Until(t, "no write waits at the forwarding node", func() bool { return waiting() == 0 })
	for _, i := range []int{other, sibling} {
		c.untilView(t, i, c.viewWithout(paused))
	}
	put := c.write(t, other, "PUT", keysPath+key, `{"value":"new"}`)
	sendSignal(t, c.Nodes[paused], syscall.SIGCONT)
	c.waitServing(t)
	for i := range c.Addresses {
		if got := c.retry(t, i, "GET", keysPath+key, "", api.TokenHeader, put.Token()); got.Members["value"] != "new" {
			t.Errorf("GET at node %d: %v", i+1, got)
		}
	}
}
