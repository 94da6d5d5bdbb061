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

// Node is a member of a store. Any goroutine may call its methods.
type Node struct {
	Address string // host:port

	store *Store
	disk  disk

	mu      sync.Mutex
	process *process // nil while the node is down
}

// process is a node from one start to its end.
type process struct {
	node  *httpnode.Node
	port  *port
	stop  context.CancelFunc
	ended chan struct{}
	err   error // why it has ended
}

// Client returns a new client that reaches this node alone, and is closed with the test.
func (n *Node) Client() *client.Store {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != n.Address {
			return nil, fmt.Errorf("storetest: this client reaches %s alone", n.Address)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return n.store.client(client.Config{Nodes: []string{n.Address}, Transport: &http.Transport{DialContext: dial}})
}

// Shard is the number of the shard whose keys the node has, from 1 on; 0 while the node is down.
func (n *Node) Shard() (number int) {
	if p := n.running(); p != nil {
		number, _ = strconv.Atoi(p.node.Status().Shard) // else it has none
	}
	return number
}

func (n *Node) running() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// Hang has the node take connections, and neither read nor say anything, until Resume.
func (n *Node) Hang() { n.store.net.change(func() { n.store.net.hangs[n.Address] = true }) }

// Resume lets a node go on that hangs. It gets all that was sent to it meanwhile.
func (n *Node) Resume() { n.store.net.change(func() { delete(n.store.net.hangs, n.Address) }) }

// Kill ends the node at once, as kill -9 does. Its disk stays.
func (n *Node) Kill() {
	n.end(func(p *process) {
		p.port.unplug()
		n.disk.fail()
		p.stop()
		<-p.ended // it complains of its disk or its port
	})
}

// LoseDisk kills the node, and empties its disk. After Start it joins again, and copies its shard from the others.
func (n *Node) LoseDisk() {
	n.Kill()
	n.disk.Append(true, nil, 0)
}

// Stop ends the node in order, as SIGTERM does, and waits for that.
func (n *Node) Stop() {
	n.Resume()
	n.end(func(p *process) {
		p.stop()
		if <-p.ended; p.err != nil {
			n.store.t.Errorf("storetest: %s: %v", n.Address, p.err)
		}
		p.port.unplug()
	})
}

func (n *Node) end(how func(*process)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process != nil {
		how(n.process)
		n.process = nil
	}
	n.Resume()
}

// Start starts the node with its disk if it is down, and waits until it is ready.
func (n *Node) Start() {
	n.mu.Lock()
	if n.process == nil {
		if listener, err := net.Listen("tcp", n.Address); err != nil {
			n.store.t.Errorf("storetest: %v", err)
		} else {
			n.run(listener)
		}
	}
	n.mu.Unlock()
	n.await("is not ready", func(s httpnode.Status) bool { return s.Unready == "" })
}

func (n *Node) run(listener net.Listener) {
	port := n.store.net.plug(listener)
	node, err := httpnode.New(httpnode.Config{
		Machine:  core.Config{Address: n.Address, View: n.store.Addresses(), ShardCount: n.store.shards},
		Listener: port, Dialer: port, Log: &n.disk,
	})
	if err != nil {
		port.unplug()
		n.store.t.Errorf("storetest: %v", err)
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &process{node: node, port: port, stop: stop, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		p.err = node.Run(ctx)
	}()
	n.process = p
}

// await waits until the node is as it should be, or down.
func (n *Node) await(failure string, condition func(httpnode.Status) bool) {
	for begin, tick := time.Now(), time.Tick(5*time.Millisecond); ; <-tick {
		p := n.running()
		if p == nil || condition(p.node.Status()) {
			return
		}
		if time.Since(begin) > readyTimeout {
			n.store.t.Errorf("storetest: %s %s after %v. %s", n.Address, failure, readyTimeout, p.node.Status().Unready)
			return
		}
	}
}
