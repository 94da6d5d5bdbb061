//go:build linux

package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// TestBootstrap starts three nodes one by one.
func TestBootstrap(t *testing.T) {
	t.Parallel()
	addresses := loopbackAddresses(t, 3)
	c := newStoppedCluster(t, "", addresses, "LOG_LEVEL=debug") // without SHARD_COUNT: one shard
	c.start(t, 0)
	c.start(t, 1)
	forming := "Cluster is forming: 2 of 3 nodes seen; missing " + addresses[2]
	for i := range 2 {
		c.until(t, i, viewPath, func(r api.Response) bool { return r.Members["error"] == forming })
		api.RunCases(t, c.client, []string{c.url(i)}, nil, api.BeforeBootstrapCases(forming))
	}
	c.start(t, 2)
	c.waitServing(t)
	for i := range addresses {
		c.want(t, i, "GET", shardsPath+"shard-ids", "", 200, `{"message":"Shard IDs retrieved successfully","shard-ids":["1"]}`)
	}
	for _, p := range c.Nodes { // a node serves before it is ready
		poll.Until(t, "a node logs that it is ready", func() bool { return strings.Contains(p.Log(), `"msg":"node is ready"`) })
	}
	// SIGTERM right after a write: the acknowledged write must not be lost with the node.
	for i := range 2 {
		put := c.write(t, i, "PUT", keysPath+"last?w=1", `{"value":"of a node"}`)
		terminate(t, c.Nodes[i])
		if got := c.retry(t, 2, "GET", keysPath+"last", "", api.TokenHeader, put.Token()); got.Status != 200 {
			t.Errorf("GET of what node %d had acknowledged: %v", i+1, got)
		}
	}
	for i := range 2 {
		if log := c.Nodes[i].Log(); !strings.Contains(log, `"msg":"request"`) {
			t.Errorf("log of node %d is not JSON with every request at level debug:\n%s", i+1, log)
		}
	}
}

// TestShardCountMismatch gives two nodes different numbers of shards.
func TestShardCountMismatch(t *testing.T) {
	t.Parallel()
	c := newStoppedCluster(t, "", loopbackAddresses(t, 4))
	c.start(t, 0, "SHARD_COUNT=2")
	c.start(t, 1, "SHARD_COUNT=1")
	for i := range 2 {
		c.until(t, i, keysPath+"x", func(r api.Response) bool {
			sentence, _ := r.Members["error"].(string)
			return r.Status == 503 && strings.HasPrefix(sentence, "Cluster cannot form") && strings.Contains(sentence, "SHARD_COUNT")
		})
	}
}

// TestStandaloneNode starts a node with no setting except its listen address.
func TestStandaloneNode(t *testing.T) {
	address := loopbackAddresses(t, 1)[0]
	c := newStoppedCluster(t, "", []string{address})
	p := start(t, "LISTEN_ADDRESS="+address)
	c.until(t, 0, viewPath, func(r api.Response) bool { return r.Members["view"] == defaultAddress })
	c.want(t, 0, "PUT", keysPath+"x", `{"value":1}`, 201, `{"message":"Added successfully","causal-metadata":"*","shard-id":"1","replaced":false}`)
	terminate(t, p)
	if log := p.Log(); !strings.Contains(log, "SOCKET_ADDRESS is not set; running a single-node cluster on localhost:8085") {
		t.Errorf("log: %s", log)
	}
}

// TestShardsOfOneReplica starts two shards on two nodes. A reshard that would leave a shard without a node is refused.
func TestShardsOfOneReplica(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, "SHARD_COUNT=2", "SHARD_REPLICAS=1")
	shards := map[any]bool{}
	for i := range 20 {
		key := keysPath + strconv.Itoa(i)
		shards[c.write(t, 0, "PUT", key+"?quorum=true", `{"value":1}`).Members["shard-id"]] = true
		c.until(t, 1, key, isOK)
	}
	if len(shards) != 2 {
		t.Errorf("the keys are in the shards %v, want two", shards)
	}
	if r := c.retry(t, 0, "PUT", "/key-value-store-shard/reshard", `{"shard-count":3}`); r.Status != 400 || !strings.Contains(r.Text, "too few members") {
		t.Errorf("a reshard into three shards got %v", r)
	}
	wantExit(t, start(t, "SHARD_COUNT=2", "SHARD_REPLICAS=1"), exitUsage, "2 shards of one replica need at least 2 nodes")
}
