// Package steptime measures the processor time of the steps of all machines in this process. Like a CPU profile, it
// measures only while someone watches, because reading a thread's clock costs as much as a short step.
package steptime

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Step is the measurement of one step.
type Step struct {
	Input string        // what caused the step
	Took  time.Duration // processor time of its thread, including page faults and assisting the garbage collector
}

// Watcher receives the steps that take longer than all earlier ones since Watch.
type Watcher struct {
	mu      sync.Mutex
	longest Step
	changed chan struct{} // capacity 1
}

var current atomic.Pointer[Watcher]

// Watch starts measuring. There can be only one Watcher at a time, and the caller must close it.
func Watch() (*Watcher, error) {
	if _, ok := threadTime(); !ok {
		return nil, errors.New("the processor time of steps is available only on Linux")
	}
	w := &Watcher{changed: make(chan struct{}, 1)}
	if !current.CompareAndSwap(nil, w) {
		return nil, errors.New("another request is measuring steps already")
	}
	return w, nil
}

// Close stops measuring.
func (w *Watcher) Close() { current.CompareAndSwap(w, nil) }

// Next waits for a new longest step, or until ctx is done.
func (w *Watcher) Next(ctx context.Context) (Step, error) {
	select {
	case <-w.changed:
	case <-ctx.Done():
		return Step{}, ctx.Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.longest, nil
}

// IsWatched reports whether steps should be passed to Measure.
func IsWatched() bool { return current.Load() != nil }

// Measure calls step. If that is the longest so far, it calls describe for Step.Input.
func Measure(step func(), describe func() string) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	begin, _ := threadTime()
	step()
	end, _ := threadTime()
	w := current.Load()
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if end-begin > w.longest.Took {
		w.longest = Step{describe(), end - begin}
		select {
		case w.changed <- struct{}{}:
		default:
		}
	}
}
