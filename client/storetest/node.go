package storetest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// Node is a member of a test cluster. Its methods are safe for concurrent use.
type Node struct {
	Address string // host:port

	store  *Store
	member *inproc.Member[*httpnode.Node]
	disk   memoryDisk
}

// Client returns a new client that can reach only this node. It is closed when the test ends.
func (n *Node) Client() *client.Store {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != n.Address {
			return nil, fmt.Errorf("storetest: this client can reach only %s, not %s", n.Address, address)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return n.store.newClient(client.Config{Nodes: []string{n.Address}, Transport: &http.Transport{DialContext: dial}})
}

// Shard returns the number of the node's shard, starting at 1. It returns 0 while the node is down.
func (n *Node) Shard() (number int) {
	if node, ok := n.member.Node(); ok {
		number, _ = strconv.Atoi(node.Status().Shard) // 0 if the node has no shard
	}
	return number
}

// Hang makes the node unresponsive until [Node.Resume]: it accepts connections, but neither reads nor writes.
func (n *Node) Hang() { n.store.cluster.Net.SetHung(n.Address, true) }

// Resume undoes [Node.Hang]. The node then receives everything that was sent to it in the meantime.
func (n *Node) Resume() { n.store.cluster.Net.SetHung(n.Address, false) }

// Kill stops the node immediately, like kill -9. Its disk is preserved.
func (n *Node) Kill() {
	n.member.Kill(func(*httpnode.Node) { n.disk.injectError() })
}

// LoseDisk kills the node and erases its disk. After [Node.Start], the node rejoins the cluster and receives its
// shard from the other replicas.
func (n *Node) LoseDisk() {
	n.Kill()
	n.disk.Append(true, nil, 0)
}

// Stop shuts the node down gracefully, like SIGTERM, and waits until it has exited.
func (n *Node) Stop() {
	if err := n.member.Stop(); err != nil {
		n.store.t.Errorf("storetest: %v", err)
	}
}

// Start restarts the node from its disk if it is down, and waits until it is ready.
func (n *Node) Start() {
	if err := n.member.Start(); err != nil {
		n.store.t.Errorf("storetest: %v", err)
	}
	n.waitForStatus("is not ready", func(s httpnode.Status) bool { return s.Unready == "" })
}

// waitForStatus waits until the node's status meets condition or the node is down. On timeout it fails the test, and
// uses the argument failure as the message.
func (n *Node) waitForStatus(failure string, condition func(httpnode.Status) bool) {
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	err := poll.Wait(ctx, func() error {
		node, ok := n.member.Node()
		if !ok || condition(node.Status()) {
			return nil
		}
		return fmt.Errorf("%s %s. %s", n.Address, failure, node.Status().Unready)
	})
	if err != nil {
		n.store.t.Errorf("storetest: %v", err)
	}
}
