package client_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// cache is the cache example of docs/store/clients.md, line by line.
type cache struct {
	mu     sync.RWMutex
	values map[string]json.RawMessage
}

func (c *cache) keep(ctx context.Context, store *client.Store) error {
	for step, err := range store.Watch(ctx, "price/") {
		if err != nil {
			return err
		}
		c.mu.Lock()
		if step.All {
			c.values = map[string]json.RawMessage{}
		}
		for _, change := range step.Changes {
			if change.Deleted {
				delete(c.values, change.Key)
			} else {
				c.values[change.Key] = change.Value
			}
		}
		c.mu.Unlock()
	}
	return ctx.Err()
}

func (c *cache) has(want map[string]string) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	got := map[string]string{}
	for key, value := range c.values {
		got[key] = string(value)
	}
	return c.values != nil && maps.Equal(got, want)
}

func TestCache(t *testing.T) {
	nodes := storetest.Start(t, 4, 2).Nodes
	store := open(t, client.Config{Nodes: []string{nodes[0].Address}})
	ctx, cancel := context.WithCancel(client.WithSession(t.Context()))
	var c cache
	ended := make(chan error)
	go func() { ended <- c.keep(ctx, store) }()
	want := map[string]string{}
	check := func() {
		t.Helper()
		poll.Until(t, fmt.Sprint("the cache to have ", want), func() bool { return c.has(want) })
	}
	check()
	for i, key := range []string{"price/tea", "price/rice", "price/salt", "price/tea"} {
		if err := store.Put(ctx, key, i); err != nil {
			t.Fatal(err)
		}
		want[key] = string(rune('0' + i))
		check()
	}
	if _, err := store.Delete(ctx, "price/rice"); err != nil {
		t.Fatal(err)
	}
	delete(want, "price/rice")
	check()
	cancel()
	if err := <-ended; err == nil {
		t.Error("the cache ends without a reason")
	}
}

// A watch continues while another shard is down, although the cluster has had a transaction. It can also resume then.
func TestWatchWhileOtherShardIsDown(t *testing.T) {
	for name, test := range map[string]struct {
		first   int  // the node at which the watch begins
		updates int  // writes that it reports before the shard fails
		token   bool // it is then disconnected, and resumes with a mere token
		loses   bool // the event of the next write is in flight at the disconnection
	}{
		"connected":             {},
		"resumed elsewhere":     {first: 2},
		"resumed with a token":  {updates: 2, token: true},
		"with an earlier token": {updates: 2, token: true, loses: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := storetest.Start(t, 4, 2).Nodes
			slices.SortFunc(nodes, func(a, b *storetest.Node) int { return a.Shard() - b.Shard() })
			ctx, cancel := context.WithTimeout(client.WithSession(t.Context()), 30*time.Second)
			defer cancel()
			var changes []client.Part
			for i := range 10 {
				changes = append(changes, client.Put(fmt.Sprint("other/", i), i))
			}
			if _, err := nodes[0].Client().Write(ctx, changes...); err != nil {
				t.Fatal(err)
			}
			key := keyInShard(nodes[0].Shard(), 2)
			proxy := &switchingTransport{trimsID: test.token}
			proxy.target.Store(&nodes[test.first].Address)
			watcher, written := open(t, client.Config{Nodes: []string{"proxy:1"}, Transport: proxy}), 0
			for _, err := range watcher.Watch(ctx, key) {
				if err != nil {
					t.Fatal(err)
				}
				if written > test.updates {
					return
				}
				if written == test.updates {
					proxy.target.Store(&nodes[0].Address)
					nodes[2].Kill()
					nodes[3].Kill()
					if test.token && !test.loses {
						proxy.stream.Load().Body.Close()
					}
				}
				written++
				if err := nodes[0].Client().Put(client.WithSession(ctx), key, written); err != nil {
					t.Fatal(err)
				}
				if written > test.updates && test.loses {
					proxy.closeAfter(`"key"`)
				}
			}
			t.Error("the watch did not report the write")
		})
	}
}

// A watch of named keys stays up to date without the other shard, although that has half of the members.
func TestWatchOfKeysIgnoresOtherShard(t *testing.T) {
	t.Parallel()
	nodes := storetest.Start(t, 4, 2).Nodes
	slices.SortFunc(nodes, func(a, b *storetest.Node) int { return a.Shard() - b.Shard() })
	watcher := nodes[0].Client().NewWatcher(client.WatchConfig{Keys: []string{keyInShard(nodes[0].Shard(), 2)}})
	nodes[2].Kill()
	nodes[3].Kill()
	killed := time.Now()
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for _, err := range watcher.Steps(t.Context()) {
			if err != nil {
				t.Error(err)
			}
		}
	})
	poll.Until(t, "the watch to be newer than the failure", func() bool { return watcher.Age() < time.Since(killed)-500*time.Millisecond })
}

// keyInShard returns a key that belongs to the given shard of a new cluster with count shards.
func keyInShard(number, count int) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint("price/", i); shard.InitialLayout(count).Owner(shard.SlotOf(key)) == shard.ID(number) {
			return key
		}
	}
}

// switchingTransport sends every request to the node at target, like a load balancer.
type switchingTransport struct {
	target  atomic.Pointer[string]
	trimsID bool                          // reduce Last-Event-ID to its token
	stream  atomic.Pointer[http.Response] // the response to the last watch
}

func (s *switchingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Host, r.Close = *s.target.Load(), true
	if id := r.Header.Get("Last-Event-ID"); id != "" && s.trimsID {
		r.Header.Set("Last-Event-ID", strings.Split(id, ",")[0])
	}
	response, err := http.DefaultTransport.RoundTrip(r)
	if r.Header.Get("Accept") == "text/event-stream" {
		s.stream.Store(response)
	}
	return response, err
}

// closeAfter discards the stream up to a line that contains text, and closes it.
func (s *switchingTransport) closeAfter(text string) {
	body := s.stream.Load().Body
	defer body.Close()
	for lines := bufio.NewScanner(body); lines.Scan(); {
		if strings.Contains(lines.Text(), text) {
			return
		}
	}
}

// Programs may have literals of Step without field names, which another field would break.
var _ = client.Step(struct {
	All     bool
	Changes []client.Change
}{})
