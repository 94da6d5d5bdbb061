//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
	"github.com/sequitur-kv/sequitur/internal/test/relay"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestStatus checks the status of a healthy cluster, and of one that lost a node.
func TestStatus(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, "SHARD_COUNT=2")
	want := []string{"  shard  node             up   keys  replicas behind  waiting  release  note"}
	for i, shard := range []string{"1", "1", "2", "2"} {
		want = append(want, "  "+shard+"      "+c.Addresses[i]+"  yes  0     0                0        "+release.Current.String())
	}
	output := wantStatus(t, c.Addresses[1], exitOK, " epoch 1, 4 nodes, 2 shards, in memory, leader 127.0.1.")
	lines := strings.Split(strings.ReplaceAll(output, "    leader\n", "\n"), "\n")
	if !slices.Equal(lines[1:], append(want, "")) {
		t.Errorf("got\n%s\nwant the table\n%s", output, strings.Join(want, "\n"))
	}

	terminate(t, c.Nodes[3])
	poll.Until(t, "the node counts as down", func() bool {
		code, stdout, stderr := execute(t.Context(), nil, "status", "--json", c.Addresses[0])
		if code == exitFailed && strings.Contains(stderr, c.Addresses[0]+" did not respond: timed out") {
			return false
		}
		var report clusterStatus
		err := json.Unmarshal([]byte(stdout), &report)
		if err != nil || code != exitFailed || report.Serving || report.Nodes[3].Status != nil || !strings.Contains(stderr, "not every node is ready") {
			t.Fatalf("exit code %d, %v\n%s%s", code, err, stdout, stderr)
		}
		return !report.Nodes[3].Up
	})
	wantStatus(t, c.Addresses[0], exitFailed, c.Addresses[3]+"  no   –     –                –        "+release.Current.String()+"    down ")
}

// newDeafCluster starts three nodes, of which the first then receives nothing from its peers. Their network acts like a
// proxy that supports no upgrades, so they cannot reverse a connection. The addresses are those of the relays.
func newDeafCluster(t *testing.T) (*cluster, *relay.Network) {
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	network := relay.New(ctx)
	network.Refuse("Sequitur-Query: reverse")
	c := newStoppedCluster(t, "", ports.For(t, 3), "SHARD_COUNT=1")
	for i, address := range c.Addresses {
		advertised, err := network.AddServer(address, min(i, 1))
		if err != nil {
			t.Fatal(err)
		}
		c.Advertised = append(c.Advertised, advertised)
	}
	c.View = c.Advertised
	for i := range c.Addresses {
		c.start(t, i)
	}
	c.waitReady(t)
	network.Block(1, 0)
	c.Addresses = c.Advertised
	return c, network
}

// TestStatusNamesDeafNode asks each node of a cluster in which one node receives nothing from its peers.
func TestStatusNamesDeafNode(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c, _ := newDeafCluster(t)
	deaf := c.Addresses[0]
	for _, address := range c.Addresses {
		wantStatus(t, address, exitFailed, "the cluster has 3 problems",
			"\nproblem (no-quorum): "+deaf+" has no quorum of shard 1",
			"\nproblem (one-way-link): the link from "+c.Addresses[1]+" to "+deaf+" is down",
			"\nproblem (one-way-link): the link from "+c.Addresses[2]+" to "+deaf+" is down")
	}
	poll.UntilNil(t, "the problem in JSON", func() error {
		code, stdout, _ := execute(t.Context(), nil, "status", "--json", deaf)
		var report struct{ Problems []map[string]any }
		err := json.Unmarshal([]byte(stdout), &report)
		found := slices.ContainsFunc(report.Problems, func(p map[string]any) bool {
			return p["kind"] == "no-quorum" && p["shard-id"] == "1" && slices.Equal(p["observed-by"].([]any), []any{deaf})
		})
		if code != exitFailed || !found {
			return errors.Join(err, fmt.Errorf("exit code %d\n%s", code, stdout))
		}
		return nil
	})
}
