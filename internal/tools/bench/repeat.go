package main

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// parallel calls do concurrently for each client, and returns one of the errors, if any.
func parallel(clients int, do func(client int) error) error {
	errs := make([]error, clients)
	var group sync.WaitGroup
	for i := range clients {
		group.Go(func() { errs[i] = do(i) })
	}
	group.Wait()
	return cmp.Or(errs...)
}

// tally counts the successes of clients in a round.
type tally struct {
	successes []int         // per client
	took      time.Duration // length of the round
}

func (t tally) sum() (n int) {
	for _, successes := range t.successes {
		n += successes
	}
	return n
}

func (t tally) rate() float64 { return float64(t.sum()) / t.took.Seconds() }

func (t tally) outcome() outcome { return outcome{values: []float64{t.rate()}, done: t.sum()} }

// repeat makes each client call step, with n counting from 0, until the time is up or a call returns an error. Each
// client makes at least one call. step reports whether its operation succeeded.
func repeat(clients int, length time.Duration, step func(client, n int) (bool, error)) (tally, error) {
	var over atomic.Bool
	timer := time.AfterFunc(length, func() { over.Store(true) })
	defer timer.Stop()
	t, begin := tally{successes: make([]int, clients)}, time.Now()
	err := parallel(clients, func(client int) error {
		successes := 0
		for n := 0; n == 0 || !over.Load(); n++ {
			success, err := step(client, n)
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
	if t.took = time.Since(begin); err == nil && t.sum() == 0 {
		err = errors.New("no request succeeded")
	}
	return t, err
}
