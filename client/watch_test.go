package client_test

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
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
		for late := time.Now().Add(20 * time.Second); !c.has(want); time.Sleep(time.Millisecond) {
			if time.Now().After(late) {
				t.Fatalf("the cache has %s, want %v", c.values, want)
			}
		}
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
