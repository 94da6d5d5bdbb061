package watch

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// testClient records its events. If it is stalled, it accepts only events without entries.
type testClient struct {
	stalled bool
	ctx     context.Context // canceled by Abort
	cancel  context.CancelFunc
	ended   atomic.Bool // Run has returned
	err     error       // its result, once ended is set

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

// received returns the client's events in the notation of joinScene.play. It omits events without entries.
func (c *testClient) received(values bool) string {
	var all []string
	for _, batch := range c.batches() {
		var entries []string
		for _, e := range batch {
			switch key := strings.TrimPrefix(string(e.Key), "w/"); {
			case e.Deleted:
				entries = append(entries, "-"+key)
			case values:
				entries = append(entries, key+"="+string(e.Value))
			default:
				entries = append(entries, key+"=")
			}
		}
		slices.Sort(entries)
		all = append(all, strings.Join(entries, " "))
	}
	return strings.Join(all, ", ")
}

func (c *testClient) last() Event {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.events[len(c.events)-1]
}

// scene is a cluster whose hubs have small memory budgets.
type scene struct {
	*cluster
	node     *machineNode // gets the writes and the watchers
	token    string       // of the last write
	watchers sync.WaitGroup
}

// withCluster runs test, disconnects all watchers, and checks that they have released their memory.
func withCluster(t *testing.T, size int, config core.Config, test func(*scene)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, hangUp := context.WithCancel(t.Context())
		s := &scene{cluster: newCluster(ctx, t, size, config)}
		s.node = s.nodes[0]
		test(s)
		hangUp()
		s.watchers.Wait()
		synctest.Wait()
		for _, n := range s.nodes {
			if used, buffered := n.hub.memory.Used(), n.hub.subscriptions.size; used != 0 || buffered != 0 {
				t.Errorf("%d bytes are still reserved, and %d buffered", used, buffered)
			}
		}
	})
}

// withScene is withCluster for a single node.
func withScene(t *testing.T, test func(*scene)) { withCluster(t, 1, core.Config{}, test) }

// settle lets the hub and the watchers get through their pauses.
func (*scene) settle() {
	time.Sleep(stallTimeout / 10)
	synctest.Wait()
}

func (s *scene) write(request core.Request) {
	s.t.Helper()
	response := s.node.call(s.ctx, request, time.Minute)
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
	q.Heartbeat = time.Second
	w, _ := s.node.hub.Subscribe(q)
	c := &testClient{stalled: stalled}
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	s.watchers.Go(func() {
		defer w.Close()
		c.err = w.Run(s.ctx, c)
		if !errors.Is(c.err, ErrEnded) {
			s.t.Error(c.err)
		}
		c.ended.Store(true)
	})
	s.settle()
	return c
}
