// Command races is an HTTP server with bugs that appear only if a goroutine is preempted between two statements.
// The first argument selects the bug. With a second argument, the bug is fixed.
package main

import (
	"context"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

func main() {
	panic(http.ListenAndServe(":8080", map[string]http.HandlerFunc{
		"check": check, "map": checkMap, "close": closeTwice, "wake": loseWakeUp, "order": lockInAnyOrder, "context": outliveContext,
	}[os.Args[1]]))
}

var mended = len(os.Args) > 2

// guard is the mutex that the buggy handlers lack. It does nothing unless the program runs with the bug fixed.
type guard struct{ sync.Mutex }

func (g *guard) Lock() {
	if mended {
		g.Mutex.Lock()
	}
}

func (g *guard) Unlock() {
	if mended {
		g.Mutex.Unlock()
	}
}

var lacking guard

var sold int

// check is a check-then-act race: it checks that one of three tickets is left, and then sells it.
func check(http.ResponseWriter, *http.Request) {
	lacking.Lock()
	defer lacking.Unlock()
	if sold < 3 {
		sold++
		sim.Always(sold <= 3, "tickets", "%d of 3 are sold", sold)
	}
}

var (
	names  sync.Mutex
	owners = map[string]int{}
)

// checkMap checks that a name is free, and then assigns it. It releases the lock between the two steps.
func checkMap(_ http.ResponseWriter, r *http.Request) {
	lacking.Lock()
	defer lacking.Unlock()
	name := r.URL.Path
	names.Lock()
	_, taken := owners[name]
	names.Unlock()
	if !taken {
		names.Lock()
		owners[name]++
		sim.Always(owners[name] == 1, "names", "%s has %d owners", name, owners[name])
		names.Unlock()
	}
}

// closeTwice closes a channel when a job finishes or times out. Its bug is that both events may close the channel.
func closeTwice(_ http.ResponseWriter, _ *http.Request) {
	over, closed := make(chan struct{}), false
	end := func() {
		lacking.Lock()
		defer lacking.Unlock()
		if !closed {
			closed = true
			close(over)
		}
	}
	time.AfterFunc(5*time.Millisecond, end)
	time.AfterFunc(20*time.Millisecond, end)
	<-over
}

// loseWakeUp can miss a sync.Cond signal, because the condition is set without holding the waiter's lock.
func loseWakeUp(http.ResponseWriter, *http.Request) {
	ready, changed := false, sync.NewCond(&sync.Mutex{})
	time.AfterFunc(5*time.Millisecond, func() {
		if mended {
			changed.L.Lock()
			defer changed.L.Unlock()
		}
		ready = true
		changed.Signal()
	})
	changed.L.Lock()
	defer changed.L.Unlock()
	for !ready {
		changed.Wait()
	}
}

var (
	accounts [2]sync.Mutex
	asked    int
)

// lockInAnyOrder can deadlock, because it takes two locks in the opposite order on every other request.
func lockInAnyOrder(http.ResponseWriter, *http.Request) {
	asked++
	first, second := &accounts[asked%2], &accounts[(asked+1)%2]
	if mended {
		first, second = &accounts[0], &accounts[1]
	}
	first.Lock()
	defer first.Unlock()
	second.Lock()
	defer second.Unlock()
}

// outliveContext uses a 20 ms reservation, which can expire between the check of the context and the use.
func outliveContext(http.ResponseWriter, *http.Request) {
	mine := true
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	context.AfterFunc(ctx, func() {
		lacking.Lock()
		defer lacking.Unlock()
		mine = false
	})
	lacking.Lock()
	defer lacking.Unlock()
	if ctx.Err() == nil {
		sim.Always(mine, "room", "the room is somebody else's")
	}
}
