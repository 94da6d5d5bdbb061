//go:build linux

package main

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// newGrowingCluster starts six processes in two shards, and reserves an address for a seventh.
func newGrowingCluster(t *testing.T) (c *cluster, seventh int) {
	t.Helper()
	all := loopbackAddresses(t, 7)
	c = newStoppedCluster(t, "", all[:6], "SHARD_COUNT=2")
	c.startAll(t)
	c.Addresses = all
	return c, 6
}

// join starts a node without SHARD_COUNT.
func (c *cluster) join(t *testing.T, i int) {
	t.Helper()
	c.start(t, i, "SHARD_COUNT=", "VIEW="+strings.Join(c.Addresses, ","))
}

// administer sends an administrative request to node i, checks the response, and logs the duration.
func (c *cluster) administer(t *testing.T, i int, method, path, body string, status int, members string) {
	t.Helper()
	begin := time.Now()
	c.want(t, i, method, path, body, status, members)
	t.Logf("%s %s %s took %.2f s", method, path, body, time.Since(begin).Seconds())
}

func (c *cluster) member(i int) string { return `{"socket-address":"` + c.Addresses[i] + `"}` }

func success(message string) string { return `{"message":"` + message + `"}` }

// fill writes key0 to key599 and returns a token that covers all of them.
func (c *cluster) fill(t *testing.T) (token string) {
	t.Helper()
	for i := range standardKeys {
		body := fmt.Sprintf(`{"value":%d,"causal-metadata":"%s"}`, i, token)
		token = c.write(t, i%min(6, len(c.Addresses)), "PUT", fmt.Sprintf("%skey%d?w=1", keysPath, i), body).Token()
	}
	return token
}

const standardKeys = 600

// wantKeys checks that node i returns the keys written by fill.
func (c *cluster) wantKeys(t *testing.T, i int, token string) {
	t.Helper()
	for k := range standardKeys {
		if a := c.request(t, i, "GET", fmt.Sprintf("%skey%d", keysPath, k), "", api.TokenHeader, token); a.Members["value"] != float64(k) {
			t.Fatalf("GET key%d at node %d: %v", k, i+1, a)
		}
	}
}

// wantBalance checks that all nodes report the same key count for each shard, and that the shards are about equal in
// size. others is the number of keys besides those written by fill.
func (c *cluster) wantBalance(t *testing.T, nodes []int, shards, others int) {
	t.Helper()
	total := 0
	for shard := 1; shard <= shards; shard++ {
		path := fmt.Sprintf("%sshard-id-key-count/%d", shardsPath, shard)
		a := c.request(t, nodes[0], "GET", path, "")
		count, ok := a.Members["shard-id-key-count"].(float64)
		if a.Status != 200 || !ok {
			t.Fatalf("key count of shard %d: %v", shard, a)
		}
		total += int(count)
		if even := float64(standardKeys) / float64(shards); count < 0.75*even || count > 1.25*even+float64(others) {
			t.Errorf("shard %d of %d has %v keys", shard, shards, count)
		}
		for _, i := range nodes {
			c.until(t, i, path, func(a api.Response) bool { return a.Members["shard-id-key-count"] == count })
		}
	}
	if total != standardKeys+others {
		t.Errorf("%d keys in all shards, want %d", total, standardKeys+others)
	}
}

// wantShards checks that all nodes report the same members for each shard, that each shard has at least two, and that
// shard sizes differ by at most one.
func (c *cluster) wantShards(t *testing.T, nodes []int, shards int) (members [][]string) {
	t.Helper()
	var ids, sizes []string
	for shard := 1; shard <= shards; shard++ {
		ids = append(ids, fmt.Sprintf(`"%d"`, shard))
		path := fmt.Sprintf("%sshard-id-members/%d", shardsPath, shard)
		a := c.request(t, nodes[0], "GET", path, "")
		list, _ := a.Members["shard-id-members"].([]any)
		var addresses []string
		for _, address := range list {
			addresses = append(addresses, address.(string))
		}
		if len(addresses) < 2 || !slices.IsSorted(addresses) {
			t.Errorf("members of shard %d: %v", shard, a)
		}
		members = append(members, addresses)
		sizes = append(sizes, fmt.Sprint(len(addresses)))
		for _, i := range nodes {
			if other := c.request(t, i, "GET", path, ""); other.Text != a.Text {
				t.Errorf("members of shard %d at node %d: %v, at node %d: %v", shard, nodes[0]+1, a, i+1, other)
			}
		}
	}
	for _, i := range nodes {
		c.want(t, i, "GET", shardsPath+"shard-ids", "", 200, `{"message":"Shard IDs retrieved successfully","shard-ids":[`+strings.Join(ids, ",")+`]}`)
	}
	if slices.Min(sizes) != slices.Max(sizes) && slices.Max(sizes)[0]-slices.Min(sizes)[0] > 1 {
		t.Errorf("shards of %v members", sizes)
	}
	return members
}

