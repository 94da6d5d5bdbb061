//go:build !js && !wasip1

package gotest

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Footprint records the effects of a test outside its process, over all of its simulated runs. The zero value means
// that they are unknown.
type Footprint struct {
	// Effect is the first such effect of any run, including those of TestMain and of init functions.
	Effect string
	// Completed lists the tests and subtests of the first run that passed, or failed only after its tests. A test that
	// failed or was skipped did not execute all of its code, so it may have effects even if Effect is empty.
	Completed []TestResult

	variation variation
}

// Add adds the outcome of a run.
func (f *Footprint) Add(o *Outcome) {
	f.variation.add(o.variation)
	if f.Effect = cmp.Or(f.Effect, o.Effect); f.Completed == nil && (o.Verdict == Passes || o.Over) {
		f.Completed = o.Tests
	}
}

// MayVaryNatively reports whether two native runs of the test may differ, because it uses goroutines, the clock, anything
// random or the number of processors, or because that is unknown.
func (f *Footprint) MayVaryNatively() bool {
	return f.MayFailRarely() || f.variation.needsSeeds()
}

// MayFailRarely is like MayVaryNatively, but it is false for a test that uses only the clock and the order of maps.
func (f *Footprint) MayFailRarely() bool {
	return f.Completed == nil || f.variation.needsManySeeds() || f.variation.own&program.VariesWithProcessors != 0
}

// traceWithProcessors extends the footprint of a test that may have failed only because it requires several processors.
// It runs the test once more, with the GOMAXPROCS that it would see natively. The run has no other consequence.
func (x *DelaySearch) traceWithProcessors() {
	x.processors, x.cancel = true, x.ctx.Done()
	x.runOnce(x.base, false)
	x.processors, x.cancel = false, nil
}
