//go:build linux

package main

import (
	"fmt"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// portsTried counts the ports that localPorts has tried, so that parallel tests get different ones.
var portsTried atomic.Int32

// localPorts returns n free ports of 127.0.0.1, sorted, each in the form ":port". They are below the ephemeral range,
// so the kernel does not assign them to other sockets before the nodes listen.
func localPorts(t *testing.T, n int) (ports []string) {
	t.Helper()
	const first, count = 10_000, 2000
	for attempt := 0; len(ports) < n; attempt++ {
		if attempt == count {
			t.Fatalf("too few free ports from %d to %d", first, first+count-1)
		}
		port := fmt.Sprint(":", first+(10*os.Getpid()+int(portsTried.Add(1)))%count)
		if canListenOnAll([]string{"127.0.0.1" + port}) {
			ports = append(ports, port)
		}
	}
	slices.Sort(ports)
	return ports
}

// newLocalhostCluster starts a node on localhost for each port, each with its own VIEW.
func newLocalhostCluster(t *testing.T, ports []string, views ...string) *cluster {
	c := &cluster{owner: t, client: newClient(t)}
	for i, port := range ports {
		c.addresses = append(c.addresses, "localhost"+port)
		c.processes = append(c.processes, start(t, c.addresses[i], "SOCKET_ADDRESS="+c.addresses[i], "VIEW="+views[i]))
	}
	return c
}

// TestOnLoopback checks that a node whose address is a loopback name is not reachable at any other address.
func TestOnLoopback(t *testing.T) {
	tier.Slow(t)
	port := localPorts(t, 1)[0]
	c := newLocalhostCluster(t, []string{port}, "")
	c.waitServing(t)
	if conn, err := net.Dial("tcp", "127.0.0.2"+port); err == nil {
		conn.Close()
		t.Error("the node listens on more than the loopback's own address")
	}
	c.processes[0].terminate(t)
}

// TestOtherSpelling checks that bootstrap, joining and membership changes accept different spellings of an address.
func TestOtherSpelling(t *testing.T) {
	t.Parallel()
	p := localPorts(t, 3)
	c := newLocalhostCluster(t, p, "LOCALHOST"+p[0]+",LocalHost"+p[1], "LOCALHOST"+p[0]+",localhost"+p[1], "127.0.0.1"+p[0])
	c.waitServing(t)
	for _, change := range []struct{ method, path, error string }{
		{"PUT", viewPath, "Socket address already exists in the view"},
		{"DELETE", viewPath, ""},
	} {
		a := c.request(t, 0, change.method, change.path, `{"socket-address":"LOCALHOST`+p[2]+`"}`)
		if reason, _ := a.Members["error"].(string); reason != change.error {
			t.Errorf("%s %s: %v, want %q", change.method, change.path, a, change.error)
		}
	}
}

// TestOtherName checks the error for an address in VIEW that leads to a node with a different SOCKET_ADDRESS.
func TestOtherName(t *testing.T) {
	t.Parallel()
	p := localPorts(t, 3)
	c := newLocalhostCluster(t, p, "localhost"+p[0]+",localhost"+p[1], "127.0.0.1"+p[0], "127.0.0.1"+p[2])
	for i, want := range map[int]string{
		1: "VIEW of localhost" + p[1] + " lists 127.0.0.1" + p[0] + ", but that node's SOCKET_ADDRESS is localhost" + p[0] + "; use that address in VIEW",
		2: "VIEW lists this node as 127.0.0.1" + p[2] + ", but its SOCKET_ADDRESS is localhost" + p[2] + "; use that address in VIEW",
	} {
		c.until(t, 10*time.Second, i, "/readyz", func(r api.Response) bool { return r.Members["error"] == "Cluster cannot form: "+want })
	}
}
