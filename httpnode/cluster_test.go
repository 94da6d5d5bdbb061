package httpnode

import (
	"net"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
)

type testCluster = inproc.Cluster[*Node]

// listen opens a free port.
func listen(t testing.TB) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return listener
}

// nodeOnListener returns a node that will run on listener. If m is not nil, it replaces the real machine.
func nodeOnListener(t testing.TB, listener net.Listener, m stateMachine, config Config) *Node {
	t.Helper()
	config.Machine.Address, config.Listener = listener.Addr().String(), listener
	n, err := New(openToHTTPTest(config))
	if err != nil {
		t.Fatal(err)
	}
	if m != nil {
		n.start = func() error {
			n.engine.start(m, 0)
			return nil
		}
	}
	return n
}

// nodeOnSockets returns a node whose connections are plain sockets, to which no faults apply.
func nodeOnSockets(t testing.TB, at inproc.Place, config Config) *Node {
	t.Helper()
	config.Machine.View = at.View
	return nodeOnListener(t, at.Port.Listener, nil, config)
}

// nodeWithFaults returns a node whose connections are subject to the faults of its network.
func nodeWithFaults(t testing.TB, at inproc.Place, config Config) *Node {
	t.Helper()
	config.Machine.View = slices.Concat(config.Machine.View, at.View)
	config.Dialer = at.Port
	return nodeOnListener(t, at.Port, nil, config)
}

// serveCluster runs nodes with the same configuration on the loopback, and returns them when all are ready.
func serveCluster(t testing.TB, count int, config Config) *testCluster {
	t.Helper()
	return inproc.Start(t, faultnet.Loopback(t), count, func(at inproc.Place) (*Node, error) {
		return nodeOnSockets(t, at, config), nil
	})
}

// startInMemory is like serveCluster, but on a network with faults, for a test in a bubble of testing/synctest.
func startInMemory(t testing.TB, count int, config Config) *testCluster {
	t.Helper()
	return inproc.Start(t, faultnet.InMemory(t), count, func(at inproc.Place) (*Node, error) {
		return nodeWithFaults(t, at, config), nil
	})
}

// serveNode runs a node on the loopback. If m is not nil, it replaces the real machine.
func serveNode(t testing.TB, m stateMachine, config Config) (n *Node, address string) {
	t.Helper()
	n = inproc.Start(t, faultnet.Loopback(t), 1, func(at inproc.Place) (*Node, error) {
		return nodeOnListener(t, at.Port.Listener, m, config), nil
	}).Nodes()[0]
	return n, n.Address()
}
