package watch

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// cluster connects state machines whose records are durable at once. It needs a synctest bubble.
type cluster struct {
	t      *testing.T
	ctx    context.Context
	origin time.Time
	nodes  []*machineNode

	mu       sync.Mutex // also guards the nodes
	random   *rand.Rand
	maxDelay time.Duration // of a message
	isolated *machineNode  // sends and receives no messages
}

// machineNode is the Node of one machine.
type machineNode struct {
	*cluster
	config   core.Config
	hub      *Hub
	pauses   atomic.Int32 // of tombstone collection
	queries  atomic.Int64 // of watchers that catch up
	received atomic.Int64 // bytes of the responses to all queries

	// onFeed, if not nil, handles the queries of feeds.
	onFeed atomic.Pointer[func(core.Request, wire.Listing) core.Response]
	// unreadable, if not nil, is a key whose value no query can read.
	unreadable atomic.Pointer[string]

	machine *core.Machine
	output  core.Output
	timer   *time.Timer
	calls   []chan core.Response // by request ID, minus one
}

func newCluster(ctx context.Context, t *testing.T, size int, config core.Config) *cluster {
	c := &cluster{t: t, ctx: ctx, origin: time.Now(), random: rand.New(rand.NewPCG(1, 1)), maxDelay: time.Millisecond}
	config.Volatile = true
	config.RepeatWindow = time.Minute
	for i := range size {
		config.View = append(config.View, fmt.Sprintf("127.0.0.1:%d", 8081+i))
	}
	for i, address := range config.View {
		n := &machineNode{cluster: c, config: config}
		n.config.Address = address
		n.config.Entropy[0] = byte(i)
		n.hub = NewHub(ctx, n, &budget.Budget{Limit: 2 * minCatchUpMemory}, 1000)
		n.timer = time.AfterFunc(time.Hour, func() { n.handle(core.Input{Kind: core.InputWake}) })
		c.nodes = append(c.nodes, n)
	}
	for _, n := range c.nodes {
		n.boot()
	}
	time.Sleep(3 * time.Second)
	return c
}

// boot starts the node without data.
func (n *machineNode) boot() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.config.Entropy[1]++
	m, err := core.New(n.config, nil, 0)
	if err != nil {
		n.t.Fatal(err)
	}
	n.machine = m
	n.output = core.Output{}
	n.timer.Reset(time.Millisecond)
}

// isolate cuts off n, and reconnects all other nodes.
func (c *cluster) isolate(n *machineNode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isolated = n
}

func (n *machineNode) handle(input core.Input) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return
	}
	input.Wall = time.Now().UnixMilli()
	input.Mono = time.Since(n.origin) + 1
	input.Durable = n.output.Position
	n.machine.Step(input, &n.output)
	for _, r := range n.output.Replies {
		r.Token = bytes.Clone(r.Token)
		n.calls[r.ID-1] <- r
	}
	for _, send := range n.output.Sends {
		n.send(n.nodes[slices.Index(n.config.View, send.To)], send.Message)
	}
	wake := max(n.output.WakeAt-input.Mono, time.Microsecond)
	if n.output.Position > input.Durable {
		wake = time.Microsecond
	}
	n.timer.Reset(wake)
}

func (n *machineNode) send(to *machineNode, message *wire.Message) {
	message, err := wire.Decode(wire.Append(nil, message))
	if err != nil {
		n.t.Error(err)
	} else if n.isolated != n && n.isolated != to {
		delay := time.Duration(n.random.Int64N(int64(n.maxDelay)))
		time.AfterFunc(delay, func() { to.handle(core.Input{Kind: core.InputMessage, Message: message}) })
	}
}

func (n *machineNode) Submit(ctx context.Context, request core.Request, timeout time.Duration) core.Response {
	q, _ := wire.ReadListing(request.Value)
	if handler := n.onFeed.Load(); handler != nil && q.Shared {
		return (*handler)(request, q)
	}
	if !q.Shared {
		n.queries.Add(1)
	}
	r := n.call(ctx, request, timeout)
	n.received.Add(int64(len(r.Value)))
	key := n.unreadable.Load()
	if key != nil && q.Values && bytes.Contains(r.Value, []byte(*key)) {
		return core.Response{Status: wire.StatusForming, Unreadable: true, Reason: fmt.Sprintf("Cannot read the value of key %q", *key)}
	}
	return r
}

func (n *machineNode) call(ctx context.Context, request core.Request, timeout time.Duration) core.Response {
	call := make(chan core.Response, 1)
	n.mu.Lock()
	n.calls = append(n.calls, call)
	request.ID = core.RequestID(len(n.calls))
	n.mu.Unlock()
	n.handle(core.Input{Kind: core.InputRequest, Request: request})
	select {
	case response := <-call:
		return response
	case <-ctx.Done():
	case <-time.After(timeout):
	}
	n.handle(core.Input{Kind: core.InputCancel, Request: request})
	return core.Response{}
}

func (n *machineNode) Configuration() *view.Configuration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.machine.Configuration()
}

func (n *machineNode) NotServingReason() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.machine.NotServingReason()
}

func (*machineNode) TimeSincePeerContact() (majoritySilence, shardSilence time.Duration) { return 0, 0 }

func (*machineNode) TimeSinceQuorumContact(shard.ID) time.Duration { return 0 }

func (n *machineNode) PauseTombstoneCollection() func() {
	n.pauses.Add(1)
	return func() { n.pauses.Add(-1) }
}
