package main

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
)

func TestLargeLocalCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("skipped in short mode: starts 48 nodes")
	}
	addresses, err := freeAddresses(48)
	if err != nil {
		t.Fatal(err)
	}
	c, err := newLocalCluster(httpnode.Config{Machine: core.Config{ShardCount: 16, Volatile: true}, Logger: slog.New(slog.DiscardHandler)}, addresses)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithTimeout(t.Context(), 3*time.Minute)
	if c.startNodes(ctx); !c.waitReady(ctx) {
		t.Errorf("the cluster is not ready: %s", c.nodes[0].Status().Unready)
	}
	stop()
	if err := c.wait(); err != nil {
		t.Error(err)
	}
}
