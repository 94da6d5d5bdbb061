//go:build !js && !wasip1

package gotest

import "errors"

const (
	// A run that computes spinFactor times as long as a passing one without blocking, and minSpinLimit steps more, is
	// suspected of a livelock. It gets confirmationSteps more to show that it is only slow.
	spinFactor, minSpinLimit, confirmationSteps = 20, 1 << 22, 1 << 28

	livelockMessage = "livelock: the test never finishes, although its goroutines keep running:"
)

// exceededSpinLimit reports whether time was accelerated in the latest run, because it appeared to be in a livelock.
func (r *testRunner) exceededSpinLimit() bool {
	return r.spinLimit > 0 && r.path.Test.LongestSpin > r.spinLimit
}

// runAndConfirmLivelock is like runOnce, but raises the spin limit if the run fails only because of it.
func (x *DelaySearch) runAndConfirmLivelock(run Run, record bool) Outcome {
	o := x.runOnce(run, record)
	if !o.failed() || !x.exceededSpinLimit() || x.hasLivelock {
		return o
	}
	x.spinLimit += confirmationSteps
	if longer := x.runOnce(run, record); !x.exceededSpinLimit() && !errors.Is(x.abandoned, errTimeout) {
		return longer
	}
	x.spinLimit, x.hasLivelock = x.spinLimit-confirmationSteps, true
	return x.runOnce(run, record)
}

// passesQuicklyWithOtherSeed distinguishes a livelock in the first run from a long computation. It leaves the passing
// seed to be tried next.
func (x *DelaySearch) passesQuicklyWithOtherSeed() bool {
	x.spinLimit, x.hasLivelock = minSpinLimit, true
	for range seedsPerRound {
		if o := x.try(x.nextSeed(), false); !o.failed() {
			x.lastSeed--
			return o.Verdict == Passes
		}
	}
	return false
}
