//go:build docker

package docker

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// testHealth waits for the first health check of every container.
func testHealth(t *testing.T, c *cluster) {
	for i := range c.urls {
		poll.Until(t, short(i)+" is healthy", func() bool {
			return c.docker(t, "inspect", "--format", "{{.State.Health.Status}}", c.node(i)) == "healthy"
		})
	}
}

// untilReplicated waits until every node has the writes to the keys that token covers. A write waits only for a majority,
// so a fault could otherwise isolate a replica without them.
func (c *cluster) untilReplicated(t *testing.T, token string, keys ...string) {
	t.Helper()
	for _, url := range c.urls {
		for _, key := range keys {
			if a := c.MustSend(t, url, "GET", api.KeysPath+key, "", api.TokenHeader, token); a.Status != 200 {
				t.Fatalf("GET %s at %s: %v", key, url, a)
			}
		}
	}
}

// testDisconnected disconnects a node from the network and reconnects it. The node keeps running, but is unreachable.
func testDisconnected(t *testing.T, c *cluster) {
	const cut = 1
	first, second := c.keys(t, c.urls[0], "disconnected")
	token := c.write(t, c.urls[cut], first, "before", "")
	token = c.write(t, c.urls[cut], second, "before", token)
	c.untilReplicated(t, token, first, second)
	c.fault(t, "network", "disconnect", c.network, c.node(cut))
	c.everyView(t, "network disconnect", cut)
	if a, err := c.Send(c.urls[cut], "GET", "/healthz", ""); err == nil {
		t.Errorf("a node without a network answers: %v", a)
	}
	c.read(t, c.urls[0], first, "before", token)
	token = c.write(t, c.urls[0], first, "meanwhile", token)
	token = c.write(t, c.urls[4], second, "meanwhile", token)
	c.fault(t, "network", "connect", "--ip", c.ip(cut), c.network, c.node(cut))
	c.everyView(t, "network connect")
	c.read(t, c.urls[cut], first, "meanwhile", token)
	c.read(t, c.urls[cut], second, "meanwhile", token)
	token = c.write(t, c.urls[cut], first, "after", token)
	for _, url := range c.urls {
		c.read(t, url, first, "after", token)
	}
}

// testTwoSides partitions a shard while the host can still reach both sides. Both must keep accepting writes, and
// converge afterwards.
func testTwoSides(t *testing.T, c *cluster) {
	const cut = 4 // in shard 2, like the second key
	clients := c.name("clients")
	c.engine.network(t, "clients")
	c.docker(t, "network", "connect", clients, c.node(cut))
	t.Cleanup(func() { c.docker(t, "network", "disconnect", clients, c.node(cut)) })
	beside := "http://" + c.docker(t, "inspect", "--format", `{{(index .NetworkSettings.Networks "`+clients+`").IPAddress}}`, c.node(cut)) + ":8085"
	_, key := c.keys(t, c.urls[0], "sides")
	_, private := c.keys(t, c.urls[0], "private")
	token := c.write(t, c.urls[0], key, "before", "")
	c.read(t, beside, key, "before", token)
	c.untilReplicated(t, token, key)
	c.fault(t, "network", "disconnect", c.network, c.node(cut))

	// Write immediately, before the nodes detect the partition.
	theirs := c.write(t, beside, key, "of the lonely", token)
	ours := c.write(t, c.urls[3], key, "of the many", token)
	lonely := c.write(t, beside, private, "of the lonely", theirs)
	c.read(t, beside, key, "of the lonely", theirs)
	c.read(t, c.urls[5], key, "of the many", ours)
	var others []int
	for i := range nodes {
		if i != cut {
			others = append(others, i)
		}
	}
	c.untilView(t, beside, others...)
	c.everyView(t, "the cut", cut)

	c.fault(t, "network", "connect", "--ip", c.ip(cut), c.network, c.node(cut))
	// A token for a write that only the isolated node has makes the others wait and fetch it.
	wantInTime(t, c.Client, time.Now(), c.urls[3], api.ViewPath, func(a api.Response) bool { return strings.Contains(a.Text, c.addresses[cut]) })
	c.read(t, c.urls[3], private, "of the lonely", lonely)
	c.everyView(t, "the end of the cut")
	union := ours + "," + theirs
	winner := c.MustSend(t, beside, "GET", api.KeysPath+key, "", api.TokenHeader, union)
	if value := winner.Members["value"]; value != "of the lonely" && value != "of the many" {
		t.Fatalf("after the cut: %v", winner)
	}
	for _, url := range c.urls {
		if a := c.MustSend(t, url, "GET", api.KeysPath+key, "", api.TokenHeader, union); a.Members["value"] != winner.Members["value"] || a.Token() != winner.Token() {
			t.Errorf("replicas differ: %v at %s, %v at %s", winner, beside, a, url)
		}
	}
}

// testPaused freezes a node. The node keeps its memory and is not notified of the pause.
func testPaused(t *testing.T, c *cluster) {
	const frozen = 3
	first, second := c.keys(t, c.urls[0], "paused")
	c.fault(t, "pause", c.node(frozen))
	c.everyView(t, "pause", frozen)
	token := c.write(t, c.urls[4], second, "meanwhile", "")
	token = c.write(t, c.urls[0], first, "meanwhile", token)
	c.fault(t, "unpause", c.node(frozen))
	c.everyView(t, "unpause")
	c.read(t, c.urls[frozen], second, "meanwhile", token)
	c.read(t, c.urls[frozen], first, "meanwhile", token)
}

// stopTime is how long a node may take to exit after SIGTERM.
const stopTime = 2 * time.Second

