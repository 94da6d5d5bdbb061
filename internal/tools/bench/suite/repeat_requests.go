package suite

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// runConcurrently calls fn in one goroutine per client and waits for all calls. It returns one of their errors, if
// there are any.
func runConcurrently(clients int, fn func(client int) error) error {
	errs := make([]error, clients)
	var group sync.WaitGroup
	for i := range clients {
		group.Go(func() { errs[i] = fn(i) })
	}
	group.Wait()
	return cmp.Or(errs...)
}

// successCounts holds the number of successful requests of each client in one benchmark round.
type successCounts struct {
	successes []int         // per client
	took      time.Duration // length of the round
}

func (t successCounts) total() (n int) {
	for _, successes := range t.successes {
		n += successes
	}
	return n
}

func (t successCounts) perSecond() float64 { return float64(t.total()) / t.took.Seconds() }

func (t successCounts) toRoundResult() roundResult {
	return roundResult{values: []float64{t.perSecond()}, done: t.total()}
}

// repeatForDuration makes each client call operation repeatedly, with n counting from 0, until the duration has passed
// or a call returns an error. Each client makes at least one call. operation reports whether it succeeded.
func repeatForDuration(clients int, duration time.Duration, operation func(client, n int) (bool, error)) (successCounts, error) {
	var over atomic.Bool
	timer := time.AfterFunc(duration, func() { over.Store(true) })
	defer timer.Stop()
	t, begin := successCounts{successes: make([]int, clients)}, time.Now()
	err := runConcurrently(clients, func(client int) error {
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
		t.successes[client] = successes
		return nil
	})
	if t.took = time.Since(begin); err == nil && t.total() == 0 {
		err = errors.New("no request succeeded")
	}
	return t, err
}