// sessions are clients that continuously write and read their own keys at changing nodes.
type sessions struct {
	group   *load.Group
	clients [4]*load.Client
	slow    atomic.Bool // pause between requests
}

const loadKeys = 8 // per client

// load starts sessions whose keys begin with name. lossy means that a node will be killed.
func (c *cluster) load(t *testing.T, name string, lossy bool, nodes ...int) *sessions {
	var urls []string
	for _, node := range nodes {
		urls = append(urls, c.url(node))
	}
	s := &sessions{group: load.For(t)}
	for i := range s.clients {
		session := load.Session{Send: load.Rotate(c.client, urls, i), RetryUnknowns: lossy}
		s.clients[i] = s.group.Repeat(0, func(n int) error {
			if s.slow.Load() {
				time.Sleep(20 * time.Millisecond)
			}
			key := fmt.Sprintf("%s-%d-%d", name, i, n%loadKeys)
			switch {
			case n >= loadKeys:
				return session.WriteAndRead(key, n, 200)
			case lossy:
				return session.WriteAndRead(key, n, 200, 201)
			default:
				return session.WriteAndRead(key, n, 201)
			}
		})
	}
	return s
}

// end stops the clients and returns the number of keys that they created.
func (s *sessions) end(t *testing.T) (keys int) {
	t.Helper()
	s.group.Stop()
	requests := 0
	for _, client := range s.clients {
		requests += 2 * client.Completed()
		keys += min(loadKeys, client.Completed())
	}
	t.Logf("%d requests meanwhile", requests)
	return keys
}

// TestReshard adds a seventh node to a store, and changes the number of shards under load.
func TestReshard(t *testing.T) {
	tier.Long(t)
	c, seventh := newGrowingCluster(t)
	token := c.fill(t)
	nodes := []int{0, 1, 2, 3, 4, 5, 6}
	c.join(t, seventh)
	within(t, 5*time.Second, "joining the view", func() { c.untilView(t, 0, c.viewWithout()) })
	c.until(t, seventh, viewPath, func(a api.Response) bool { return a.Members["view"] == c.viewWithout() })
	c.wantKeys(t, seventh, token) // it forwards
	c.want(t, seventh, "GET", shardsPath+"node-shard-id", "", 404, api.ErrorBody("Node is not assigned to a shard", "GET"))
	c.waitReady(t, seventh) // it becomes a voter first
	c.wantBalance(t, nodes, 2, 0)

	l := c.load(t, "reshard", false, nodes...)
	c.administer(t, 3, "PUT", shardsPath+"add-member/2", c.member(seventh), 200, success("Node added to shard successfully"))
	c.want(t, seventh, "GET", shardsPath+"node-shard-id", "", 200, `{"message":"Shard ID of the node retrieved successfully","shard-id":"2"}`)
	c.administer(t, 0, "PUT", shardsPath+"reshard", `{"shard-count":3}`, 200, success("Resharding done successfully"))
	c.wantShards(t, nodes, 3)
	c.wantKeys(t, 1, token)
	c.administer(t, seventh, "PUT", shardsPath+"reshard", `{"shard-count":2}`, 200, success("Resharding done successfully"))
	c.wantShards(t, nodes, 2)
	c.administer(t, 5, "PUT", shardsPath+"reshard", `{"shard-count":3}`, 200, success("Resharding done successfully"))
	others := l.end(t)
	c.wantShards(t, nodes, 3)
	for _, i := range nodes {
		c.wantKeys(t, i, token)
		c.until(t, i, shardsPath+"reshard", func(a api.Response) bool { return a.Status == 200 && a.Members["phase"] == "idle" })
	}
	c.wantBalance(t, nodes, 3, others)
}

