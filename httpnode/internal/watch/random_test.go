package watch

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var randomRuns = flag.Int("watch.runs", 8, "number of runs of TestRandomFaults")

// mirror is a Client that keeps a copy of numbered keys, and checks each complete state of it.
type mirror struct {
	t             *testing.T
	cause, effect string // the second is never greater than the first
	left, right   string // always equal

	mu      sync.Mutex
	id      string
	values  map[string]int
	pending map[string]int // values with the partial events; nil if there are none
	isFirst bool           // the current stream has had no complete event
}

func (m *mirror) Send(e Event) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	mayRepeat := e.All || e.More || m.isFirst || m.pending != nil
	if e.All {
		m.pending = make(map[string]int)
	} else if m.pending == nil {
		m.pending = maps.Clone(m.values)
	}
	next := m.pending
	for _, entry := range e.Entries {
		key := string(entry.Key)
		value, _ := strconv.Atoi(string(entry.Value))
		if entry.Deleted {
			delete(next, key)
			continue
		}
		if value == next[key] && !mayRepeat {
			m.t.Errorf("%s=%d is sent twice", key, value)
		}
		next[key] = value
	}
	if e.More {
		return true
	}
	if next[m.effect] > next[m.cause] || next[m.left] != next[m.right] || next[m.cause] < m.values[m.cause] {
		m.t.Errorf("the state %v follows %v", next, m.values)
	}
	m.id = e.ID
	m.values = next
	m.pending = nil
	m.isFirst = false
	return true
}

func (*mirror) TimeSinceLastWrite() time.Duration { return 0 }

func (m *mirror) Abort() { m.t.Error("the stream was aborted") }

// stream resumes the watch q at a node, until ctx or the stream ends.
func (m *mirror) stream(ctx context.Context, n *machineNode, q Query) {
	m.mu.Lock()
	q.LastEventID = m.id
	m.pending = nil
	m.isFirst = true
	m.mu.Unlock()
	w, _ := n.hub.Subscribe(q)
	defer w.Close()
	_ = w.Run(ctx, m)
}

// randomRun is a scene with actors that repeat their steps until a deadline.
type randomRun struct {
	*scene
	seed, count uint64
	deadline    time.Time
	actors      sync.WaitGroup
}

// repeat calls step with increasing numbers and random nodes, after pauses of up to maxPause.
func (r *randomRun) repeat(maxPause time.Duration, step func(number int, n *machineNode, random *rand.Rand)) {
	r.count++
	random := rand.New(rand.NewPCG(r.seed, r.count))
	r.actors.Go(func() {
		for number := 1; time.Now().Before(r.deadline); number++ {
			time.Sleep(time.Duration(random.Int64N(int64(maxPause))))
			step(number, r.nodes[random.IntN(len(r.nodes))], random)
		}
	})
}

// startWriters writes the keys of m, others that may be deleted or expire, and unwatched ones.
func (r *randomRun) startWriters(m *mirror) {
	const timeout = 100 * time.Millisecond
	var session string
	r.repeat(60*time.Millisecond, func(number int, n *machineNode, _ *rand.Rand) {
		for _, key := range []string{m.cause, m.effect} {
			response := n.call(r.ctx, core.Request{Op: wire.OpPut, Key: key, Value: fmt.Append(nil, number), Tokens: session}, time.Minute)
			if !response.Status.Succeeded() {
				return
			}
			session = string(response.Token)
		}
	})
	r.repeat(100*time.Millisecond, func(number int, n *machineNode, _ *rand.Rand) {
		value := fmt.Append(nil, number)
		changes := []wire.Change{{Key: m.left, Action: wire.Put, Value: value}, {Key: m.right, Action: wire.Put, Value: value}}
		write := wire.Write{ID: string(value), Changes: changes}
		n.call(r.ctx, core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &write)}, timeout)
	})
	r.repeat(100*time.Millisecond, func(number int, n *machineNode, random *rand.Rand) {
		request := core.Request{Op: wire.OpDelete, Key: fmt.Sprint([]string{"w/", "x/"}[random.IntN(2)], random.IntN(10))}
		if random.IntN(3) > 0 {
			request.Op = wire.OpPut
			request.Value = fmt.Append(nil, number)
			request.TTL = random.Uint32N(2)
		}
		n.call(r.ctx, request, timeout)
	})
}

