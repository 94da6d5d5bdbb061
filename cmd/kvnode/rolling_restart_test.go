//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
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
		if a := c.request(t, i%4, "PUT", path(i), `{"value":0}`); a.Status != 201 {
			t.Fatalf("key %d: %v", i, a)
		}
	}
	for i := range c.addresses {
		ctx, end := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		for other := range c.addresses {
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
		c.processes[i].terminate(t)
		c.start(t, i)
		c.until(t, 30*time.Second, i, "/readyz", func(a api.Response) bool { return a.Status == 200 })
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
	first, second := keysIn(t, c, "given-up-")
	shard := c.request(t, 3, "GET", shardsPath+"node-shard-id", "").Members["shard-id"]
	key, other := second, 0
	if shard == "1" {
		key = first
	}
	for c.request(t, other, "GET", shardsPath+"node-shard-id", "").Members["shard-id"] == shard {
		other++
	}
	sibling := 0
	for sibling == other || c.request(t, sibling, "GET", shardsPath+"node-shard-id", "").Members["shard-id"] != shard {
		sibling++
	}
	c.processes[3].signal(t, syscall.SIGSTOP)
	ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
	defer cancel()
	var clients sync.WaitGroup
	for range 8 { // a forwarded write goes to one of two replicas
		for _, at := range []int{3, other} {
			clients.Go(func() {
				request, err := http.NewRequestWithContext(ctx, http.MethodPut, c.url(at)+keysPath+key, strings.NewReader(`{"value":"old"}`))
				if err != nil {
					t.Error(err)
					return
				}
				answer, err := http.DefaultClient.Do(request)
				if err == nil {
					answer.Body.Close()
				} else if !errors.Is(err, context.DeadlineExceeded) {
					t.Error(err)
				}
			})
		}
	}
	clients.Wait()
	http.DefaultClient.CloseIdleConnections()
	put := c.request(t, sibling, "PUT", keysPath+key, `{"value":"new"}`)
	c.untilView(t, sibling, c.viewWithout(3))
	c.processes[3].signal(t, syscall.SIGCONT)
	c.untilView(t, sibling, c.viewWithout())
	for i := range c.addresses {
		if got := c.request(t, i, "GET", keysPath+key, "", api.TokenHeader, put.Token()); got.Members["value"] != "new" {
			t.Errorf("GET at node %d: %v", i+1, got)
		}
	}
}
