package watch

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// machineNode is a Node with the state machine of a cluster of one, whose records are durable at once.
type machineNode struct {
	pauses atomic.Int32 // of tombstone collection

	mu      sync.Mutex
	machine *core.Machine
	output  core.Output
	origin  time.Time
	timer   *time.Timer
	calls   []chan core.Response // by request ID, minus one
}

func newMachineNode(t *testing.T) *machineNode {
	m, err := core.New(core.Config{Address: "127.0.0.1:8081", Entropy: [32]byte{1}, Volatile: true, RepeatWindow: time.Minute}, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	n := &machineNode{machine: m, origin: time.Now()}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.timer = time.AfterFunc(0, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if t.Context().Err() == nil {
			n.step(core.Input{Kind: core.InputWake})
		}
	})
	return n
}

// step passes an input to the machine. The caller holds the mutex.
func (n *machineNode) step(input core.Input) {
	input.Wall, input.Mono, input.Durable = time.Now().UnixMilli(), time.Since(n.origin)+1, n.output.Position
	n.machine.Step(input, &n.output)
	for _, r := range n.output.Replies {
		r.Token = bytes.Clone(r.Token)
		n.calls[r.ID-1] <- r
	}
	n.timer.Reset(max(n.output.WakeAt-input.Mono, time.Microsecond))
}

func (n *machineNode) Submit(ctx context.Context, request core.Request, timeout time.Duration) core.Response {
	call := make(chan core.Response, 1)
	n.mu.Lock()
	n.calls = append(n.calls, call)
	request.ID = core.RequestID(len(n.calls))
	n.step(core.Input{Kind: core.InputRequest, Request: request})
	n.mu.Unlock()
	select {
	case response := <-call:
		return response
	case <-ctx.Done():
	case <-time.After(timeout):
	}
	return core.Response{}
}

func (n *machineNode) Poll(ctx context.Context, request core.Request) bool {
	return n.Submit(ctx, request, time.Hour).Status == wire.StatusAnswered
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

func (n *machineNode) PauseTombstoneCollection() func() {
	n.pauses.Add(1)
	return func() { n.pauses.Add(-1) }
}

// testClient records its events. If it is stalled, it accepts only events without entries.
type testClient struct {
	stalled bool
	ctx     context.Context // canceled by Abort
	cancel  context.CancelFunc
	ended   atomic.Bool // Run has returned

	mu     sync.Mutex
	wrote  time.Time
	events []Event
}

func (c *testClient) Send(e Event) bool {
	c.mu.Lock()
	c.wrote, c.events = time.Now(), append(c.events, e)
	c.mu.Unlock()
	if c.stalled && len(e.Entries) > 0 {
		<-c.ctx.Done()
	}
	return c.ctx.Err() == nil
}

func (c *testClient) TimeSinceLastWrite() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.wrote)
}

func (c *testClient) Abort() { c.cancel() }

// batches returns the entries of each event that has some.
func (c *testClient) batches() (all [][]wire.Entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.events {
		if len(e.Entries) > 0 {
			all = append(all, e.Entries)
		}
	}
	return all
}

// scene is a hub with a small memory budget, in a synctest bubble.
type scene struct {
	t        *testing.T
	hub      *Hub
	token    string // of the last write
	watchers sync.WaitGroup
}

// withScene runs test, disconnects all watchers, and checks that they have released their memory.
func withScene(t *testing.T, test func(*scene)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, hangUp := context.WithCancel(t.Context())
		node := newMachineNode(t)
		for node.NotServingReason() != "" {
			time.Sleep(time.Second)
		}
		s := &scene{t: t, hub: NewHub(ctx, node, &budget.Budget{Limit: 2 * minCatchUpMemory}, 100)}
		test(s)
		hangUp()
		s.watchers.Wait()
		if used := s.hub.memory.Used(); used != 0 {
			t.Errorf("%d bytes are still reserved", used)
		}
	})
}

// settle lets the hub and the watchers get through their pauses.
func (*scene) settle() {
	time.Sleep(stallTimeout / 10)
	synctest.Wait()
}

func (s *scene) write(request core.Request) {
	s.t.Helper()
	response := s.hub.node.Submit(s.hub.ctx, request, time.Minute)
	if len(response.Token) == 0 {
		s.t.Fatalf("the write failed with status %v: %s", response.Status, response.Reason)
	}
	s.token = string(response.Token)
}

func (s *scene) put(key, value string) {
	s.t.Helper()
	s.write(core.Request{Op: wire.OpPut, Key: key, Value: []byte(value)})
}

func (s *scene) watch(q Query, stalled bool) *testClient {
	q.Heartbeat = 15 * time.Second
	w, _ := s.hub.Subscribe(q)
	c := &testClient{stalled: stalled}
	c.ctx, c.cancel = context.WithCancel(s.hub.ctx)
	s.watchers.Go(func() {
		defer w.Close()
		if err := w.Run(s.hub.ctx, c); !errors.Is(err, ErrEnded) {
			s.t.Error(err)
		}
		c.ended.Store(true)
	})
	s.settle()
	return c
}
