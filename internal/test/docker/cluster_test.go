//go:build docker

package docker

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

// nodes is the size of a cluster; its first half is shard 1.
const nodes = 6

// A cluster is six nodes in containers, started with the command lines from the documentation.
type cluster struct {
	api.Client
	*engine
	owner     *testing.T // the containers are removed when it ends
	network   string     // name of the Docker network between the nodes
	addresses []string   // of the nodes on that network
	urls      []string   // for reaching the nodes from the host

	since time.Time // when the last fault started or ended
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{owner: t, Client: newClient(rig.ctx), engine: rig, network: rig.name("mynet")}
	subnet := rig.network(t, "mynet")
	for i := range nodes {
		c.addresses = append(c.addresses, fmt.Sprintf("%s.0.%d:8085", subnet, i+2))
		c.urls = append(c.urls, "http://"+ports.For(t, 1)[0])
	}
	return c
}

// reservePort returns a port of the host on which the test can publish that of a container.
func reservePort(t *testing.T) string { return ports.Of(ports.For(t, 1)[0]) }

// short returns the name of node i, counted from 0, without the prefix.
func short(i int) string { return "node" + strconv.Itoa(i+1) }

// node returns the container name of node i.
func (c *cluster) node(i int) string { return c.name(short(i)) }

func (c *cluster) ip(i int) string {
	ip, _, _ := strings.Cut(c.addresses[i], ":")
	return ip
}

// start runs the container of node i with the environment of the six initial members.
func (c *cluster) start(t *testing.T, i int) {
	t.Helper()
	c.startWith(t, i, "-e", "VIEW="+strings.Join(c.addresses[:nodes], ","), "-e", "SHARD_COUNT=2")
}

func (c *cluster) startWith(t *testing.T, i int, options ...string) {
	t.Helper()
	_, port, _ := strings.Cut(strings.TrimPrefix(c.urls[i], "http://"), ":")
	args := []string{"-p", port + ":8085", "--net=" + c.network, "--ip=" + c.ip(i), "-e", "SOCKET_ADDRESS=" + c.addresses[i]}
	c.run(t, c.owner, short(i), append(append(args, options...), c.image)...)
}

// view returns the expected text of the view without the given nodes.
func (c *cluster) view(without ...int) string {
	var up []string
	for i, address := range c.addresses {
		if !slices.Contains(without, i) {
			up = append(up, address)
		}
	}
	return strings.Join(up, ",")
}

// viewTime is how long a change may take to appear in the view.
const viewTime = 10 * time.Second

// wantInTime waits until accept returns true for the response to a GET, and checks that this happens within viewTime.
func wantInTime(t *testing.T, c api.Client, since time.Time, url, path string, accept func(api.Response) bool) {
	t.Helper()
	c.PollUntil(t, url, path, accept)
	if took := time.Since(since); took > viewTime {
		t.Errorf("GET %s%s was right after %v, want at most %v", url, path, took, viewTime)
	}
}

// untilView waits until the view of the node at url has all nodes except the given ones.
func (c *cluster) untilView(t *testing.T, url string, without ...int) {
	t.Helper()
	want := c.view(without...)
	wantInTime(t, c.Client, time.Now(), url, api.ViewPath, func(a api.Response) bool { return a.Members["view"] == want })
}

// fault runs a Docker command that starts or ends a fault, and records when it returned. The command's own duration is
// not counted against the nodes, because a busy engine can take seconds.
func (c *cluster) fault(t *testing.T, args ...string) {
	t.Helper()
	c.docker(t, args...)
	c.since = time.Now()
}

// everyView calls untilView for all nodes except the given ones, and checks that they agree within viewTime of the
// last fault.
func (c *cluster) everyView(t *testing.T, event string, without ...int) {
	t.Helper()
	for i, url := range c.urls {
		if !slices.Contains(without, i) {
			c.untilView(t, url, without...)
		}
	}
	if took := time.Since(c.since); took > viewTime {
		t.Errorf("after %s it took %v until every view was right", event, took)
	} else {
		t.Logf("after %s every view was right in %.1f s", event, took.Seconds())
	}
}

// write puts a value and returns the token of the response. key may end with a query.
func (c *cluster) write(t *testing.T, url, key, value, token string) string {
	t.Helper()
	begin := time.Now()
	a := c.MustSend(t, url, "PUT", api.KeysPath+key, `{"value":"`+value+`"}`, api.TokenHeader, token)
	limit := 2 * time.Second
	if a.Members["confirmed"] == false {
		limit = 3 * time.Second // the node must first notice that the other replicas are gone
	}
	if took := time.Since(begin); a.Status != 200 && a.Status != 201 || took > limit {
		t.Fatalf("PUT %s at %s after %v: %v", key, url, took, a)
	}
	return a.Token()
}

// read checks that key has the given value.
func (c *cluster) read(t *testing.T, url, key, value, token string) {
	t.Helper()
	if a := c.MustSend(t, url, "GET", api.KeysPath+key, "", api.TokenHeader, token); a.Status != 200 || a.Members["value"] != value {
		t.Errorf("GET %s at %s: %v, want %q", key, url, a, value)
	}
}

// keys returns one absent key for each shard.
func (c *cluster) keys(t *testing.T, url, prefix string) (first, second string) {
	t.Helper()
	for i := 0; first == "" || second == ""; i++ {
		key := fmt.Sprintf("%s-%d", prefix, i)
		a := c.MustSend(t, url, "PUT", api.KeysPath+key, `{"value":""}`)
		if gone := c.MustSend(t, url, "DELETE", api.KeysPath+key, "", api.TokenHeader, a.Token()); gone.Status != 200 {
			t.Fatalf("DELETE %s: %v", key, gone)
		}
		switch a.Members["shard-id"] {
		case "1":
			first = key
		case "2":
			second = key
		}
	}
	return first, second
}
