package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Concurrently calls fn in one goroutine per client and waits for all calls. It returns one of their errors, if there
// are any.
func Concurrently(clients int, fn func(client int) error) error {
	errs := make([]error, clients)
	var group sync.WaitGroup
	for i := range clients {
		group.Go(func() { errs[i] = fn(i) })
	}
	group.Wait()
	return cmp.Or(errs...)
}

// ForEach gives each n from 0 to count-1 to the next free client. All clients stop after an error.
func ForEach(clients, count int, operation func(client, n int) error) error {
	var next atomic.Int64
	return Concurrently(clients, func(client int) error {
		for {
			n := int(next.Add(1)) - 1
			if n >= count {
				return nil
			}
			if err := operation(client, n); err != nil {
				next.Store(int64(count))
				return err
			}
		}
	})
}

// WithProgress is like ForEach, but prints its progress to w every 5 s, and returns the number of successful operations.
func WithProgress(w io.Writer, title string, clients, count int, operation func(client, n int) error) (int, error) {
	const interval = 5 * time.Second
	var done atomic.Int64
	begin := time.Now()
	printer := NewGroup(context.Background(), nil)
	defer printer.Stop()
	printer.RepeatAfter(interval, interval, func(int) error {
		fmt.Fprintf(w, "  %s: %d of %d after %.0f s\n", title, done.Load(), count, time.Since(begin).Seconds())
		return nil
	})
	err := ForEach(clients, count, func(client, n int) error {
		err := operation(client, n)
		if err == nil {
			done.Add(1)
		}
		return err
	})
	return int(done.Load()), err
}

// Counts holds the number of successful operations in one round.
type Counts struct {
	Successes []int         // per client
	Took      time.Duration // length of the round
}

// Total returns the successes of all clients.
func (c Counts) Total() (n int) {
	for _, successes := range c.Successes {
		n += successes
	}
	return n
}

// PerSecond returns the rate of successes.
func (c Counts) PerSecond() float64 { return float64(c.Total()) / c.Took.Seconds() }

// ForDuration makes each client call operation repeatedly, with n counting from 0, until the duration has passed or a
// call returns an error. Each client makes at least one call. operation reports whether it succeeded.
func ForDuration(clients int, duration time.Duration, operation func(client, n int) (bool, error)) (Counts, error) {
	var over atomic.Bool
	timer := time.AfterFunc(duration, func() { over.Store(true) })
	defer timer.Stop()
	counts := Counts{Successes: make([]int, clients)}
	begin := time.Now()
	err := Concurrently(clients, func(client int) error {
		successes := 0
		for n := 0; n == 0 || !over.Load(); n++ {
			success, err := operation(client, n)
			if err != nil {
				over.Store(true)
				return err
			}
			if success {
				successes++
			}
		}
		counts.Successes[client] = successes
		return nil
	})
	counts.Took = time.Since(begin)
	if err == nil && counts.Total() == 0 {
		err = errors.New("no request succeeded")
	}
	return counts, err
}

// AtRate schedules rate operations per second, gives each to the next free client, and returns their sorted latencies. A
// latency starts at the scheduled time, so it includes any wait for a free client. The operations that have not started
// after twice the duration are dropped, and have the latency for which they have waited.
func AtRate(clients int, rate float64, duration time.Duration, operation func(client int) error) (Counts, []time.Duration, error) {
	latencies := make([]time.Duration, max(1, int(rate*duration.Seconds())))
	counts := Counts{Successes: make([]int, clients)}
	begin := time.Now()
	err := ForEach(clients, len(latencies), func(client, n int) error {
		due := begin.Add(time.Duration(float64(n) / rate * float64(time.Second)))
		time.Sleep(time.Until(due))
		if time.Since(begin) < 2*duration {
			if err := operation(client); err != nil {
				return err
			}
			counts.Successes[client]++
		}
		latencies[n] = time.Since(due)
		return nil
	})
	counts.Took = time.Since(begin)
	slices.Sort(latencies)
	return counts, latencies, err
}
