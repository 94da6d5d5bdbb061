//go:build docker

package docker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

const seventh = nodes

func (c *cluster) member(i int) string { return `{"socket-address":"` + c.addresses[i] + `"}` }

// administer sends a membership change that must succeed.
func (c *cluster) administer(t *testing.T, url, method, path, body string, status int, message string) {
	t.Helper()
	begin := time.Now()
	a := c.MustSend(t, url, method, path, body)
	if err := a.Check(status, `{"message":"`+message+`"}`); err != nil {
		t.Fatalf("%s %s %s: %v\n%v", method, path, body, a, err)
	}
	t.Logf("%s %s %s took %.2f s", method, path, body, time.Since(begin).Seconds())
}

// testSeventh starts a seventh node as the documentation does, without SHARD_COUNT.
func testSeventh(t *testing.T, c *cluster) {
	prefix, _, _ := strings.Cut(c.addresses[0], ".0.")
	c.addresses = append(c.addresses, fmt.Sprintf("%s.0.%d:8085", prefix, seventh+2))
	c.urls = append(c.urls, "http://"+ports.For(t, 1)[0])
	first, second := c.keys(t, c.urls[0], "seventh")
	token := c.write(t, c.urls[1], second, "before it", c.write(t, c.urls[0], first, "before it", ""))
	c.startWith(t, seventh, "-e", "VIEW="+strings.Join(c.addresses, ","))
	c.PollUntil(t, c.urls[0], api.ViewPath, func(a api.Response) bool { return a.Members["view"] == c.view() })
	c.since = time.Now()
	c.everyView(t, "the start of a seventh node")
	c.read(t, c.urls[seventh], first, "before it", token)
	c.read(t, c.urls[seventh], second, "before it", token)
	token = c.write(t, c.urls[seventh], first, "by it", token)
	c.read(t, c.urls[2], first, "by it", token)
	if a := c.MustSend(t, c.urls[seventh], "GET", api.ShardsPath+"node-shard-id", ""); a.Status != 404 {
		t.Errorf("shard of a node that was given none: %v", a)
	}
	c.administer(t, c.urls[3], "PUT", api.ShardsPath+"add-member/2", c.member(seventh), 200, "Node added to shard successfully")
	a := c.MustSend(t, c.urls[seventh], "GET", api.ShardsPath+"node-shard-id", "")
	if err := a.Check(200, `{"message":"Shard ID of the node retrieved successfully","shard-id":"2"}`); err != nil {
		t.Error(a, err)
	}
	c.read(t, c.urls[seventh], second, "before it", token)
}

// testReshard changes the number of shards while clients write and read.
func testReshard(t *testing.T, c *cluster) {
	background := load.For(t)
	session := load.Session{Send: load.Rotate(c.Client, c.urls, 0)}
	client := background.Repeat(0, func(n int) error { return session.WriteAndRead(fmt.Sprint("key", 2*n%600), n, 200) })
	before := c.total(t, 2)
	for _, count := range []int{3, 2, 3} {
		c.administer(t, c.urls[count], "PUT", api.ShardsPath+"reshard", fmt.Sprintf(`{"shard-count":%d}`, count), 200, "Resharding done successfully")
		for i, url := range c.urls {
			members := 0
			for shard := 1; shard <= count; shard++ {
				a := c.MustSend(t, url, "GET", fmt.Sprintf("%sshard-id-members/%d", api.ShardsPath, shard), "")
				list, _ := a.Members["shard-id-members"].([]any)
				if len(list) < 2 {
					t.Errorf("shard %d at node %d: %v", shard, i+1, a)
				}
				members += len(list)
			}
			if a := c.MustSend(t, url, "GET", fmt.Sprintf("%sshard-id-members/%d", api.ShardsPath, count+1), ""); members != 7 || a.Status != 404 {
				t.Errorf("%d nodes in %d shards at node %d; one more: %v", members, count, i+1, a)
			}
		}
		if after := c.total(t, count); after != before {
			t.Errorf("%d keys before, %d in %d shards", before, after, count)
		}
	}
	background.Stop()
	t.Logf("%d requests meanwhile", 2*client.Completed())
	c.administer(t, c.urls[0], "PUT", api.ShardsPath+"reshard", `{"shard-count":2}`, 200, "Resharding done successfully")
}

