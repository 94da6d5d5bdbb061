package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// Parameters of the demo cluster.
const (
	demoNodes   = 6
	demoShards  = 2
	demoTimeout = 2 * time.Minute // time limit for the whole demo
)

var errDemo = errors.New("the demo got an unexpected response; see above")

func newDemoCommand(env environment) *cobra.Command {
	return &cobra.Command{
		Use:   "demo",
		Short: "Demonstrate the API on a six-node cluster, checking every response",
		Long: `demo starts a cluster of six nodes and two shards in this process, on free ports of 127.0.0.1. It sends a series of
requests, prints each as a curl command with its response, and checks the response. It exits with 1 at the first
unexpected response.`,
		Args: checkNoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return runDemo(cmd.Context(), env) },
	}
}

func runDemo(parent context.Context, env environment) error {
	ctx, stop := cancelOnSignal(parent)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, demoTimeout)
	defer cancel()
	begin := time.Now()
	logger := slog.New(slog.NewTextHandler(env.stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	shared := httpnode.Config{Logger: logger, Machine: core.Config{ShardCount: demoShards}}
	store, addresses, err := newClusterOnFreePorts(shared, demoNodes)
	if err != nil {
		return err
	}
	store.startNodes(ctx)
	if store.waitReady(ctx) {
		fmt.Fprintf(env.stdout, "%s in %s on %s to %s, ready in %.1f s\n",
			words.Counted(demoNodes, "node"), words.Counted(demoShards, "shard"), addresses[0], addresses[demoNodes-1], time.Since(begin).Seconds())
		t := newDemoClient(ctx, env.stdout, addresses)
		defer t.close()
		t.runAllSteps(store)
		if t.failed {
			err = errDemo
		}
	} else if ctx.Err() != nil {
		err = errors.New("the demo cluster did not become ready before the timeout or an interrupt")
	}
	cancel()
	return errors.Join(err, store.wait())
}

// newClusterOnFreePorts returns a local cluster on the first consecutive ports that it can listen on, and its addresses.
func newClusterOnFreePorts(shared httpnode.Config, count int) (*localCluster, []string, error) {
	const first, last = 8081, 60_000
	for port := first; port+count <= last; port += count {
		addresses := consecutiveLoopbackAddresses(port, count)
		store, err := newLocalCluster(shared, addresses)
		if _, cannotListen := errors.AsType[*net.OpError](err); !cannotListen {
			return store, addresses, err
		}
	}
	return nil, nil, fmt.Errorf("cannot find %d consecutive free ports between %d and %d on 127.0.0.1", count, first, last)
}

func consecutiveLoopbackAddresses(port, count int) []string {
	addresses := make([]string, count)
	for i := range addresses {
		addresses[i] = fmt.Sprintf("127.0.0.1:%d", port+i)
	}
	return addresses
}
