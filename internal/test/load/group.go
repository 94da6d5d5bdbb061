// Package load generates the client load of tests, soak tests and benchmarks that run real nodes.
//
// A [Group] runs clients in the background while a test injects faults. [ForEach], [ForDuration] and [AtRate] run them
// for a measurement. Three workloads check their responses:
//
//	Session   every request succeeds, and each read returns the session's last write
//	Tracker   nodes may be down, but no acknowledged write is lost
//	Dataset   many large values, each of which is checked when it is read
package load

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// A Group is a set of clients that run in the background until it is stopped.
type Group struct {
	running context.Context
	cancel  context.CancelFunc
	report  func(error)
	clients sync.WaitGroup
}

// NewGroup returns a group that starts no operation after ctx has ended. Its clients pass their errors to report,
// which may be nil if no operation returns one.
func NewGroup(ctx context.Context, report func(error)) *Group {
	running, cancel := context.WithCancel(ctx)
	return &Group{running: running, cancel: cancel, report: report}
}

// For returns a group that stops with a test, and whose errors fail the test.
func For(t testing.TB) *Group {
	g := NewGroup(t.Context(), func(err error) { t.Error(err) })
	t.Cleanup(g.Stop)
	return g
}

// Go calls fn in the background. Its context ends when the group is stopped.
func (g *Group) Go(fn func(running context.Context)) {
	g.clients.Go(func() { fn(g.running) })
}

// Repeat starts a client that calls operation, with n counting from 0, until it fails or the group is stopped. The calls
// begin at least interval apart.
func (g *Group) Repeat(interval time.Duration, operation func(n int) error) *Client {
	return g.RepeatAfter(0, interval, operation)
}

// RepeatAfter is like Repeat, but delays the first call.
func (g *Group) RepeatAfter(delay, interval time.Duration, operation func(n int) error) *Client {
	c := new(Client)
	g.clients.Go(func() {
		Sleep(g.running, delay)
		for g.running.Err() == nil {
			begin := time.Now()
			if err := operation(c.Completed()); err != nil {
				g.report(err)
				return
			}
			took := time.Since(begin)
			c.slowest.Store(int64(max(c.Slowest(), took)))
			c.completed.Add(1)
			Sleep(g.running, interval-took)
		}
	})
	return c
}

// Stop stops the clients, and waits for the operations in flight. It may be called more than once.
func (g *Group) Stop() {
	g.cancel()
	g.clients.Wait()
}

// A Client holds the progress of a repeated operation.
type Client struct {
	completed atomic.Int64
	slowest   atomic.Int64
}

// Completed returns the number of operations that have succeeded.
func (c *Client) Completed() int { return int(c.completed.Load()) }

// Slowest returns the longest duration of those operations.
func (c *Client) Slowest() time.Duration { return time.Duration(c.slowest.Load()) }

// Await waits until each client has completed that many more operations. It ends a test that has failed.
func Await(t testing.TB, more int, clients ...*Client) {
	t.Helper()
	goals := make([]int, len(clients))
	for i, c := range clients {
		goals[i] = c.Completed() + more
	}
	for i, c := range clients {
		what := fmt.Sprintf("client %d of %d completes %d operations", i+1, len(clients), more)
		poll.Until(t, what, func() bool { return t.Failed() || c.Completed() >= goals[i] })
	}
	if t.Failed() {
		t.FailNow()
	}
}

// Sleep waits until d has passed or ctx is done.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
