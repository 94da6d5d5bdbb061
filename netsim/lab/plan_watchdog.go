package lab

import (
	"bytes"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// A run is blocked if its simulated time stands still for blockedTicks ticks in a row. Counting ticks instead of reading
// a clock keeps a suspended process, as in a debugger, from being reported.
const (
	blockedTicks = 20
	watchdogTick = 500 * time.Millisecond
	blockedRule  = "blocked"
)

// heartbeat shows the progress of a run to another goroutine.
type heartbeat struct {
	now      atomic.Int64 // the netsim.Time of the last event
	finished atomic.Bool  // only the checks remain, which have their own limits
}

// runWatched calls run on another goroutine. If the heartbeat stops, it abandons that goroutine and returns a failure.
func runWatched(beat *heartbeat, tick time.Duration, run func() Result) (result Result, returned bool) {
	var goroutine atomic.Pointer[[]byte] // the start of its stack trace, such as "goroutine 7 "
	done := make(chan *Result, 1)
	go func() {
		defer close(done)
		name, _, _ := bytes.Cut(stackTrace(32, false), []byte("["))
		goroutine.Store(&name)
		r := run()
		done <- &r
	}()
	ticker := time.NewTicker(tick) //nolint:forbidigo // only real time shows that a run is blocked
	defer ticker.Stop()
	last := int64(0)
	for ticks := 0; ticks < blockedTicks; ticks++ {
		select {
		case r := <-done:
			if r == nil { // a node or a check has called t.Fatal, or its like
				runtime.Goexit()
			}
			return *r, true
		case <-ticker.C:
		}
		if now := beat.now.Load(); now != last || beat.finished.Load() || goroutine.Load() == nil {
			last = now
			ticks = -1
		}
	}
	f := &Failure{Kind: KindInvariant, Name: blockedRule, At: netsim.Time(last), Slow: true, Plain: true}
	f.Explanation = fmt.Sprintf("a machine is blocked, or in an endless loop: "+
		"the event after %.3f s of simulated time has not returned for %v\n\n%s",
		f.At.Duration().Seconds(), blockedTicks*tick, stackOf(*goroutine.Load()))
	return Result{Verdict: Violated, Failure: f, Virtual: f.At}, false
}

func stackTrace(size int, all bool) []byte {
	buf := make([]byte, size)
	return buf[:runtime.Stack(buf, all)]
}

// stackOf returns the stack trace that begins with the given name of a goroutine.
func stackOf(goroutine []byte) []byte {
	for stack := range bytes.SplitSeq(stackTrace(4<<20, true), []byte("\n\n")) {
		if bytes.HasPrefix(stack, goroutine) {
			return stack
		}
	}
	return nil
}
