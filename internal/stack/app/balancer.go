package main

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	balancerAddress = "balancer:80"
	checkInterval   = time.Second
)

// balancer is a TCP load balancer that translates addresses, as a Kubernetes service does. It gives each new connection to
// a random node that passes /readyz, and never closes one.
type balancer struct {
	nodes []string

	mu      sync.Mutex
	unready map[string]bool
}

func newBalancer(nodes []string) *balancer {
	b := &balancer{nodes: nodes, unready: map[string]bool{}}
	for _, node := range nodes {
		go b.monitor(node)
	}
	return b
}

// monitor checks the readiness of a node for the rest of the run.
func (b *balancer) monitor(node string) {
	checker := newPlainClient()
	request, err := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://"+node+"/readyz", nil)
	must(err)
	for range time.Tick(checkInterval) {
		response, err := checker.Do(request)
		if err == nil {
			response.Body.Close()
		}
		b.mu.Lock()
		b.unready[node] = err != nil || response.StatusCode != http.StatusOK
		b.mu.Unlock()
	}
}

// dial opens a connection for a client that reaches no other address than the balancer's.
func (b *balancer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	b.mu.Lock()
	ready := slices.DeleteFunc(slices.Clone(b.nodes), func(node string) bool { return b.unready[node] })
	b.mu.Unlock()
	if address != balancerAddress || len(ready) == 0 {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	node := ready[rand.N(len(ready))]
	conn, err := new(net.Dialer).DialContext(ctx, network, node)
	if err != nil {
		return nil, err
	}
	return &balancedConn{Conn: conn, node: node}, nil
}

// balancedConn is a connection through the balancer. It names its node for the failure trace.
type balancedConn struct {
	net.Conn
	node string
}
