// Package pool is a dependency with races and a timeout of its own.
package pool

import (
	"errors"
	"sync/atomic"
	"time"
)

// Counter loses concurrent updates.
type Counter struct{ N atomic.Int32 }

func (c *Counter) Increment() {
	n := c.N.Load()
	c.N.Store(n + 1)
}

// Job signals its end before it stores its result.
type Job struct {
	Done   chan bool
	Result atomic.Int32
}

func Start() *Job {
	j := &Job{Done: make(chan bool)}
	go func() { go j.run() }()
	return j
}

func (j *Job) run() {
	close(j.Done)
	j.Result.Store(1)
}

// Ping asks a worker that has already started, and gives up after 10 ms.
func Ping() error {
	ask, answer := make(chan bool), make(chan bool, 1)
	go func() { answer <- <-ask }()
	ask <- true
	select {
	case <-answer:
		return nil
	case <-time.After(10 * time.Millisecond):
		return errors.New("timeout")
	}
}
