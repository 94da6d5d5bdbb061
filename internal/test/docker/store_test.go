//go:build docker

package docker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
)

// TestStore starts six containers, tests the API, and then injects faults. The subtests run in order, and each
// depends on the state that the previous one leaves.
func TestStore(t *testing.T) {
	c := newCluster(t)
	for _, part := range []struct {
		name string
		test func(*testing.T, *cluster)
	}{
		{"forming", testForming}, {"api", testAPI}, {"bad input", testBadInput}, {"values", testValues}, {"key bytes", testKeyBytes},
		{"tokens", testTokens}, {"causality", testCausality}, {"key counts", testKeyCounts}, {"health", testHealth},
		{"disconnected node", testDisconnected}, {"two sides", testTwoSides}, {"paused node", testPaused},
		{"stopped node", testStopped}, {"killed node", testKilled}, {"alone", testAlone},
		{"seventh node", testSeventh}, {"reshard", testReshard}, {"deleted nodes", testDeleted}, {"end", testEnd},
	} {
		t.Run(part.name, func(t *testing.T) { part.test(t, c) })
		if t.Failed() {
			return
		}
	}
}

// testForming tests bootstrap: it starts four nodes, checks that they wait, and then starts the last two.
func testForming(t *testing.T, c *cluster) {
	const first = 4
	for i := range first {
		c.start(t, i)
	}
	sentence := "Cluster is forming: 4 of 6 nodes seen; missing " + strings.Join(c.addresses[first:], ", ")
	for i := range first {
		c.PollUntil(t, c.urls[i], api.ViewPath, func(a api.Response) bool { return a.Members["error"] == sentence })
	}
	api.RunCases(t, c.Client, c.urls[:1], nil, api.BeforeBootstrapCases(sentence))
	begin := time.Now()
	for i := first; i < nodes; i++ {
		c.start(t, i)
	}
	for _, url := range c.urls {
		c.PollUntil(t, url, api.ViewPath, func(a api.Response) bool { return a.Members["view"] == c.view() })
	}
	t.Logf("formed %.1f s after the last nodes were started", time.Since(begin).Seconds())
	for _, url := range c.urls {
		c.PollUntil(t, url, "/readyz", func(a api.Response) bool { return a.Status == 200 })
	}
}

func testAPI(t *testing.T, c *cluster) {
	for i, url := range c.urls {
		for _, s := range api.SequencesForEveryNode() {
			t.Run(fmt.Sprintf("%s at node %d", s.Name, i+1), func(t *testing.T) {
				api.RunCases(t, c.Client, []string{url}, api.NodeVariables(c.addresses, i), s.Cases)
			})
		}
	}
}

// limits are a node's default limits.
var limits = api.SizeLimits{KeyLength: 1024, ValueSize: 1 << 20}

// testBadInput sends every bad request to a node of each shard, so that one of them forwards key requests unless it
// rejects them first.
func testBadInput(t *testing.T, c *cluster) {
	for _, half := range [][]string{c.urls[:nodes/2], c.urls[nodes/2:]} {
		api.RunCases(t, c.Client, half, nil, api.BadInputCases(limits))
	}
}

func testValues(t *testing.T, c *cluster) {
	api.RunCases(t, c.Client, api.InterleaveShards(c.urls), nil, api.JSONValueCases(limits))
}

func testKeyBytes(t *testing.T, c *cluster) {
	api.RunCases(t, c.Client, api.InterleaveShards(c.urls), nil, api.UnusualKeyCases(limits))
}

// testTokens checks that every node returns exactly the token of the PUT.
func testTokens(t *testing.T, c *cluster) {
	for i, via := range c.urls {
		path := fmt.Sprintf("%stoken-%d", api.KeysPath, i)
		put := c.MustSend(t, via, "PUT", path, `{"value":1,"causal-metadata":null}`)
		for _, url := range c.urls {
			c.PollUntil(t, url, path, func(a api.Response) bool { return a.Status == 200 && a.Token() == put.Token() })
			for _, body := range []string{`{}`, `{"causal-metadata":"` + put.Token() + `"}`} {
				if got := c.MustSend(t, url, "GET", path, body); got.Token() != put.Token() {
					t.Errorf("GET %s at %s: token %q, the PUT's is %q", body, url, got.Token(), put.Token())
				}
			}
		}
	}
}

// testCausality hands one token from node to node, through keys of both shards.
func testCausality(t *testing.T, c *cluster) {
	first, second := c.keys(t, c.urls[0], "chain")
	token := ""
	for round := range 30 {
		key, before := first, second
		if round%2 == 1 {
			key, before = second, first
		}
		token = c.write(t, c.urls[round%nodes], key, fmt.Sprint(round), token)
		for _, i := range []int{(round + 1) % nodes, (round + 3) % nodes} {
			c.read(t, c.urls[i], key, fmt.Sprint(round), token)
			if round > 0 {
				c.read(t, c.urls[i], before, fmt.Sprint(round-1), token)
			}
		}
	}
}

// testKeyCounts writes key0 … key599 and checks the key counts. Each shard must be within 25 % of an even split.
func testKeyCounts(t *testing.T, c *cluster) {
	const keys = 600
	before := [3]float64{1: c.keyCount(t, 1), 2: c.keyCount(t, 2)}
	written := [3]float64{}
	for i := range keys {
		a := c.MustSend(t, c.urls[i%nodes], "PUT", fmt.Sprintf("%skey%d", api.KeysPath, i), `{"value":1}`)
		switch a.Members["shard-id"] {
		case "1":
			written[1]++
		case "2":
			written[2]++
		default:
			t.Fatalf("PUT key%d: %v", i, a)
		}
	}
	for shard := 1; shard <= 2; shard++ {
		if n := written[shard]; n < 0.75*keys/2 || n > 1.25*keys/2 {
			t.Errorf("%v of %d keys are in shard %d", n, keys, shard)
		}
		for _, url := range c.urls {
			c.PollUntil(t, url, fmt.Sprintf("%sshard-id-key-count/%d", api.ShardsPath, shard),
				func(a api.Response) bool { return a.Members["shard-id-key-count"] == before[shard]+written[shard] })
		}
	}
}
