//go:build !js && !wasip1

package gotest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// BlockedGoroutine describes one or more goroutines that can never continue, and have the same stack.
type BlockedGoroutine struct {
	For     string  `json:"for"`               // Go's wait reason, such as "chan send"
	Stack   []Frame `json:"stack"`             // the frames in the module, innermost first; never empty
	Started string  `json:"started,omitempty"` // position of its go statement
	Count   int     `json:"count"`
	Idle    bool    `json:"idle,omitempty"` // it is a worker that waits for its next job
}

// Frame is one call in a stack.
type Frame struct {
	Function string `json:"function"`
	Place    string `json:"place"`
}

// isDeadlock reports whether one of the goroutines waits for a lock. It ignores one that is merely queued behind another
// call of the same function, which waits for input: tests abandon such calls, for example in the Sleep of a fake clock.
func isDeadlock(blocked []BlockedGoroutine) bool {
	awaitingInput := map[string]bool{}
	for _, g := range blocked {
		if g.For == "chan receive" || g.For == "select" {
			for _, frame := range g.Stack {
				awaitingInput[frame.Function] = true
			}
		}
	}
	return slices.ContainsFunc(blocked, func(g BlockedGoroutine) bool {
		return strings.Contains(g.For, "Mutex") && !awaitingInput[g.Stack[0].Function]
	})
}

// classifyLeftovers examines the goroutines that a passing test has left blocked forever. A deadlock is a failure.
// Otherwise they have leaked, unless they are idle workers.
func (r *testRunner) classifyLeftovers(o *Outcome) {
	var left []dumpedGoroutine
	for _, g := range r.path.Test.Blocked {
		left = append(left, dumpedGoroutine{number: g.ID, state: g.Reason, frames: g.Stack, started: g.Started})
	}
	blocked := r.describeBlocked(left)
	if isDeadlock(blocked) { // an idle worker may hold the lock
		o.Verdict, o.Over, o.Message = Hangs, true, "deadlock: these goroutines can never continue:"
	} else if blocked = slices.DeleteFunc(blocked, func(g BlockedGoroutine) bool { return g.Idle }); len(blocked) > 0 && r.leaksFail {
		o.Verdict, o.Over, o.Message = Hangs, true, "leak: these goroutines can never continue:"
	}
	o.setBlocked(blocked)
}

func (o *Outcome) setBlocked(blocked []BlockedGoroutine) {
	o.Blocked = blocked
	for _, g := range blocked {
		o.Waiting = append(o.Waiting, fmt.Sprintf("%-22s %s: %s", g.Stack[0].Place, g.Stack[0].Function, g.For))
	}
}

// describeBlocked describes the goroutines that run code of the module.
func (r *testRunner) describeBlocked(goroutines []dumpedGoroutine) (all []BlockedGoroutine) {
	for _, g := range goroutines {
		b := BlockedGoroutine{For: g.state, Count: 1}
		for _, at := range g.frames {
			if r.suite.isInModule(at) && !strings.Contains(at.Function, ".gowrap") {
				b.Stack = append(b.Stack, Frame{trimPackagePath(at.Function), r.suite.formatPosition(at)})
			}
		}
		if b.Stack == nil || g.waitsForTests() {
			continue
		}
		if !strings.HasPrefix(g.started.File, "testing/") {
			b.Started = r.suite.formatPosition(g.started)
			b.Idle = !r.finishers[b.Started] && r.suite.waitsForWork(&g)
		}
		if i := slices.IndexFunc(all, func(other BlockedGoroutine) bool { return slices.Equal(other.Stack, b.Stack) }); i >= 0 {
			all[i].Count++
		} else {
			all = append(all, b)
		}
	}
	return all
}

// waitsForTests reports whether the goroutine is blocked in package testing.
func (g *dumpedGoroutine) waitsForTests() bool {
	return strings.HasPrefix(g.blockedAt().File, "testing/")
}

// blockedAt returns the innermost frame outside the runtime.
func (g *dumpedGoroutine) blockedAt() program.Place {
	return g.frames[max(0, slices.IndexFunc(g.frames, func(at program.Place) bool { return !isRuntimeFile(at.File) }))]
}

func isRuntimeFile(file string) bool {
	first, _, _ := strings.Cut(file, "/")
	return first == "runtime" || first == "internal" || first == "sync"
}

// waitsForWork reports whether a goroutine looks like an idle worker: it waits for input in a loop, or in another
// module, whose loops are not known. An empty select blocks on purpose.
func (s *Suite) waitsForWork(g *dumpedGoroutine) bool {
	switch g.state {
	case "select (no cases)", "sleep", "IO wait":
		return true
	case "chan receive", "select", "sync.Cond.Wait":
		at := g.blockedAt()
		return !s.isInModule(at) || !s.source(at).sendLines[at.Line] && slices.ContainsFunc(g.frames, s.isInLoop)
	}
	return false
}

// learnFinishers notes the go statements of the latest, recorded run that left no goroutine blocked. If one of their
// goroutines blocks in another run, it is not an idle worker: it has missed its signal to stop.
func (r *testRunner) learnFinishers() {
	r.finishers = map[string]bool{}
	for _, v := range r.path.Visits {
		if at := r.path.Places[v.Place]; at.Column == 0 {
			r.finishers[r.suite.formatPosition(at)] = true
		}
	}
	for _, g := range r.path.Test.Blocked {
		delete(r.finishers, r.suite.formatPosition(g.Started))
	}
}
