package storetest_test

import (
	"context"
	"errors"
	"net/http/httptrace"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func put(ctx context.Context, t *testing.T, at *storetest.Node, want error, options ...client.Option) {
	t.Helper()
	if err := at.Client().Put(ctx, "x", 1, options...); !errors.Is(err, want) {
		t.Fatalf("a write at %s: %v, want %v", at.Address, err, want)
	}
}

func has(ctx context.Context, t *testing.T, at *storetest.Node, want bool) {
	t.Helper()
	if exists, err := at.Client().Get(ctx, "x", nil); exists != want || err != nil {
		t.Fatalf("%s has the key: %t, %v", at.Address, exists, err)
	}
}

func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func TestKill(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t), client.WithSession(t.Context())
	put(ctx, t, store.Nodes[0], nil)
	store.Nodes[1].Hang()
	for _, n := range store.Nodes {
		n.Kill()
	}
	put(briefly(t), t, store.Nodes[0], client.Unavailable)
	store.Heal()
	has(ctx, t, store.Nodes[1], true)
	store.Nodes[2].Stop()
	store.Nodes[2].Start()
	has(ctx, t, store.Nodes[2], true)
}

func TestPartition(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t), client.WithSession(t.Context())
	store.Partition(store.Nodes[0])
	put(ctx, t, store.Nodes[1], nil, client.WaitForMajority())
	behindCut := client.WithConsistency(briefly(t), client.Available)
	if _, err := store.Nodes[0].Client().Get(client.WithSession(behindCut, client.SessionState(ctx)), "x", nil); !errors.Is(err, client.Unavailable) {
		t.Errorf("a read of the session behind the cut: %v", err)
	}
	has(client.WithConsistency(t.Context(), client.Available), t, store.Nodes[0], false)
	store.Heal()
	has(ctx, t, store.Nodes[0], true)
	store.Partition(store.Nodes[1:]...) // a test may end during a partition
}

func TestHang(t *testing.T) {
	t.Parallel()
	node := storetest.New(t).Nodes[0]
	c := node.Client()
	if err := c.Put(t.Context(), "x", 1); err != nil {
		t.Fatal(err)
	}
	node.Hang()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteRequest: func(httptrace.WroteRequestInfo) { time.AfterFunc(200*time.Millisecond, cancel) },
	})
	if err := c.Put(ctx, "y", 2); !errors.Is(err, client.Unknown) {
		t.Errorf("a write at a node that hangs: %v", err)
	}
	node.Resume()
	has(t.Context(), t, node, true)
}
