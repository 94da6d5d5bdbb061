package suite

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// balancedRegion is the region whose client reaches the cluster only through a load balancer.
const balancedRegion = soakRegions - 1

// healthCheckInterval is the interval and the timeout of the balancer's health checks.
const healthCheckInterval = 2 * time.Second

// soakBalancer is a TCP load balancer. Like a Service of Kubernetes, it gives each new connection to a random ready
// node, and leaves the existing ones alone.
type soakBalancer struct {
	nodes []string
	ready []atomic.Bool
}

// startBalancer starts a balancer that ends with ctx, and returns its address. The nodes must be ready.
func startBalancer(ctx context.Context, nodes []string) (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { listener.Close() })
	b := &soakBalancer{nodes: nodes, ready: make([]atomic.Bool, len(nodes))}
	checks := load.NewGroup(ctx, nil)
	for i, address := range nodes {
		b.ready[i].Store(true)
		checks.Repeat(healthCheckInterval, func(int) error {
			limited, cancel := context.WithTimeout(ctx, healthCheckInterval)
			defer cancel()
			b.ready[i].Store(nodeproc.CheckReady(limited, address) == nil)
			return nil
		})
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go b.forward(conn)
		}
	}()
	return listener.Addr().String(), nil
}

// forward connects a client with a node, until either closes its connection.
func (b *soakBalancer) forward(client net.Conn) {
	defer client.Close()
	ready := slices.DeleteFunc(rand.Perm(len(b.nodes)), func(i int) bool { return !b.ready[i].Load() })
	if len(ready) == 0 {
		return
	}
	node, err := net.Dial("tcp", b.nodes[ready[0]])
	if err != nil {
		return
	}
	go func() {
		defer node.Close()
		_, _ = io.Copy(node, client) // both ends notice a broken connection
	}()
	_, _ = io.Copy(client, node)
}
