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

// minimizeDelay finds the shortest delay that makes the run fail in the same way, to within a sixteenth.
func (x *Search) minimizeDelay(run Run, failed Outcome) *Finding {
	fails := func(late netsim.Time) bool {
		other := Run{Seed: run.Seed, Clock: run.Clock}
		if late > 0 {
			other.Holds = []Hold{{Point: run.Holds[0].Point, For: late}}
		}
		o := x.try(other, 0)
		if o.same(&failed) {
			run, failed = other, o
			return true
		}
		return false
	}
	if fails(0) {
		return &Finding{Run: run, Outcome: failed}
	}
	for seed := run.Seed + 1; seed < run.Seed+10; seed++ { // does another schedule fail without a delay?
		if o := x.try(Run{Seed: seed, Clock: run.Clock}, 0); o.same(&failed) {
			return &Finding{Run: Run{Seed: seed, Clock: run.Clock}, Outcome: o}
		}
	}
	passes, fail := netsim.Time(0), run.Holds[0].For
	for fail-passes > max(fail/16, netsim.Microsecond) {
		middle := (passes + fail) / 2
		if passes == 0 {
			middle = fail / 8 // shrink faster: it may be as short as a microsecond
		}
		if fails(middle) {
			fail = middle
		} else {
			passes = middle
		}
	}
	return &Finding{Run: run, Outcome: failed, Least: fail}
}