// stop sends SIGTERM to a container and checks that it exits with code 0 within stopTime. It uses the engine's
// timestamps of the signal and the exit, because "docker wait" also waits until the container has been torn down.
func (e *engine) stop(t *testing.T, name string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(e.ctx, poll.Timeout)
	defer cancel()
	e.docker(t, "kill", "--signal=TERM", name)
	code, err := command(ctx, "docker", "wait", name)
	if err != nil {
		t.Fatalf("%s did not exit after SIGTERM: %v", name, err)
	}
	if took := e.shutdownDuration(t, name); code != "0" || took > stopTime {
		t.Errorf("%s exited with code %s, %v after SIGTERM; want code 0 within %v", name, code, took, stopTime)
	} else {
		t.Logf("%s exited %.2f s after SIGTERM", name, took.Seconds())
	}
}

// shutdownDuration returns the time from the last signal that a stopped container received to the exit of its process.
func (e *engine) shutdownDuration(t *testing.T, name string) time.Duration {
	t.Helper()
	exited, err := time.Parse(time.RFC3339Nano, e.docker(t, "inspect", "--format", "{{.State.FinishedAt}}", name))
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().UTC().Format(time.RFC3339Nano) // a relative time would be rounded down to a second
	events := e.docker(t, "events", "--since=1", "--until="+now, "--filter=container="+name, "--filter=event=kill", "--format={{.TimeNano}}")
	signaled, err := strconv.ParseInt(events[strings.LastIndex(events, "\n")+1:], 10, 64)
	if err != nil {
		t.Fatalf("no kill event for %s: %v", name, err)
	}
	return exited.Sub(time.Unix(0, signaled))
}

// testStopped stops a node right after it has acknowledged a write, and starts it again.
func testStopped(t *testing.T, c *cluster) {
	const stopped = 5
	_, second := c.keys(t, c.urls[0], "stopped")
	token := c.write(t, c.urls[stopped], second+"?w=1", "last words", "")
	c.stop(t, c.node(stopped))
	c.since = time.Now()
	c.read(t, c.urls[3], second, "last words", token)
	c.everyView(t, "stop", stopped)
	token = c.write(t, c.urls[0], second, "without it", token)
	c.read(t, c.urls[4], second, "without it", token)
	c.fault(t, "start", c.node(stopped))
	c.wantBack(t, stopped, "2")
	c.everyView(t, "start")
	c.read(t, c.urls[stopped], second, "without it", token)
}

// wantBack checks that a node owns its shard again within viewTime of the last fault.
func (c *cluster) wantBack(t *testing.T, i int, shard string) {
	t.Helper()
	wantInTime(t, c.Client, c.since, c.urls[i], api.ShardsPath+"node-shard-id", func(a api.Response) bool { return a.Members["shard-id"] == shard })
	t.Logf("%s was back in shard %s after %.1f s", short(i), shard, time.Since(c.since).Seconds())
}

// testKilled kills a node and starts a new, empty container at its address. The new node must rejoin the shard and
// get the data without intervention.
func testKilled(t *testing.T, c *cluster) {
	const killed = 2
	first, _ := c.keys(t, c.urls[0], "killed")
	token := c.write(t, c.urls[0], first, "before", "")
	c.read(t, c.urls[killed], first, "before", token)
	c.fault(t, "kill", c.node(killed))
	c.everyView(t, "kill", killed)
	token = c.write(t, c.urls[1], first, "meanwhile", token)
	if err := c.removeContainer(c.node(killed)); err != nil {
		t.Fatal(err)
	}
	c.start(t, killed)
	c.since = time.Now()
	c.wantBack(t, killed, "1")
	c.everyView(t, "its recreation")
	for _, url := range c.urls {
		c.read(t, url, first, "meanwhile", token)
	}
	token = c.write(t, c.urls[killed], first, "after", token)
	c.read(t, c.urls[1], first, "after", token)
}

// testAlone disconnects all nodes except node 1.
func testAlone(t *testing.T, c *cluster) {
	first, second := c.keys(t, c.urls[0], "alone")
	token := c.write(t, c.urls[0], first, "before", "")
	for i := 1; i < nodes; i++ {
		c.fault(t, "network", "disconnect", c.network, c.node(i))
	}
	token = c.write(t, c.urls[0], first, "alone", token)
	c.read(t, c.urls[0], first, "alone", token)
	c.untilView(t, c.urls[0], 1, 2, 3, 4, 5)
	t.Logf("node 1 was alone in its view %.1f s after the last cut", time.Since(c.since).Seconds())
	token = c.write(t, c.urls[0], first, "still alone", token)
	for method, body := range map[string]string{"GET": "", "PUT": `{"value":1}`, "DELETE": ""} {
		// A node that waits for the shard is slow on every attempt, whereas a busy machine delays only some.
		const limit, attempts = 100 * time.Millisecond, 20
		fastest := poll.Timeout
		for i := 0; i < attempts && fastest > limit; i++ {
			begin := time.Now()
			a := c.MustSend(t, c.urls[0], method, api.KeysPath+second, body)
			fastest = min(fastest, time.Since(begin))
			if a.Status != 503 || a.Members["error"] != "Shard is down" {
				t.Fatalf("%s of a key whose shard is down: %v", method, a)
			}
		}
		if fastest > limit {
			t.Errorf("%s of a key whose shard is down: the fastest of %d responses took %v, want at most %v", method, attempts, fastest, limit)
		}
	}
	for i := 1; i < nodes; i++ {
		c.fault(t, "network", "connect", "--ip", c.ip(i), c.network, c.node(i))
	}
	c.everyView(t, "the return of all")
	c.read(t, c.urls[1], first, "still alone", token)
	c.read(t, c.urls[4], first, "still alone", token)
}
