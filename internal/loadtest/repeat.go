package main

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// parallel runs a function for each client at the same time, and returns one of their errors.
func parallel(clients int, do func(client int) error) error {
	errs := make([]error, clients)
	var group sync.WaitGroup
	for i := range clients {
		group.Go(func() { errs[i] = do(i) })
	}
	group.Wait()
	return cmp.Or(errs...)
}

// tally is what clients achieved in a turn.
type tally struct {
	successes []int         // by client
	took      time.Duration // in which they came
}

func (t tally) sum() (n int) {
	for _, successes := range t.successes {
		n += successes
	}
	return n
}

func (t tally) rate() float64 { return float64(t.sum()) / t.took.Seconds() }

func (t tally) outcome() outcome { return outcome{values: []float64{t.rate()}, done: t.sum()} }

// repeat has each client take steps, numbered from 0, until the time is over or a step fails. Each
// client takes at least one. A step tells whether it was a success.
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