// TestMembers deletes nodes from the view, and restarts another node without its data.
func TestMembers(t *testing.T) {
	tier.Long(t)
	c, seventh := newGrowingCluster(t)
	token := c.fill(t)
	left := []int{0, 1, 3, 4, 5}

	// A node that is down is deleted at once.
	c.Nodes[2].Kill()
	c.untilView(t, 0, c.viewWithout(2, seventh))
	c.want(t, 0, "GET", shardsPath+"shard-id-members/1", "", 200, fmt.Sprintf(`{"message":"Members of shard ID retrieved successfully","shard-id-members":["%s","%s","%s"]}`,
		c.Addresses[0], c.Addresses[1], c.Addresses[2]))
	within(t, 2*time.Second, "deleting a node that is down", func() {
		c.administer(t, 4, "DELETE", viewPath, c.member(2), 200, success("Replica deleted successfully from the view"))
	})
	for _, i := range left {
		c.until(t, i, shardsPath+"shard-id-members/1", func(a api.Response) bool {
			return strings.Contains(a.Text, `["`+c.Addresses[0]+`","`+c.Addresses[1]+`"]`)
		})
	}
	c.administer(t, 4, "DELETE", viewPath, c.member(2), 404, api.ErrorBody("Socket address does not exist in the view", "DELETE"))

	// A node that is up hands over its writes first. It then responds with 503 until it is added again.
	l := c.load(t, "delete", false, 0, 3, 4)
	put := c.write(t, 5, "PUT", keysPath+"last-words?w=1", `{"value":"of the deleted"}`)
	c.administer(t, 0, "DELETE", viewPath, c.member(5), 200, success("Replica deleted successfully from the view"))
	c.until(t, 5, keysPath+"key1", func(a api.Response) bool { return a.Status == 503 })
	api.RunCases(t, c.client, []string{c.url(5)}, nil, api.RemovedNodeCases())
	if a := c.request(t, 3, "GET", keysPath+"last-words", "", api.TokenHeader, put.Token()); a.Members["value"] != "of the deleted" {
		t.Errorf("what the deleted node had acknowledged: %v", a)
	}
	c.administer(t, 1, "PUT", viewPath, c.member(5), 201, success("Replica added successfully to the view"))
	c.until(t, 5, keysPath+"key1", func(a api.Response) bool { return a.Status == 200 && a.Members["value"] == 1.0 })
	c.want(t, 5, "GET", shardsPath+"node-shard-id", "", 404, api.ErrorBody("Node is not assigned to a shard", "GET"))
	c.wantKeys(t, 5, token)
	c.administer(t, 5, "PUT", shardsPath+"add-member/2", c.member(5), 200, success("Node added to shard successfully"))
	c.wantKeys(t, 5, token)
	l.end(t)

	// A node that lost its data rejoins its shard by itself.
	l = c.load(t, "forget", true, 0, 1, 3, 5)
	c.Nodes[4].Kill()
	c.start(t, 4)
	within(t, 10*time.Second, "the recovery of a node that lost its data", func() {
		c.until(t, 4, shardsPath+"node-shard-id", func(a api.Response) bool { return a.Members["shard-id"] == "2" })
		for k := range standardKeys {
			c.until(t, 4, fmt.Sprintf("%skey%d", keysPath, k), func(a api.Response) bool { return a.Members["value"] == float64(k) })
		}
	})
	for _, i := range left {
		c.untilView(t, i, c.viewWithout(2, seventh))
		c.wantKeys(t, i, token)
	}
	l.end(t)
}

// leader returns the index of the consensus leader, as node i knows it.
func (c *cluster) leader(t *testing.T, i int) (leader int) {
	t.Helper()
	c.until(t, i, "/sequitur/status", func(a api.Response) bool {
		address, _ := a.Members["leader"].(string)
		leader = slices.Index(c.Addresses, address)
		return leader >= 0
	})
	return leader
}

