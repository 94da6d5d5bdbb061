//go:build !js && !wasip1

package program

import (
	"context"
	"math"
	"slices"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestRun controls and observes one run of a test binary, for package gotest. The runtime reports its results through
// host calls, so a test cannot forge them by printing.
type TestRun struct {
	// Delays maps the number of an interruption point to the delay of the goroutine that reaches it.
	Delays map[uint32]netsim.Time
	// Handoffs is the average number of times in a row that a goroutine which becomes runnable runs next, ahead of those
	// in the run queue. Natively it almost always does. Zero means one.
	Handoffs uint32
	// SpinLimit, if not zero, is the number of steps without blocking after which the process probably is in a livelock.
	// Time then accelerates, so that any timer that could end the loop fires. A step is a statement, and a system call
	// counts as several.
	SpinLimit uint64
	// Pace, if not zero, is the simulated duration of a statement while the process computes without blocking. It lets a
	// timer end a loop of expensive calls, which otherwise take no time.
	Pace netsim.Time

	// LongestSpin is the highest number of steps without blocking.
	LongestSpin uint64
	// Unsupported is the last call that failed because the simulator does not support it.
	Unsupported string
	// DelayedUntil is the time at which the delays so far end.
	DelayedUntil netsim.Time
	// EndedAt is the time at which the last test ended, or zero. Leftover goroutines then get a grace period.
	EndedAt netsim.Time
	// InGracePeriod reports whether that period has begun and not ended.
	InGracePeriod bool
	// Blocked lists the goroutines that could never continue after the grace period.
	Blocked []BlockedGoroutine
	// Races is the number of data races detected.
	Races int
	// Work estimates the processor time used, in loop iterations. It does not depend on the speed of the computer.
	Work uint64
	// Starts maps goroutines to their creation.
	Starts map[uint64]GoroutineStart
	// Zones lists the names that the process has passed to time.LoadLocation, without duplicates.
	Zones []string

	effects       externalEffects
	inputs        testInputs
	fuel          api.Global
	hostCalls     uint64
	shortSleeps   int         // the sleeps shorter than timerResolution, counted from the start of the latest delay
	callsWhenIdle uint64      // hostCalls soon after the process last blocked
	workWhenIdle  uint64      // Work when the process last blocked
	stepsAtEnd    uint64      // the value of steps at EndedAt
	skip          netsim.Time // the duration of the last time slice that was fast-forwarded
}

// GoroutineStart is the creation of a goroutine.
type GoroutineStart struct {
	Creator uint64 // zero for a timer
	Point   uint32 // the latest interruption point; exact while visits are recorded
}

// BlockedGoroutine is a goroutine that can never continue.
type BlockedGoroutine struct {
	ID      uint64
	Reason  string  // Go's wait reason, such as "chan send"
	Started Place   // its go statement
	Stack   []Place // innermost frame first
}

const (
	// testSlice is the number of interruption points after which a test binary may be preempted.
	testSlice = 1 << 10
	// With a Pace, that is after every pacedSlice points, once it has passed pacedAfter points without blocking.
	pacedSlice, pacedAfter = 8, 32
	// A test that passes computingAfter points without blocking is preempted, and its statements take a realistic time.
	// After spinningAfter points it probably waits for a timer, so they take longer.
	computingAfter, computingPointTime = 1 << 16, 2 * netsim.Nanosecond
	spinningAfter, spinningPointTime   = 1 << 22, 150 * netsim.Nanosecond
	// A test that does busyLoopWork during a delay without blocking probably waits for the delayed goroutine.
	busyLoopWork = 1 << 20
	// The grace period ends after graceTime, or after graceSteps if a busy loop or a fast ticker is left.
	graceTime, graceSteps = 2 * netsim.Second, 100_000
	// An idle Go process on Linux sleeps for at least timerResolution. A test gets exact timers at first, and that
	// resolution once a fast ticker makes them expensive.
	timerResolution                 = netsim.Millisecond
	exactSleeps, exactSleepsInDelay = 100_000, 100
	// hostCallWork is the cost of a host call, in loop iterations.
	hostCallWork = 64
)

// testRun returns the TestRun of the process, or nil if it is an ordinary program.
func (p *process) testRun() *TestRun {
	if path := p.node.program.Path; path != nil {
		return path.Test
	}
	return nil
}

// BusyWork returns the part of Work that the process has done since it last blocked.
func (t *TestRun) BusyWork() uint64 { return t.Work - t.workWhenIdle }

// pointsUntilStop returns the number of interruption points until the next delay or the end of the time slice.
func (t *TestRun) pointsUntilStop(passed uint32) uint32 {
	next := testSlice - passed%testSlice
	if t.Pace > 0 {
		next = pacedSlice - passed%pacedSlice
	}
	for point := range t.Delays {
		if point > passed {
			next = min(next, point-passed)
		}
	}
	return next
}

// scheduleTestPoint returns the result of handleCountdownExpiry for a test binary.
func (p *process) scheduleTestPoint(t *TestRun) int64 {
	c := &p.points
	if delay := t.Delays[c.path.Points]; delay > 0 {
		c.lastDelay, t.DelayedUntil, t.skip, t.shortSleeps = delay, max(t.DelayedUntil, p.clock+delay), 0, 0
		return int64(delay)
	}
	took := netsim.Time(0)
	if c.path.Points%testSlice == 0 {
		took = t.sliceTime(c.passedSinceBlocked, p.clock)
	}
	if t.Pace > 0 && c.path.Points%pacedSlice == 0 && c.passedSinceBlocked >= pacedAfter {
		if took = max(took, pacedSlice*t.Pace); t.InGracePeriod {
			took = max(took, (p.clock-t.EndedAt)/2)
		}
	}
	if took > 0 {
		p.endSlice(took)
		return math.MinInt64
	}
	if c.path.hasReachedVisitLimit() {
		return 0
	}
	return requestVisitReport
}

// endSlice is like advanceClock, but a request for the stacks resumes the process, which prints them when it yields.
func (p *process) endSlice(took netsim.Time) {
	if p.clock += took; p.clock > p.node.now.Mono+maxClockLead {
		requested := p.dumpStacks
		p.suspendUntil(p.clock, func() bool { return p.node.now.Mono >= p.clock || p.dumpStacks && !requested })
	}
}

// idleTime returns how long an idle process sleeps if its next timer is due after the given time.
func (t *TestRun) idleTime(due, now netsim.Time) netsim.Time {
	if t == nil || due == 0 || due >= timerResolution {
		return due
	}
	switch t.shortSleeps++; {
	case t.shortSleeps > exactSleeps:
		return timerResolution
	case t.shortSleeps > exactSleepsInDelay && now+due < t.DelayedUntil:
		return min(timerResolution, t.DelayedUntil-now)
	}
	return due
}

// sliceTime returns the simulated duration of the time slice that ends now, or zero to let the goroutine continue. busy
// is the number of points since the process last blocked. During a delay, the grace period and a livelock the duration
// grows exponentially, so that a busy loop needs little real time to get through them.
func (t *TestRun) sliceTime(busy uint64, now netsim.Time) netsim.Time {
	if busy <= testSlice {
		t.callsWhenIdle = t.hostCalls
	}
	steps := busy + (t.hostCalls-t.callsWhenIdle)*hostCallWork
	t.LongestSpin = max(t.LongestSpin, steps)
	switch {
	case steps >= busyLoopWork && now < t.DelayedUntil, busy >= testSlice && t.InGracePeriod, t.SpinLimit > 0 && steps > t.SpinLimit:
		t.skip = min(max(t.skip+t.skip/2, 10*netsim.Microsecond), graceTime)
		if now < t.DelayedUntil {
			return min(t.skip, t.DelayedUntil-now)
		}
		return t.skip
	case busy >= spinningAfter:
		return testSlice * spinningPointTime
	case busy >= computingAfter, busy >= testSlice && t.EndedAt > 0:
		return testSlice * computingPointTime
	}
	return 0
}

// nextGraceSleep returns how long the main goroutine sleeps next in the grace period, or zero to end that period.
func (t *TestRun) nextGraceSleep(points uint32, now netsim.Time) netsim.Time {
	steps := uint64(points) + t.hostCalls*hostCallWork/4
	if !t.InGracePeriod {
		t.InGracePeriod, t.EndedAt, t.stepsAtEnd, t.skip = true, now, steps, 0
	}
	const shortest = 20 * netsim.Microsecond
	elapsed := now - max(t.EndedAt, t.DelayedUntil)
	switch {
	case elapsed < 0:
		return shortest - elapsed
	case elapsed < graceTime && steps-t.stepsAtEnd < graceSteps:
		return max(elapsed, shortest)
	}
	t.InGracePeriod = false
	return 0
}

// countWork adds the loop iterations since the previous host call, and the given number of system calls.
func (t *TestRun) countWork(calls uint64) {
	if t == nil {
		return
	}
	t.hostCalls += calls
	t.Work += uint64(-uint32(t.fuel.Get())) + hostCallWork // the fuel counts down from 1<<32
}

// exportTestCalls registers the host calls of test binaries. Like interruption points, they take no simulated time.
func exportTestCalls(builder wazero.HostModuleBuilder) {
	const i32, i64 = api.ValueTypeI32, api.ValueTypeI64
	export := func(name string, params, results []api.ValueType, handle func(*process, api.Memory, []uint64)) {
		builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, mod api.Module, a []uint64) {
			handle(ctx.Value(processContextKey{}).(*process), mod.Memory(), a)
		}), params, results).Export(name)
	}
	export("test_place", []api.ValueType{i64, i32, i32, i32, i32, i32, i32, i64}, nil, func(p *process, m api.Memory, a []uint64) {
		at := readPlace(m, a[1:])
		if at.Column = int(int32(a[6])); a[7] != 0 {
			p.recordInterruption(a[7], at)
		} else {
			p.points.path.Places[a[0]] = at
		}
	})
	export("test_touch", []api.ValueType{i32, i32, i32, i32}, nil, func(p *process, m api.Memory, a []uint64) {
		if kind, text := uint32(a[0]), readString(m, a[1], a[2]); kind == reportReadsVariable {
			p.inputs().readVariable(text)
		} else {
			p.effects().report(kind, text, uint16(a[3]))
		}
	})
	export("test_variation", []api.ValueType{i32, i32, i32}, nil, func(p *process, m api.Memory, a []uint64) {
		p.inputs().report(Variation(uint32(a[0])), readString(m, a[1], a[2]))
	})
	export("test_created", []api.ValueType{i64, i64}, nil, func(p *process, _ api.Memory, a []uint64) {
		if t := p.testRun(); t != nil {
			if t.countWork(0); t.Starts == nil {
				t.Starts = map[uint64]GoroutineStart{}
			}
			t.Starts[a[0]] = GoroutineStart{Creator: a[1], Point: p.node.program.Path.Points}
		}
	})
	export("test_zone", []api.ValueType{i32, i32}, nil, func(p *process, m api.Memory, a []uint64) {
		t, name := p.testRun(), readString(m, a[0], a[1])
		if t.countWork(0); t != nil && !slices.Contains(t.Zones, name) {
			t.Zones = append(t.Zones, name)
		}
	})
	export("test_grace", nil, []api.ValueType{i64}, func(p *process, _ api.Memory, a []uint64) {
		p.points.reportPassedPoints(p.node.out)
		a[0] = uint64(p.testRun().nextGraceSleep(p.node.program.Path.Points, p.clock))
	})
	export("test_blocked", []api.ValueType{i64, i32, i32, i32, i32, i32, i32, i32}, nil, func(p *process, m api.Memory, a []uint64) {
		t, at := p.testRun(), readPlace(m, a[1:])
		if last := len(t.Blocked) - 1; last >= 0 && t.Blocked[last].ID == a[0] {
			t.Blocked[last].Stack = append(t.Blocked[last].Stack, at)
		} else {
			t.Blocked = append(t.Blocked, BlockedGoroutine{ID: a[0], Reason: readString(m, a[6], a[7]), Started: at})
		}
	})
}