// total waits until all nodes report the same key counts, and returns their sum.
func (c *cluster) total(t *testing.T, shards int) (total int) {
	t.Helper()
	for shard := 1; shard <= shards; shard++ {
		total += int(c.keyCount(t, shard))
	}
	return total
}

// keyCount waits until all nodes report the same key count for a shard, and returns it. Any single replica may be
// behind, so each attempt queries all nodes again.
func (c *cluster) keyCount(t *testing.T, shard int) float64 {
	t.Helper()
	path := fmt.Sprintf("%sshard-id-key-count/%d", api.ShardsPath, shard)
	var counts []float64
	poll.UntilNil(t, fmt.Sprint("the key count of shard ", shard), func() error {
		counts = nil
		for _, url := range c.urls {
			a := c.MustSend(t, url, "GET", path, "")
			count, ok := a.Members["shard-id-key-count"].(float64)
			if a.Status == 200 && ok && a.Members["message"] == "Key count of shard ID retrieved successfully" {
				counts = append(counts, count)
			} else if url == c.urls[0] {
				t.Fatalf("key count of shard %d at %s: %v", shard, url, a)
			} else {
				return fmt.Errorf("%s returns %v", url, a)
			}
		}
		if slices.Min(counts) != slices.Max(counts) {
			return fmt.Errorf("the nodes report %v", counts)
		}
		return nil
	})
	return counts[0]
}

// testDeleted removes a running node from the cluster, adds it back, and removes it again after it has stopped.
func testDeleted(t *testing.T, c *cluster) {
	first, second := c.keys(t, c.urls[0], "deleted")
	token := c.write(t, c.urls[seventh], second+"?w=1", "last words", "")
	token = c.write(t, c.urls[seventh], first+"?w=1", "last words", token)
	c.administer(t, c.urls[1], "DELETE", api.ViewPath, c.member(seventh), 200, "Replica deleted successfully from the view")
	c.since = time.Now()
	c.everyView(t, "the deletion", seventh)
	// The node learns of its removal asynchronously. /readyz does not show that, since it has other reasons to fail.
	c.PollUntil(t, c.urls[seventh], api.ViewPath, func(a api.Response) bool { return a.Status == 503 })
	api.RunCases(t, c.Client, c.urls[seventh:], nil, api.RemovedNodeCases())
	for _, url := range c.urls[:seventh] {
		c.read(t, url, first, "last words", token)
		c.read(t, url, second, "last words", token)
	}
	c.administer(t, c.urls[2], "PUT", api.ViewPath, c.member(seventh), 201, "Replica added successfully to the view")
	c.since = time.Now()
	wantInTime(t, c.Client, time.Now(), c.urls[seventh], "/readyz", func(a api.Response) bool { return a.Status == 200 })
	c.everyView(t, "its addition")
	c.read(t, c.urls[seventh], first, "last words", token)

	c.stop(t, c.node(seventh))
	c.since = time.Now()
	c.everyView(t, "its stop", seventh)
	c.administer(t, c.urls[4], "DELETE", api.ViewPath, c.member(seventh), 200, "Replica deleted successfully from the view")
	unknown := c.MustSend(t, c.urls[0], "DELETE", api.ViewPath, c.member(seventh))
	if err := unknown.Check(404, api.ErrorBody("Socket address does not exist in the view", "DELETE")); err != nil {
		t.Error(unknown, err)
	}
	c.urls = c.urls[:seventh]
}

// testEnd stops the remaining nodes.
func testEnd(t *testing.T, c *cluster) {
	for i := range c.urls {
		c.stop(t, c.node(i))
	}
}
