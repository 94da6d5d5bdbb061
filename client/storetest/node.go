package storetest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
)

// readyTimeout is how long a node may take to become ready.
const readyTimeout = time.Minute

// Node is a member of a test cluster. Its methods are safe for concurrent use.
type Node struct {
	Address string // host:port

	store *Store
	disk  memoryDisk

	mu      sync.Mutex
	process *nodeProcess // nil while the node is down
}

// nodeProcess represents one run of a test node, from its start until it stops or is killed.
type nodeProcess struct {
	node  *httpnode.Node
	port  *nodeEndpoint
	stop  context.CancelFunc
	ended chan struct{}
	err   error // the result of Run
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
	if p := n.currentProcess(); p != nil {
		number, _ = strconv.Atoi(p.node.Status().Shard) // 0 if the node has no shard
	}
	return number
}

// currentProcess returns the node's running process, or nil while the node is down.
func (n *Node) currentProcess() *nodeProcess {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// Hang makes the node unresponsive until [Node.Resume]: it accepts connections, but neither reads nor writes.
func (n *Node) Hang() { n.store.net.updateFaults(func() { n.store.net.isHung[n.Address] = true }) }

// Resume undoes [Node.Hang]. The node then receives everything that was sent to it in the meantime.
func (n *Node) Resume() { n.store.net.updateFaults(func() { delete(n.store.net.isHung, n.Address) }) }

// Kill stops the node immediately, like kill -9. Its disk is preserved.
func (n *Node) Kill() {
	n.endProcess(func(p *nodeProcess) {
		p.port.disconnect()
		n.disk.injectError()
		p.stop()
		<-p.ended // the process ends with an error about its disk or its listener, which is expected
	})
}

// LoseDisk kills the node and erases its disk. After [Node.Start], the node rejoins the cluster and receives its
// shard from the other replicas.
func (n *Node) LoseDisk() {
	n.Kill()
	n.disk.Append(true, nil, 0)
}

// Stop shuts the node down gracefully, like SIGTERM, and waits until it has exited.
func (n *Node) Stop() {
	n.Resume()
	n.endProcess(func(p *nodeProcess) {
		p.stop()
		if <-p.ended; p.err != nil {
			n.store.t.Errorf("storetest: %s: %v", n.Address, p.err)
		}
		p.port.disconnect()
	})
}

// endProcess calls terminate for the node's process, if it has one, and marks the node as down and no longer hung.
func (n *Node) endProcess(terminate func(*nodeProcess)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process != nil {
		terminate(n.process)
		n.process = nil
	}
	n.Resume()
}

// Start restarts the node from its disk if it is down, and waits until it is ready.
func (n *Node) Start() {
	n.mu.Lock()
	if n.process == nil {
		if listener, err := net.Listen("tcp", n.Address); err != nil {
			n.store.t.Errorf("storetest: %v", err)
		} else {
			n.startProcess(listener)
		}
	}
	n.mu.Unlock()
	n.waitForStatus("is not ready", func(s httpnode.Status) bool { return s.Unready == "" })
}

// startProcess starts the node on listener, with the records on its disk.
func (n *Node) startProcess(listener net.Listener) {
	port := n.store.net.newEndpoint(listener)
	node, err := httpnode.New(httpnode.Config{
		Machine:  core.Config{Address: n.Address, View: n.store.Addresses(), ShardCount: n.store.shards},
		Listener: port, Dialer: port, Log: &n.disk,
	})
	if err != nil {
		port.disconnect()
		n.store.t.Errorf("storetest: %v", err)
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &nodeProcess{node: node, port: port, stop: stop, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		p.err = node.Run(ctx)
	}()
	n.process = p
}

// waitForStatus waits until the node's status meets condition or the node is down. On timeout it fails the test, and
// uses the argument failure as the message.
func (n *Node) waitForStatus(failure string, condition func(httpnode.Status) bool) {
	for begin, tick := time.Now(), time.Tick(5*time.Millisecond); ; <-tick {
		p := n.currentProcess()
		if p == nil || condition(p.node.Status()) {
			return
		}
		if time.Since(begin) > readyTimeout {
			n.store.t.Errorf("storetest: %s %s after %v. %s", n.Address, failure, readyTimeout, p.node.Status().Unready)
			return
		}
	}
}
