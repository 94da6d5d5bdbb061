//go:build !js && !wasip1

package program

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

const timedOut = `Get "http://server:8080/count": context deadline exceeded (Client.Timeout exceeded while awaiting headers)`

func TestServerAndClient(t *testing.T) {
	r := runTester(t, testWorld{nodes: "server count, client ask", faults: "at 5s for 2s partition server | client\nat 10s for 3s crash server"})
	said := r.printed("client")
	late := 0
	for _, line := range said {
		if line == timedOut {
			late++
		}
	}
	// The same server process continues after the partition; a new one starts after the crash.
	if r.err != nil || late < 6 || late > 9 || !slices.Contains(said, "200 70 for 10.0.0.2 <nil>") || said[len(said)-late] == timedOut {
		t.Errorf("%d of %d requests timed out; %v", late, len(said), r.err)
	}
	if first := "200 1 for 10.0.0.2 <nil>"; said[0] != first || !slices.Contains(said[1:], first) {
		t.Errorf("the server does not begin anew after the crash")
	}
}

// TestConnectionsAreWhole sends a megabyte through a network that loses, duplicates and reorders segments. The server
// process then exits while its host stays up.
func TestConnectionsAreWhole(t *testing.T) {
	for seed := range netsim.Seed(3) {
		r := runTester(t, testWorld{seed: seed, nodes: "server give, client take", faults: `
			at 0s for 4s loss 1/10 server -> client
			at 0s for 4s loss 1/10 client -> server
			at 0s for 4s duplicate 1/5 server -> client
			at 0s for 4s reorder 10ms server -> client`})
		wantOutput(t, r, "client", "whole: true <nil>", "then: 0 <nil>", "again: dial tcp 10.0.0.1:9000: connect: connection refused")
	}
}

// TestPowerLossIsSilence checks that the client notices a power loss only when Go sends a keep-alive probe after 15 s
// and the restarted host resets the connection.
func TestPowerLossIsSilence(t *testing.T) {
	r := runTester(t, testWorld{nodes: "server give, client take", faults: "at 2s for 10s crash server"})
	said := r.printed("client")
	if r.err != nil || len(said) != 3 || !strings.HasPrefix(said[1], "then: 0 read tcp 10.0.0.2:") || !strings.HasSuffix(said[1], "connection reset by peer") || said[2] != "again: <nil>" {
		t.Errorf("the client said %q; %v", said, r.err)
	}
	if !slices.ContainsFunc(r.trace, func(line string) bool { return strings.HasPrefix(line, "15.") && strings.HasSuffix(line, "reset") }) {
		t.Error("nobody resets the connection after 15 s")
	}
}

// TestKeepAlive checks that a client with the default keep-alive settings detects a dead server after 2.5 minutes,
// and that one without keep-alive never does.
func TestKeepAlive(t *testing.T) {
	r := runTester(t, testWorld{nodes: "server hold, client rest", faults: "at 100ms for 999s crash server", end: 999 * netsim.Second})
	wantOutput(t, r, "client", "true 4s true", "true 2m30s true")
}

func TestDialTimeout(t *testing.T) {
	r := runTester(t, testWorld{nodes: "server give, client dial", faults: "at 0s for 200s partition server | client", end: 200 * netsim.Second})
	wantOutput(t, r, "client", "2m11s dial tcp 10.0.0.1:9000: connect: connection timed out")
	dials := 0
	for _, line := range r.trace {
		if strings.Contains(line, "lost tcp") {
			dials++
		}
	}
	if dials != 11 {
		t.Errorf("it dialed %d times, want 11: Linux repeats it ten times", dials)
	}
}

func TestSockets(t *testing.T) {
	wantOutput(t, runTester(t, testWorld{nodes: "one sockets"}), "one", "[127.0.0.1/8 10.0.0.1/8] <nil>", "dial tcp: lookup nobody: no such host", "hello true false", "hello true false", " false true")
}

// TestDatagrams checks that datagrams can be lost between hosts but not within one.
func TestDatagrams(t *testing.T) {
	wantOutput(t, runTester(t, testWorld{nodes: "server echo, client call, stranger shout"}), "client", "server 200 true 10.0.0.2:32768", "localhost 200 true 127.0.0.1:32769")
	wantOutput(t, runTester(t, testWorld{nodes: "server echo, client call", faults: "at 0s for 20s loss 1/10 server -> client"}), "client", "server 175 true 10.0.0.2:32768", "localhost 200 true 127.0.0.1:32769")
	wantOutput(t, runTester(t, testWorld{nodes: "server near, client call"}), "client", "server 0 true 10.0.0.2:32768", "localhost 200 true 127.0.0.1:32769")
}

// TestLoopback checks that a server on 127.0.0.1 is reachable only from its own host, and only at that address.
func TestLoopback(t *testing.T) {
	r := runTester(t, testWorld{nodes: "server self, other dial"})
	wantOutput(t, r, "server", "127.0.0.1:9000", "127.0.0.1: <nil>", "127.0.0.1: <nil>", `Get "http://server:9000": dial tcp 10.0.0.1:9000: connect: connection refused`)
	wantOutput(t, r, "other", "0s dial tcp 10.0.0.1:9000: connect: connection refused")
}

// TestAddresses checks that listeners on two addresses can share a port, and that DNS lookups fail immediately.
func TestAddresses(t *testing.T) {
	wantOutput(t, runTester(t, testWorld{nodes: "server addresses"}), "server",
		"10.0.0.1:9100", "127.0.0.1:9100", "listen tcp :9100: bind: address already in use", "[::]:9200", "listen tcp 127.0.0.1:9200: bind: address already in use",
		"10.0.0.1:9100 <nil>", "127.0.0.1:9100 <nil>", "[::]:9200 <nil>",
		"lookup _store._tcp.example.invalid on 10.255.255.254:53: no such host", "lookup example.invalid on 10.255.255.254:53: no such host 0s")
}
