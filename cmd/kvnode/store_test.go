//go:build linux

package main

import (
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// limits are smaller than a node's defaults.
var limits = api.SizeLimits{KeyLength: 50, ValueSize: 10_000}

// TestStore takes six processes through the API, and then through failures.
func TestStore(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newCluster(t, 6, `SHARD_COUNT="2"`, "IN_MEMORY=true",
		fmt.Sprint("MAX_KEY_LENGTH=", limits.KeyLength), fmt.Sprint("MAX_VALUE_SIZE=", limits.ValueSize))
	for _, part := range []struct {
		name string
		test func(*testing.T, *cluster)
	}{
		{"api", testAPI}, {"bad input", testBadInput}, {"values", testValues}, {"key bytes", testKeyBytes}, {"tokens", testTokens},
		{"causal reads", testCausalReads}, {"sessions", testSessions}, {"key counts", testKeyCounts},
		{"frozen node", testFrozenNode}, {"lost memory", testDataLoss}, {"all peers stopped", testPeersStopped},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.test(t, c) }) {
			return // later parts depend on this one
		}
	}
}

// keysIn returns one key in each of two shards, which it has written to all replicas.
func keysIn(t *testing.T, c *cluster, prefix string) (first, second string) {
	t.Helper()
	for i := 0; first == "" || second == ""; i++ {
		key := fmt.Sprintf("%s%d", prefix, i)
		switch c.write(t, 0, "PUT", keysPath+key+"?w=all", `{"value":0}`).Members["shard-id"] {
		case "1":
			first = key
		case "2":
			second = key
		}
	}
	return first, second
}

// testAPI plays every API script against a node of each shard, so that some requests are forwarded.
func testAPI(t *testing.T, c *cluster) {
	urls := c.urls()
	for _, i := range []int{0, 5} {
		for _, s := range api.SequencesForEveryNode() {
			t.Run(fmt.Sprintf("%s at node %d", s.Name, i+1), func(t *testing.T) {
				api.RunCases(t, c.client, urls[i:i+1], api.NodeVariables(c.Addresses, i), s.Cases)
			})
		}
	}
}

// testBadInput sends every invalid request to the nodes of each shard.
func testBadInput(t *testing.T, c *cluster) {
	urls := c.urls()
	for _, half := range [][]string{urls[:3], urls[3:]} {
		api.RunCases(t, c.client, half, nil, api.BadInputCases(limits))
	}
}

func testValues(t *testing.T, c *cluster) {
	api.RunCases(t, c.client, api.InterleaveShards(c.urls()), nil, api.JSONValueCases(limits))
}

func testKeyBytes(t *testing.T, c *cluster) {
	api.RunCases(t, c.client, api.InterleaveShards(c.urls()), nil, api.UnusualKeyCases(limits))
}

// testTokens checks that every replica returns the same token, and tests each way to send tokens.
func testTokens(t *testing.T, c *cluster) {
	for _, via := range []int{0, 5} {
		path := fmt.Sprintf("%stoken-%d", keysPath, via)
		put := c.write(t, via, "PUT", path, `{"value":1,"causal-metadata":null}`)
		for i := range c.Addresses {
			c.until(t, i, path, isOK)
			for _, body := range []string{"", `{"causal-metadata":"` + put.Token() + `"}`, `{}`} {
				if got := c.request(t, i, "GET", path, body); got.Token() != put.Token() {
					t.Errorf("GET %s at node %d: token %q, the PUT's is %q", body, i+1, got.Token(), put.Token())
				}
			}
		}
	}
	first, second := keysIn(t, c, "union-")
	a, b := c.write(t, 1, "PUT", keysPath+first, `{"value":1}`), c.write(t, 2, "PUT", keysPath+second, `{"value":2}`)
	one := c.request(t, 3, "GET", keysPath+first, "", api.TokenHeader, a.Token()+", "+b.Token())
	two := c.request(t, 4, "GET", keysPath+first, "", api.TokenHeader, b.Token(), api.TokenHeader, a.Token())
	if one.Status != 200 || one.Token() != two.Token() || one.Token() == a.Token() || one.Token() == b.Token() {
		t.Errorf("union: %v and %v", one, two)
	}
	if body := c.request(t, 3, "GET", keysPath+first, `{"causal-metadata":""}`, api.TokenHeader, b.Token()); body.Token() == one.Token() {
		t.Errorf("the header beats the body: %v", body)
	}
}

// testCausalReads hands a token from node to node, through keys of both shards.
func testCausalReads(t *testing.T, c *cluster) {
	first, second := keysIn(t, c, "chain-")
	token := ""
	for round := range 60 {
		key, other := first, second
		if round%2 == 1 {
			key, other = second, first
		}
		put := c.request(t, round%6, "PUT", keysPath+key, fmt.Sprintf(`{"value":%d}`, round), api.TokenHeader, token)
		if put.Status != 200 {
			t.Fatalf("round %d: %v", round, put)
		}
		token = put.Token()
		for _, node := range []int{(round + 1) % 6, (round + 3) % 6, (round + 5) % 6} {
			if got := c.request(t, node, "GET", keysPath+key, "", api.TokenHeader, token); got.Members["value"] != float64(round) {
				t.Fatalf("round %d at node %d: %v", round, node+1, got)
			}
			if got := c.request(t, node, "GET", keysPath+other, "", api.TokenHeader, token); round > 0 && got.Members["value"] != float64(round-1) {
				t.Fatalf("round %d at node %d, the key before: %v", round, node+1, got)
			}
		}
	}
}

// testKeyCounts checks that every node reports the same number of live keys.
func testKeyCounts(t *testing.T, c *cluster) {
	var keys [3]int
	for i := range 50 {
		put := c.write(t, i%6, "PUT", fmt.Sprintf("%scount-%d", keysPath, i), `{"value":1}`)
		keys[int(put.Members["shard-id"].(string)[0]-'0')]++
	}
	count := func(i, shard int) float64 {
		r := c.request(t, i, "GET", fmt.Sprintf("%sshard-id-key-count/%d", shardsPath, shard), "")
		n, ok := r.Members["shard-id-key-count"].(float64)
		if r.Status != 200 || !ok || len(r.Members) != 2 || r.Members["message"] != "Key count of shard ID retrieved successfully" {
			t.Errorf("key count: %v", r)
		}
		return n
	}
	// All nodes, in either shard, must converge on one count that includes the new keys.
	for shard := 1; shard <= 2; shard++ {
		c.until(t, 0, fmt.Sprintf("%sshard-id-key-count/%d", shardsPath, shard), func(api.Response) bool {
			first := count(0, shard)
			for i := range c.Addresses {
				if count(i, shard) != first {
					return false
				}
			}
			return first >= float64(keys[shard])
		})
	}
}