// TestReshardStalls freezes a node that a reshard needs, first briefly and then for longer than the reshard's
// timeout.
func TestReshardStalls(t *testing.T) {
	tier.Long(t)
	t.Parallel() // it waits most of the time
	c := newCluster(t, 6, "SHARD_COUNT=2")
	token := c.fill(t)
	nodes := []int{0, 1, 2, 3, 4, 5}
	asked := c.leader(t, 0)
	const three = `{"shard-count":3}`
	// A reshard needs the nodes that gain slots.
	c.administer(t, asked, "PUT", shardsPath+"reshard", three, 200, success("Resharding done successfully"))
	gaining := c.wantShards(t, nodes, 3)[2]
	c.administer(t, asked, "PUT", shardsPath+"reshard", `{"shard-count":2}`, 200, success("Resharding done successfully"))
	frozen := slices.Index(c.Addresses, gaining[0])
	if frozen == asked {
		frozen = slices.Index(c.Addresses, gaining[1])
	}
	var left []int
	for _, i := range nodes {
		if i != frozen {
			left = append(left, i)
		}
	}
	const busy = "A reshard is in progress; try again when it is done"
	phase := func(want string) func(api.Response) bool {
		return func(a api.Response) bool { return a.Members["phase"] == want }
	}
	stall := func(status int, members string, meanwhile func()) {
		t.Helper()
		sendSignal(t, c.Nodes[frozen], syscall.SIGSTOP)
		var first sync.WaitGroup
		first.Go(func() { c.administer(t, asked, "PUT", shardsPath+"reshard", three, status, members) })
		for _, i := range left {
			c.until(t, i, shardsPath+"reshard", phase("copying"))
		}
		meanwhile()
		first.Wait()
	}

	stall(200, success("Resharding done successfully"), func() {
		for _, i := range left {
			c.want(t, i, "PUT", shardsPath+"reshard", three, 409, api.ErrorBody(busy, "PUT"))
		}
		c.want(t, asked, "DELETE", viewPath, c.member(asked), 409, api.ErrorBody(busy, "DELETE"))
		c.want(t, asked, "PUT", shardsPath+"reshard", `{"shard-count":4}`, 409, api.ErrorBody(busy, "PUT"))
		sendSignal(t, c.Nodes[frozen], syscall.SIGCONT)
	})
	c.wantShards(t, nodes, 3)
	c.administer(t, asked, "PUT", shardsPath+"reshard", `{"shard-count":2}`, 200, success("Resharding done successfully"))
	before := c.wantShards(t, nodes, 2)
	l := c.load(t, "stalled", true, left...)
	stall(503, api.ErrorBody("*", "PUT"), func() {
		c.untilView(t, asked, c.viewWithout(frozen))
		l.slow.Store(true) // nothing changes until the reshard times out
	})
	l.end(t)
	c.until(t, asked, shardsPath+"reshard", phase("idle"))
	sendSignal(t, c.Nodes[frozen], syscall.SIGCONT)
	for _, i := range nodes {
		c.untilView(t, i, c.viewWithout())
		c.until(t, i, shardsPath+"shard-ids", func(a api.Response) bool { return strings.Contains(a.Text, `["1","2"]`) })
		c.wantKeys(t, i, token)
	}
	if after := c.wantShards(t, nodes, 2); !reflect.DeepEqual(before, after) {
		t.Errorf("%v, before: %v", after, before)
	}
	c.administer(t, frozen, "PUT", shardsPath+"reshard", three, 200, success("Resharding done successfully"))
}

// TestNoMajority freezes three of five nodes.
func TestNoMajority(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 5, "SHARD_COUNT=1")
	const stranger = `{"socket-address":"127.9.9.9:1"}`
	c.administer(t, 0, "PUT", viewPath, stranger, 201, success("Replica added successfully to the view"))
	c.administer(t, 1, "DELETE", viewPath, stranger, 200, success("Replica deleted successfully from the view"))
	frozen, left := []int{1, 2, 4}, []int{0, 3}
	for _, i := range frozen {
		sendSignal(t, c.Nodes[i], syscall.SIGSTOP)
	}
	for _, i := range left {
		c.untilView(t, i, c.viewWithout(frozen...))
	}
	for _, request := range [][3]string{
		{"PUT", viewPath, stranger}, {"DELETE", viewPath, c.member(1)}, {"DELETE", viewPath, c.member(3)},
		{"PUT", shardsPath + "reshard", `{"shard-count":1}`},
	} {
		for _, i := range left {
			var a api.Response
			within(t, time.Second, fmt.Sprintf("%v at node %d", request, i+1), func() { a = c.request(t, i, request[0], request[1], request[2]) })
			if err := a.Check(503, api.ErrorBody("*", request[0])); err != nil {
				t.Errorf("%v at node %d: %v %v", request, i+1, a, err)
			}
			for _, gone := range frozen {
				if !strings.Contains(a.Text, c.Addresses[gone]) {
					t.Errorf("%v at node %d does not name node %d: %v", request, i+1, gone+1, a)
				}
			}
		}
	}
	c.want(t, 0, "PUT", viewPath, `{"socket-address":"x"}`, 400, api.ErrorBody("*", "PUT"))
	c.want(t, 0, "PUT", keysPath+"x", `{"value":1}`, 201, api.UnconfirmedAddedBody) // keys need no majority
	for _, i := range frozen {
		sendSignal(t, c.Nodes[i], syscall.SIGCONT)
	}
	for i := range c.Addresses {
		c.untilView(t, i, c.viewWithout())
	}
	c.administer(t, 0, "PUT", viewPath, stranger, 201, success("Replica added successfully to the view"))
}

// TestLastMember checks administrative requests to a cluster of one node.
func TestLastMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.want(t, 0, "DELETE", viewPath, c.member(0), 400, api.ErrorBody("The node is the last one that holds the data of its shard", "DELETE"))
	c.want(t, 0, "PUT", shardsPath+"reshard", `{"shard-count":2}`, 400, success(tooFew))
	c.want(t, 0, "PUT", shardsPath+"reshard", `{"shard-count":1}`, 200, success("Resharding done successfully"))
	if a, err := c.try(0, http.MethodGet, keysPath+"x", ""); err != nil || a.Status != 404 {
		t.Errorf("%v %v", a, err)
	}
}

const tooFew = "Not enough nodes to provide fault-tolerance with the given shard count!"
