//go:build linux

package main

import (
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
)

func (c *cluster) viewWithout(gone ...int) string {
	var left []string
	for i, address := range c.Addresses {
		if !slices.Contains(gone, i) {
			left = append(left, address)
		}
	}
	return strings.Join(left, ",")
}

func (c *cluster) untilView(t *testing.T, i int, view string) {
	t.Helper()
	c.until(t, i, viewPath, func(r api.Response) bool { return r.Members["view"] == view })
}

// testFrozenNode suspends a process with SIGSTOP, and then resumes it.
func testFrozenNode(t *testing.T, c *cluster) {
	const frozen = 1
	first, second := keysIn(t, c, "frozen-")
	sendSignal(t, c.Nodes[frozen], syscall.SIGSTOP)
	for i := range c.Addresses {
		if i != frozen {
			c.untilView(t, i, c.viewWithout(frozen))
		}
	}
	put := c.write(t, 0, "PUT", keysPath+first, `{"value":"meanwhile"}`)
	put = c.request(t, 4, "PUT", keysPath+second, `{"value":"meanwhile"}`, api.TokenHeader, put.Token())
	if put.Status != 200 {
		t.Errorf("PUT without a replica: %v", put)
	}
	sendSignal(t, c.Nodes[frozen], syscall.SIGCONT)
	for i := range c.Addresses {
		c.untilView(t, i, c.viewWithout())
	}
	for _, key := range []string{first, second} {
		if got := c.request(t, frozen, "GET", keysPath+key, "", api.TokenHeader, put.Token()); got.Members["value"] != "meanwhile" {
			t.Errorf("GET %s at the node that was frozen: %v", key, got)
		}
	}
}

// testDataLoss kills a node that runs in memory, and restarts it.
func testDataLoss(t *testing.T, c *cluster) {
	const lost = 2
	put := c.write(t, lost, "PUT", keysPath+"kept", `{"value":"by the others"}`)
	for i := range 2 {
		c.until(t, i, keysPath+"kept", isOK)
	}
	c.Nodes[lost].Kill()
	c.untilView(t, 0, c.viewWithout(lost))
	c.start(t, lost)
	c.until(t, lost, shardsPath+"node-shard-id", func(r api.Response) bool { return r.Members["shard-id"] == "1" })
	for i := range c.Addresses {
		c.untilView(t, i, c.viewWithout())
		if got := c.request(t, i, "GET", keysPath+"kept", "", api.TokenHeader, put.Token()); got.Members["value"] != "by the others" {
			t.Errorf("GET at node %d: %v", i+1, got)
		}
	}
	again := c.request(t, lost, "PUT", keysPath+"kept", `{"value":"again"}`, api.TokenHeader, put.Token())
	if got := c.request(t, 1, "GET", keysPath+"kept", "", api.TokenHeader, again.Token()); again.Status != 200 || got.Members["value"] != "again" {
		t.Errorf("PUT at the node that is back: %v, then %v", again, got)
	}
}

// testPeersStopped stops all nodes but one.
func testPeersStopped(t *testing.T, c *cluster) {
	first, second := keysIn(t, c, "alone-")
	token := c.write(t, 0, "PUT", keysPath+first, `{"value":"before"}`).Token()
	for i := 1; i < 6; i++ {
		terminate(t, c.Nodes[i])
	}
	var put api.Response
	within(t, time.Second, "a PUT with all peers unreachable", func() {
		put = c.request(t, 0, "PUT", keysPath+first, `{"value":"alone"}`, api.TokenHeader, token)
	})
	if put.Status != 200 {
		t.Errorf("PUT with all peers unreachable: %v", put)
	}
	c.untilView(t, 0, c.Addresses[0])
	c.want(t, 0, "GET", keysPath+first, "", 200, `{"message":"Retrieved successfully","causal-metadata":"`+put.Token()+`","value":"alone","shard-id":"1","doesExist":true}`)
	for method, body := range map[string]string{"GET": "", "PUT": `{"value":1}`, "DELETE": ""} {
		// A node that waits for the shard is slow on every attempt, whereas a busy machine delays only some.
		const limit, attempts = 100 * time.Millisecond, 20
		fastest := time.Hour
		for i := 0; i < attempts && fastest > limit; i++ {
			begin := time.Now()
			c.want(t, 0, method, keysPath+second, body, 503, `{"error":"Shard is down","message":"Error in `+method+`"}`)
			fastest = min(fastest, time.Since(begin))
		}
		if fastest > limit {
			t.Errorf("%s of a key whose shard is down: the fastest of %d responses took %v, want at most %v", method, attempts, fastest, limit)
		}
	}
	c.want(t, 0, "GET", shardsPath+"shard-id-key-count/2", "", 503, `{"error":"Shard is down","message":"Error in GET"}`)
	terminate(t, c.Nodes[0])
	if _, err := c.try(0, http.MethodGet, "/healthz", ""); err == nil {
		t.Error("a node that has ended answers")
	}
}
