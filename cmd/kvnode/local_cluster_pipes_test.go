package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestLargeLocalCluster(t *testing.T) {
	tier.Long(t)
	// The nodes share the processors with other tests. With the default timeouts they would take the resulting delays
	// for failures, and the pings and elections would add to the load.
	machine := core.Config{
		ShardCount: 16, Volatile: true,
		HeartbeatInterval: 2 * time.Second, RetryInterval: 4 * time.Second,
		SuspectAfter: 20 * time.Second, ForwardTimeout: 20 * time.Second,
	}
	config := httpnode.Config{Machine: machine, Logger: slog.New(slog.DiscardHandler)}
	addresses := ports.For(t, 48)
	c, err := newLocalCluster(config, addresses)
	if err != nil {
		t.Fatal(err)
	}
	c.startNodes(t.Context())
	t.Cleanup(func() {
		if err := c.wait(); err != nil {
			t.Error(err)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	if !c.waitReady(ctx) {
		t.Fatalf("the cluster is not ready: %s", c.nodes[0].Status().Unready)
	}
	testTokenSize(t, addresses)
}

// testTokenSize writes through every node and to the log of every shard, in one cookie session. Its token must name only
// the current replicas and logs, also after a reshard, and so fit into a cookie with 100 nodes.
func testTokenSize(t *testing.T, addresses []string) {
	const cookieRoom = 4000      // 4 KiB less the name and the attributes
	jar, _ := cookiejar.New(nil) // never fails
	web := &http.Client{Jar: jar, Transport: new(http.Transport)}
	defer web.CloseIdleConnections()
	var seen causal.Context
	send := func(node int, method, path, body string) {
		t.Helper()
		url := "http://" + addresses[node%len(addresses)] + path
		var text string
		poll.UntilNil(t, method+" "+path, func() error {
			response, answer, err := sendRequest(t.Context(), web, method, url, body, "", 1<<20)
			if err != nil {
				return err
			}
			if response.StatusCode/100 != 2 {
				return fmt.Errorf("status %d: %s", response.StatusCode, answer)
			}
			text = response.Header.Get(tokenHeader)
			return nil
		})
		if len(text) > cookieRoom {
			t.Fatalf("%s %s: token of %d bytes", method, path, len(text))
		}
		if raw, _ := base64.RawURLEncoding.DecodeString(text); len(raw) > 0 {
			seen = causal.ReadContext(new(codec.NewReader(raw[1+8:])), nil) // after the version and the cluster id
		}
	}
	writeEverywhere := func(shards int) {
		t.Helper()
		for i, deadline := 0, time.Now().Add(poll.Timeout); i < 10*len(addresses) || len(seen.Vector) != len(addresses)+shards; i++ {
			if time.Now().After(deadline) {
				t.Fatalf("the token has %d entries, want one for each of %d nodes and %d shards", len(seen.Vector), len(addresses), shards)
			}
			send(i, http.MethodPut, fmt.Sprintf("/key-value-store/k%d?session=cookie", i), `{"value":1}`)
			send(i, http.MethodPost, fmt.Sprint("/key-value-store/n", i), `{"add":1,"min":0}`)
		}
	}
	writeEverywhere(16)
	send(0, http.MethodPut, "/key-value-store-shard/reshard", `{"shard-count":12}`)
	writeEverywhere(12)

	// Reshards stop at 380 replica ids, and a shard has at least two nodes. Let each node have made 30 billion writes,
	// and each log have the highest possible position.
	seen.Vector = nil
	for id := range causal.ReplicaID(380) {
		seen.Vector = append(seen.Vector, causal.Dot{Replica: id + 1, Seq: []uint64{30e9, 30e9, 1<<64 - 1}[id%3]})
	}
	text, _ := token.NewCodec(1, token.Secret{}).Append(nil, nil, seen)
	if t.Logf("the longest token of 100 nodes has %d bytes", len(text)); len(text) > cookieRoom {
		t.Errorf("a cookie holds only %d bytes", cookieRoom)
	}
}
