package examples_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

const (
	faultDuration = 3500 * time.Millisecond // nodes consider a peer down after 2 s
	timeout       = 2 * time.Minute         // for clients; far longer than any fault
)

// TestUnderFaults runs all applications at once while it injects faults. No call may fail, in particular not with
// Unknown.
func TestUnderFaults(t *testing.T) {
	tier.Long(t)
	nodes := storetest.Start(t, 6, 2)
	w := &world{t: t, nodes: nodes, counts: map[string]int{}, stopped: make(chan struct{})}
	defer w.stop()
	checks := []func(context.Context){runInventory(w), runBank(w), runQueue(w), runElection(w), runRateLimiter(w)}

	some := func() *storetest.Node { return nodes.Nodes[rand.IntN(len(nodes.Nodes))] }
	lasting := func(begin func()) func() { return func() { begin(); time.Sleep(faultDuration) } }
	for _, d := range []struct {
		name string
		do   func()
	}{
		{"no faults", func() {}},
		{"kill", lasting(some().Kill)},
		{"hang", lasting(some().Hang)},
		{"graceful stop", lasting(some().Stop)},
		{"partition", lasting(func() { nodes.Partition(oneOfEachShard(nodes)...) })},
		{"reshard", func() { nodes.Reshard(3); w.awaitProgress(); nodes.Reshard(2) }},
		{"lost disk", some().LoseDisk},
		{"kill of all", func() {
			for _, n := range nodes.Nodes {
				n.Kill()
			}
		}},
	} {
		begin, before := time.Now(), w.counted()
		d.do()
		nodes.Heal()
		w.awaitProgress()
		t.Logf("%-12s %4.1f s: %s", d.name, time.Since(begin).Seconds(), w.since(before))
		if t.Failed() {
			t.FailNow()
		}
	}
	w.stop()
	for _, check := range checks {
		check(client.WithSession(t.Context(), w.seen...))
	}
	t.Logf("in all: %s", w.since(nil))
}

func oneOfEachShard(nodes *storetest.Store) []*storetest.Node {
	byShard := map[int]*storetest.Node{}
	for _, i := range rand.Perm(len(nodes.Nodes)) {
		byShard[nodes.Nodes[i].Shard()] = nodes.Nodes[i]
	}
	return slices.Collect(maps.Values(byShard))
}

// world is the cluster and its clients.
type world struct {
	t       *testing.T
	nodes   *storetest.Store
	clients sync.WaitGroup
	stopped chan struct{}
	once    sync.Once

	mu     sync.Mutex
	counts map[string]int // event counts by name
	seen   []string       // final tokens of the clients that have stopped
}

// progress lists the events that show that all applications are making progress.
var progress = []string{"sales", "transfers", "listings", "watch steps", "jobs", "decisions", "admitted requests", "denied requests"}

func (w *world) client() *client.Store {
	transport := new(http.Transport)
	w.t.Cleanup(transport.CloseIdleConnections)
	store, err := client.New(client.Config{Nodes: w.nodes.Addresses(), Patience: timeout, Transport: lossyTransport{w, transport}})
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(store.Close)
	return store
}

// lossyTransport drops some responses to idempotent writes, because few faults fall between a write and its response.
type lossyTransport struct {
	*world
	next http.RoundTripper
}

func (n lossyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := n.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	hasID := slices.ContainsFunc(slices.Collect(maps.Keys(r.Header)), func(name string) bool { return strings.EqualFold(name, "Idempotency-Key") })
	if hasID && answer.StatusCode < http.StatusInternalServerError && rand.IntN(50) == 0 {
		answer.Body.Close()
		n.count("lost answers")
		return nil, io.ErrUnexpectedEOF
	}
	return answer, nil
}

// repeat starts a client with its own session that calls do until stop, with random pauses of up to pause.
func (w *world) repeat(pause time.Duration, do func(context.Context) error) {
	ctx := client.WithSession(w.t.Context())
	w.clients.Go(func() {
		for !w.isStopped() {
			if err := do(ctx); err != nil {
				w.t.Error(err)
				return
			}
			time.Sleep(rand.N(pause))
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.seen = append(w.seen, client.SessionState(ctx))
	})
}

// stop lets each client finish its current call, because a canceled write has an unknown outcome.
func (w *world) stop() {
	w.once.Do(func() { close(w.stopped) })
	w.clients.Wait()
}

func (w *world) isStopped() bool {
	select {
	case <-w.stopped:
		return true
	default:
		return false
	}
}

func (w *world) count(event string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[event]++
}

func (w *world) counted() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.counts)
}

func (w *world) since(before map[string]int) string {
	var words []string
	now := w.counted()
	for _, event := range slices.Sorted(maps.Keys(now)) {
		words = append(words, fmt.Sprint(now[event]-before[event], " ", event))
	}
	return strings.Join(words, ", ")
}

func (w *world) awaitProgress() {
	before := w.counted()
	for _, event := range progress {
		w.await(event, func() bool { return w.counted()[event] >= before[event]+5 })
	}
}

func (w *world) await(what string, is func() bool) {
	poll.Until(w.t, what, func() bool { return is() || w.t.Failed() })
}

// ignoreErr returns nil if err matches expected, and err otherwise.
func ignoreErr(err, expected error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}
