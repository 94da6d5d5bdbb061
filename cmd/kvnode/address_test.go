//go:build linux

package main

import (
	"net"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// localPorts returns n reserved ports, sorted, each in the form ":port".
func localPorts(t *testing.T, n int) (all []string) {
	for _, address := range ports.For(t, n) {
		all = append(all, ":"+ports.Of(address))
	}
	return all
}

// newLocalhostCluster starts a node on localhost for each port, each with its own VIEW.
func newLocalhostCluster(t *testing.T, nodePorts []string, views ...string) *cluster {
	c := newStoppedCluster(t, "", nil)
	for i, port := range nodePorts {
		c.Addresses = append(c.Addresses, "localhost"+port)
		c.start(t, i, "VIEW="+views[i])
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
	terminate(t, c.Nodes[0])
}

// TestOtherSpelling checks that bootstrap, joining and membership changes accept different spellings of an address.
func TestOtherSpelling(t *testing.T) {
	t.Parallel()
	p := localPorts(t, 3)
	c := newLocalhostCluster(t, p, "LOCALHOST"+p[0]+",LocalHost"+p[1], "LOCALHOST"+p[0]+",localhost"+p[1], "127.0.0.1"+p[0])
	c.waitReady(t)
	c.waitServing(t)
	for _, change := range []struct{ method, path, error string }{
		{"PUT", viewPath, "Socket address already exists in the view"},
		{"DELETE", viewPath, ""},
	} {
		a := c.retry(t, 0, change.method, change.path, `{"socket-address":"LOCALHOST`+p[2]+`"}`)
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
		c.until(t, i, "/readyz", func(r api.Response) bool { return r.Members["error"] == "Cluster cannot form: "+want })
	}
}
