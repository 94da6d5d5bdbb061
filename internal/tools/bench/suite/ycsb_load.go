package suite

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// ycsbWorkload is one of YCSB's core workloads.
type ycsbWorkload struct {
	name       string
	reads      float64 // the share of requests that only read
	increments bool    // the others are read-modify-writes rather than updates
}

var ycsbWorkloads = []ycsbWorkload{{"A", 0.5, false}, {"B", 0.95, false}, {"C", 1, false}, {"F", 0.5, true}}

// ycsbTarget is a loaded cluster together with a client. Two targets may share the cluster and its records.
type ycsbTarget struct {
	sys     *systemUnderTest
	records *records
	client  RecordClient
	turns   uint64 // seeds the requests of the next turn
}

// ycsbTurn is the result of sending requests to one target for a while.
type ycsbTurn struct {
	requests         int
	took             time.Duration
	servers, clients time.Duration // processor time
	latencies        latencies     // only at a fixed rate
}

func (t ycsbTurn) perSecond() float64 { return float64(t.requests) / t.took.Seconds() }

func (t ycsbTurn) serverMicros() float64 { return microsPerRequest(t.servers, t.requests) }

func (t ycsbTurn) clientMicros() float64 { return microsPerRequest(t.clients, t.requests) }

func (t ycsbTurn) p99Millis() float64 { return 1000 * t.latencies.quantile(0.99).Seconds() }

// runTurn sends a workload's requests for about the given time, and verifies their effects. If rate is 0, each client
// sends its next request as soon as it has a response. Otherwise rate requests arrive per second. Any failed request
// fails the turn.
func (t *ycsbTarget) runTurn(w ycsbWorkload, rate float64, length time.Duration) (turn ycsbTurn, err error) {
	// A deadline would be sent with each request to etcd, and cost its servers a timer.
	ctx, cancel := context.WithCancelCause(t.sys.ctx)
	defer cancel(nil)
	defer time.AfterFunc(2*length+requestTimeout, func() { cancel(context.DeadlineExceeded) }).Stop()
	send := t.newSender(ctx, w)
	servers := cpuTimeOfAll(t.sys.processes)
	clients := cpuTimeOf(os.Getpid())
	var counts load.Counts
	if rate > 0 {
		counts, turn.latencies, err = load.AtRate(defaultClients, rate, length, send)
	} else {
		counts, err = load.ForDuration(defaultClients, length, func(i, _ int) (bool, error) { return true, send(i) })
	}
	turn.requests = counts.Total()
	turn.took = counts.Took
	turn.clients = cpuTimeOf(os.Getpid()) - clients
	if err == nil {
		turn.servers = cpuTimeWhenIdle(t.sys.processes, min(length, 2*time.Second)) - servers
		err = t.records.audit(ctx, t.client, w.increments)
	}
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
	}
	return turn, err
}

// newSender returns a function that sends the next request of a client. Each client is a session of its own.
func (t *ycsbTarget) newSender(ctx context.Context, w ycsbWorkload) func(client int) error {
	t.turns++
	sessions, randoms := make([]context.Context, defaultClients), make([]*rand.Rand, defaultClients)
	for i := range sessions {
		sessions[i], randoms[i] = client.WithSession(ctx), rand.New(rand.NewPCG(t.turns, uint64(i)))
	}
	return func(i int) error {
		switch record := t.records.pick(randoms[i]); {
		case randoms[i].Float64() < w.reads:
			return t.records.read(sessions[i], t.client, record)
		case w.increments:
			return t.records.increment(sessions[i], t.client, record)
		default:
			return t.records.update(sessions[i], t.client, record)
		}
	}
}

// cpuTimeWhenIdle waits until the processes are nearly idle, but not much longer than timeout, and returns their
// processor time before that. Work that a system defers thus counts for it, and does not slow down the next system.
func cpuTimeWhenIdle(processes []*nodeproc.Process, timeout time.Duration) time.Duration {
	const longestInterval, idlePerProcess = 100 * time.Millisecond, 7 * time.Millisecond
	used := cpuTimeOfAll(processes)
	for begin := time.Now(); time.Since(begin) < timeout; {
		time.Sleep(min(longestInterval, timeout))
		now := cpuTimeOfAll(processes)
		if now-used <= time.Duration(len(processes))*idlePerProcess {
			break
		}
		used = now
	}
	return used
}
