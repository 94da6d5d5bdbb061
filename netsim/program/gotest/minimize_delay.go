//go:build !js && !wasip1

package gotest

import "github.com/sequitur-kv/sequitur/netsim"

// maxDelay returns the longest delay in the run.
func (run *Run) maxDelay() (most netsim.Time) {
	for _, h := range run.Holds {
		most = max(most, h.For)
	}
	return most
}

// minimizeDelay finds the shortest goroutine delay that makes the run fail in the same way. The result is within one
// sixteenth of the true minimum.
func (x *DelaySearch) minimizeDelay(run Run, failed Outcome) *Finding {
	fails := func(late netsim.Time) bool {
		other := Run{Seed: run.Seed, Clock: run.Clock}
		if late > 0 {
			other.Holds = []GoroutineDelay{{Point: run.Holds[0].Point, For: late}}
		}
		o := x.runAndCountAttempt(other, 0)
		if o.isSameFailure(&failed) {
			run, failed = other, o
			return true
		}
		return false
	}
	if fails(0) {
		return &Finding{Run: run, Outcome: failed}
	}
	for seed := run.Seed + 1; seed < run.Seed+10; seed++ { // check whether another goroutine order fails without a delay
		if o := x.runAndCountAttempt(Run{Seed: seed, Clock: run.Clock}, 0); o.isSameFailure(&failed) {
			return &Finding{Run: Run{Seed: seed, Clock: run.Clock}, Outcome: o}
		}
	}
	passes, fail := netsim.Time(0), run.Holds[0].For
	for fail-passes > max(fail/16, netsim.Microsecond) {
		middle := (passes + fail) / 2
		if passes == 0 {
			middle = fail / 8 // shrink faster at first: the shortest failing delay may be a microsecond
		}
		if fails(middle) {
			fail = middle
		} else {
			passes = middle
		}
	}
	return &Finding{Run: run, Outcome: failed, Least: fail}
}
