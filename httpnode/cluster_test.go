package httpnode

import (
	"context"
	"net"
	"sync"
	"testing"
)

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
	n, err := New(config)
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

// newListeners opens the ports for a cluster, and returns a configuration with their addresses as the view.
func newListeners(t testing.TB, count int) (listeners []net.Listener, config Config) {
	t.Helper()
	for i := range count {
		listeners = append(listeners, listen(t))
		config.Machine.View = append(config.Machine.View, listeners[i].Addr().String())
	}
	return listeners, config
}

// newCluster returns the nodes of one cluster, not yet running.
func newCluster(t testing.TB, count int, config Config) (nodes []*Node) {
	t.Helper()
	listeners, view := newListeners(t, count)
	config.Machine.View = append(config.Machine.View, view.Machine.View...)
	for _, listener := range listeners {
		nodes = append(nodes, nodeOnListener(t, listener, nil, config))
	}
	return nodes
}

// run runs the nodes and returns when all are ready. stop shuts them down and waits for them, and fails the test if
// Run returns an error. It is also called at the end of the test.
func run(t testing.TB, nodes ...*Node) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, n := range nodes {
		running.Go(func() {
			if err := n.Run(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	for _, n := range nodes {
		<-n.Ready()
	}
	return stop
}

// serveNode runs a node on a real listener.
func serveNode(t testing.TB, m stateMachine, config Config) (n *Node, address string) {
	t.Helper()
	n = nodeOnListener(t, listen(t), m, config)
	run(t, n)
	return n, n.Address()
}
