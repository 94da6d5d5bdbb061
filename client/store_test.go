package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// open returns a client that is closed with the test. A simulated transport counts as an http.Transport.
func open(t *testing.T, config client.Config) *client.Store {
	t.Helper()
	if _, ok := config.Transport.(*http.Transport); !ok && config.Transport != nil {
		config.Transport = asHTTPTransport(config.Transport)
	}
	store, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	return store
}

type user struct {
	Name string
	Age  int
}

func TestStore(t *testing.T) {
	tier.Slow(t)
	nodes := storetest.Start(t, 4, 2).Nodes
	store := open(t, client.Config{Nodes: []string{nodes[0].Address}})
	ctx := client.WithSession(t.Context())
	want := map[string]any{"user/ada": user{"Ada", 36}, "user/bo": user{"Bo", 4}, "user/a b/%2F?": user{"C", 1}, "other": nil}
	if err := store.PutAll(ctx, want, client.WaitForMajority()); err != nil {
		t.Fatal(err)
	}
	var got user
	if exists, err := store.Get(ctx, "user/ada", &got); !exists || err != nil || got != want["user/ada"] {
		t.Errorf("user/ada is %+v %t %v", got, exists, err)
	}
	if exists, err := store.Get(ctx, "user/none", &got); exists || err != nil {
		t.Errorf("user/none exists: %t %v", exists, err)
	}
	var keys []string
	for key, err := range store.Keys(ctx, "user/") {
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, key)
	}
	if !slices.Equal(keys, []string{"user/a b/%2F?", "user/ada", "user/bo"}) {
		t.Errorf("keys: %q", keys)
	}
	if existed, err := store.Delete(ctx, "user/bo"); !existed || err != nil {
		t.Errorf("user/bo existed: %t %v", existed, err)
	}
	if existed, err := store.Delete(ctx, "user/bo"); existed || err != nil {
		t.Errorf("user/bo existed after it was deleted: %t %v", existed, err)
	}
	if err := store.Put(ctx, "user/dee", user{"Dee", 2}, client.TTL(90*time.Second+1)); err != nil {
		t.Error(err)
	}
	entries := map[string]time.Time{}
	for entry, err := range store.Entries(ctx, "user/") {
		if err != nil || json.Unmarshal(entry.Value, &got) != nil {
			t.Fatal(entry, err)
		}
		entries[got.Name] = entry.Expires
	}
	if left := time.Until(entries["Dee"]); len(entries) != 3 || left < 80*time.Second || left > 91*time.Second || !entries["Ada"].IsZero() {
		t.Errorf("entries: %v", entries)
	}
	values, err := store.GetAll(ctx, "other", "user/bo", "user/ada")
	if err != nil || string(values["other"]) != "null" || len(values) != 2 {
		t.Errorf("several keys: %s %v", slices.Collect(maps.Keys(values)), err)
	}
}

// TestSessions writes a value with one client and immediately reads it with another, at a different node. The reader
// continues the writer's session, so it must never miss the value.
func TestSessions(t *testing.T) {
	nodes := storetest.Start(t, 6, 2).Nodes
	writer, reader := nodes[0].Client(), nodes[5].Client()
	for i := range 300 {
		key := "news/" + strconv.Itoa(i%7)
		writing := client.WithSession(t.Context())
		if err := writer.Put(writing, key, i); err != nil {
			t.Fatal(err)
		}
		var got int
		if exists, err := reader.Get(client.WithSession(t.Context(), client.SessionState(writing)), key, &got); !exists || err != nil || got != i {
			t.Fatalf("%s is %d %t %v, want %d", key, got, exists, err, i)
		}
	}
}

// TestTwoStores checks the error for a Config that lists nodes of two different clusters.
func TestTwoStores(t *testing.T) {
	one, other := storetest.Start(t, 1, 1).Nodes, storetest.Start(t, 1, 1).Nodes
	store := open(t, client.Config{Nodes: []string{one[0].Address, other[0].Address}})
	var err error
	poll.Until(t, "a call to fail", func() bool {
		_, err = store.Get(t.Context(), "x", nil)
		return err != nil
	})
	if !errors.Is(err, client.Invalid) || !strings.Contains(err.Error(), "different clusters") {
		t.Error(err)
	}
}

// TestProxyChangesPath checks that the 404 for an unknown path counts as neither a successful write nor a missing key.
func TestProxyChangesPath(t *testing.T) {
	t.Parallel()
	node := storetest.Start(t, 1, 1).Nodes[0]
	proxy := httptest.NewServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.Address, Path: "/kv"}))
	defer proxy.Close()
	store := open(t, client.Config{Nodes: []string{proxy.URL}})
	if err := store.Put(t.Context(), "a", 1); !errors.Is(err, client.Invalid) {
		t.Errorf("Put returned %v, want Invalid", err)
	}
	if _, err := store.Get(t.Context(), "a", nil); !errors.Is(err, client.Invalid) {
		t.Errorf("Get returned %v, want Invalid", err)
	}
}

// TestNodesStop stops a node of each shard under load. No call may fail, and no write may be lost.
func TestNodesStop(t *testing.T) {
	nodes := storetest.Start(t, 6, 2).Nodes
	store := open(t, client.Config{Nodes: []string{nodes[0].Address, nodes[1].Address}})
	counts := make(chan int)
	over := make(chan struct{})
	for worker := range 4 {
		go func() {
			written := 0
			defer func() { counts <- written }()
			ctx := client.WithSession(context.Background())
			for i := 0; ; i++ {
				select {
				case <-over:
					return
				default:
				}
				key := fmt.Sprint("counter/", worker)
				if err := store.Put(ctx, key, i); err != nil {
					t.Error(err)
					return
				}
				written++
				var got int
				if exists, err := store.Get(ctx, key, &got); !exists || err != nil || got != i {
					t.Errorf("%s is %d %t %v after %d was written", key, got, exists, err, i)
					return
				}
			}
		}()
	}
	ofOtherShard := slices.IndexFunc(nodes, func(n *storetest.Node) bool { return n.Shard() != nodes[1].Shard() })
	nodes[1].Stop()
	nodes[ofOtherShard].Stop()
	close(over)
	for range 4 {
		if <-counts == 0 {
			t.Error("a client has written nothing")
		}
	}
}

// TestSnapshot takes snapshots larger than a page while another client repeatedly writes the first key and then the
// last.
func TestSnapshot(t *testing.T) {
	t.Parallel()
	nodes := storetest.Start(t, 4, 2)
	store, values := nodes.Client(), map[string]any{"a": 0, "z": 0}
	for i := range 1100 {
		values[fmt.Sprint("m", i)] = i
	}
	if err := store.PutAll(t.Context(), values); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func(writer *client.Store) {
		for i := 1; writer.Put(ctx, "a", i) == nil && writer.Put(ctx, "z", i) == nil; {
			i++
		}
	}(nodes.Client())
	for range 5 {
		all, err := store.Snapshot(ctx, "")
		if len(all) != len(values) {
			t.Fatalf("%d keys: %v", len(all), err)
		}
		var a, z int
		if err := errors.Join(all[0].Decode(&a), all[len(all)-1].Decode(&z)); err != nil || z > a {
			t.Errorf("z is %d, and a only %d: %v", z, a, err)
		}
	}
}