// listed returns the values that q selects, according to a listing.
func (s *scene) listed(q Query) map[string]int {
	p := page.New(s.node.Configuration(), page.Query{Prefix: q.Prefix, Keys: q.Keys, Values: true, Limit: 100}, "")
	for p.MergeResponses(false) {
		for i := range p.Sources {
			if source := &p.Sources[i]; source.NeedsQuery() {
				request := core.Request{Op: wire.OpList, Shard: source.Shard, Value: wire.AppendListing(nil, new(p.NextQuery(source)))}
				r := s.node.call(s.ctx, request, time.Minute)
				if err := source.AddResponse(r.Value, r.Have, r.Clock); err != nil {
					s.t.Fatal(r.Status, err)
				}
			}
		}
	}
	values := make(map[string]int)
	for _, e := range p.Entries() {
		values[string(e.Key)], _ = strconv.Atoi(string(e.Value))
	}
	return values
}

// TestRandomFaults checks watchers that move between nodes, under partitions and reshards: each state is causally
// consistent and has whole transactions, no write is sent twice, and the last state is the cluster's.
func TestRandomFaults(t *testing.T) {
	for seed := range uint64(*randomRuns) {
		config := core.Config{ShardCount: 2}
		if seed%2 == 1 {
			config.ChunkBytes = 20
			config.CopyBytes = 40
			config.Limits = core.Limits{Listed: 2, Changes: 8, Lapses: 2, DeletionBytes: 2000}
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withCluster(t, 6, config, func(s *scene) {
				runRandomFaults(&randomRun{scene: s, seed: seed, deadline: time.Now().Add(15 * time.Second)})
			})
		})
	}
}

func runRandomFaults(r *randomRun) {
	newMirror := func() *mirror {
		return &mirror{t: r.t, cause: r.keyIn(0, "w/cause"), effect: r.keyIn(1, "w/effect"), left: r.keyIn(0, "w/left"), right: r.keyIn(1, "w/right")}
	}
	r.mu.Lock()
	r.maxDelay = time.Duration(1+r.seed%5*5) * time.Millisecond
	r.mu.Unlock()
	r.startWriters(newMirror())
	queries := make(map[*mirror]Query)
	for i := range 2 * len(r.nodes) {
		m, q := newMirror(), Query{Prefix: "w/", Values: true, Heartbeat: time.Second}
		if i%3 == 0 {
			q.Keys = []string{"w/1", m.cause, m.effect, m.left, m.right}[:3+i%2*2] // some watch no key of the transactions
		}
		queries[m] = q
		r.watchers.Go(func() {
			for turn := i; r.ctx.Err() == nil; turn++ {
				stay := time.Hour
				if i >= len(r.nodes) && time.Now().Before(r.deadline) {
					stay = time.Duration(i) * 200 * time.Millisecond
				}
				ctx, cancel := context.WithTimeout(r.ctx, stay)
				m.stream(ctx, r.nodes[turn%len(r.nodes)], q)
				cancel()
			}
		})
	}
	r.repeat(3*time.Second, func(number int, n *machineNode, random *rand.Rand) {
		if r.seed%3 == 2 && number == 2 {
			n.call(r.ctx, core.Request{Op: wire.OpReshard, Count: 3}, time.Second)
		}
		r.isolate(n)
		time.Sleep(time.Duration(random.Int64N(int64(4 * time.Second))))
		r.isolate(nil)
	})
	r.actors.Wait()
	time.Sleep(30 * time.Second)
	for m, q := range queries {
		want := r.listed(q)
		m.mu.Lock()
		if !maps.Equal(m.values, want) || want[m.effect] == 0 || len(q.Keys) == 0 && want[m.left] == 0 {
			r.t.Errorf("a watcher ends with %v, want %v", m.values, want)
		}
		m.mu.Unlock()
	}
}
