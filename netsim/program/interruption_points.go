//go:build !js && !wasip1

package program

import (
	"context"
	"fmt"
	"math"
	"path"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/sys"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Package wasmbuild inserts a call to the runtime, an interruption point, before each statement of a program. The
// runtime counts the points. It calls the host when a goroutine is due to be interrupted (netsim.Interrupt), or has
// run for so long without blocking that it should be preempted.

const (
	// preemptAfter is the number of interruption points that a process may pass without blocking, as in a spin loop or
	// a long computation, before its goroutines are preempted. That takes a few tenths of a second. After the first
	// preemption, the lower limit preemptAgainAfter applies.
	preemptAfter, preemptAgainAfter = 1 << 26, 1 << 20
	// timeSlice is the number of interruption points between two preemptions, once preemption has started.
	timeSlice = 1 << 16
	// recordedPointsPerCheck is the number of points between two calls of Program.Enough while each point is recorded.
	recordedPointsPerCheck = 64
)

// interruptionPointCounter counts the interruption points that a process passes. The program's runtime decrements a
// countdown in its own memory at each point, and calls the simulator when the countdown reaches zero.
type interruptionPointCounter struct {
	memory             api.Memory
	countdownAddr      uint32         // address of the runtime's countdown; zero before its first call
	budget             uint32         // the value that the countdown started from
	lastCount          uint64         // the count at the last call of pointsPassedSinceLastCall
	passedSinceBlocked uint64         // points passed since the process last blocked
	preemptLimit       uint64         // value of passedSinceBlocked at which preemption starts
	lastDelay          netsim.Time    // intended duration of the last interruption
	path               *ExecutionPath // records all points; may be nil
}

// requestVisitReport is a special result of handleCountdownExpiry. It makes the program's runtime report the current
// goroutine and its source position, which the simulator records in ExecutionPath.Visits.
const requestVisitReport = math.MaxInt64

// resetCountdown recomputes the number of points until the next interruption when the process resumes, because an
// Interrupt fault may have started while it was suspended.
func (c *interruptionPointCounter) resetCountdown(out *netsim.Outbox[Message]) {
	if c.countdownAddr != 0 {
		next, _ := out.PassPreemptionPoints(0)
		c.setCountdown(next)
	}
}

// reportPassedPoints is called when the process blocks. It reports to the simulator how many interruption points the
// process has passed since the countdown was set.
func (c *interruptionPointCounter) reportPassedPoints(out *netsim.Outbox[Message]) {
	if c.countdownAddr != 0 {
		left, _ := c.memory.ReadUint32Le(c.countdownAddr)
		out.PassPreemptionPoints(c.budget - left)
		c.passedSinceBlocked += uint64(c.budget - left)
		if c.path != nil {
			c.path.Points += c.budget - left
		}
		c.budget = left
	}
}

// pointsPassedSinceLastCall returns the number of interruption points that the process has passed since the previous
// call of this method.
func (c *interruptionPointCounter) pointsPassedSinceLastCall() uint64 {
	if c.countdownAddr == 0 {
		return 0
	}
	left, _ := c.memory.ReadUint32Le(c.countdownAddr)
	passed := c.passedSinceBlocked + uint64(c.budget-left)
	before := c.lastCount
	c.lastCount = passed
	return passed - min(before, passed)
}

// setCountdown sets the number of interruption points after which the program's runtime next calls the simulator. next
// is the number of points until the next Interrupt fault.
func (c *interruptionPointCounter) setCountdown(next uint32) {
	c.budget = min(next, timeSlice)
	switch {
	case !c.path.hasReachedVisitLimit():
		c.budget = 1
	case c.path != nil && c.path.Test != nil:
		c.budget = c.path.Test.pointsUntilStop(c.path.Points)
	case c.passedSinceBlocked < c.preemptLimit:
		c.budget = uint32(min(uint64(next), c.preemptLimit-c.passedSinceBlocked))
	}
	c.memory.WriteUint32Le(c.countdownAddr, c.budget)
}

// handleCountdownExpiry is called when the program's countdown of interruption points reaches zero. It returns the
// number of nanoseconds to delay the current goroutine, or requestVisitReport. A negative result makes the goroutine
// yield to the others.
func (p *process) handleCountdownExpiry(m api.Memory, at uint32) int64 {
	c := &p.points
	if c.countdownAddr == 0 {
		*c = interruptionPointCounter{memory: m, countdownAddr: at, budget: 1, preemptLimit: preemptAfter, path: p.node.program.Path}
	}
	c.passedSinceBlocked += uint64(c.budget)
	if c.path != nil {
		c.path.Points += c.budget
	}
	if enough := p.node.program.Enough; enough != nil && (c.budget > 1 || c.passedSinceBlocked%recordedPointsPerCheck == 0) && enough() {
		panic(sys.NewExitError(exitStatusBusyLoop))
	}
	next, until := p.node.out.PassPreemptionPoints(c.budget)
	c.setCountdown(next)
	if t := p.testRun(); t != nil {
		return p.scheduleTestPoint(t)
	}
	switch {
	case until > p.clock:
		c.lastDelay = until - p.node.now.Mono
		return int64(until - p.clock)
	case c.passedSinceBlocked < c.preemptLimit && !c.path.hasReachedVisitLimit():
		return requestVisitReport
	case c.passedSinceBlocked < c.preemptLimit:
		return 0
	}
	c.preemptLimit = preemptAgainAfter
	p.advanceClock(maxClockReadTime)
	return math.MinInt64
}

// recordInterruption records the goroutine that the simulator is delaying, and its source position.
func (p *process) recordInterruption(goroutine uint64, at Place) {
	if p.node.program.Path != nil {
		p.node.program.Path.Held = append(p.node.program.Path.Held, RecordedDelay{p.clock, p.points.lastDelay, goroutine, at})
	}
	p.node.traceText(fmt.Sprintf("interrupted goroutine %d for %s in %s (%s:%d)", goroutine, p.points.lastDelay, at.Function, path.Base(at.File), at.Line))
}

// readPlace decodes the host call arguments function, file and line.
func readPlace(m api.Memory, a []uint64) Place {
	return Place{Function: readString(m, a[0], a[1]), File: readString(m, a[2], a[3]), Line: int(uint32(a[4]))}
}

// exportInterruptionCalls registers the host calls that the program makes at interruption points. They take no
// simulated time and are left out of the hash of host calls, so inserting the points does not change a run in which no
// goroutine is interrupted.
func exportInterruptionCalls(builder wazero.HostModuleBuilder) {
	const i32, i64 = api.ValueTypeI32, api.ValueTypeI64
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, mod api.Module, a []uint64) {
		p := ctx.Value(processContextKey{}).(*process)
		p.testRun().countWork(0)
		a[0] = uint64(p.handleCountdownExpiry(mod.Memory(), uint32(a[0])))
	}), []api.ValueType{i32}, []api.ValueType{i64}).Export("points")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, mod api.Module, a []uint64) {
		m := mod.Memory()
		ctx.Value(processContextKey{}).(*process).recordInterruption(a[0], readPlace(m, a[1:]))
	}), []api.ValueType{i64, i32, i32, i32, i32, i32}, nil).Export("interrupted")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, _ api.Module, a []uint64) {
		a[0] = 0
		if p := ctx.Value(processContextKey{}).(*process); p.testRun() != nil {
			a[0] = uint64(max(1, p.testRun().Handoffs))
		} else if p.node.program.Shuffles {
			a[0] = 1
		}
	}), nil, []api.ValueType{i32}).Export("shuffles")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, _ api.Module, _ []uint64) {
		p := ctx.Value(processContextKey{}).(*process)
		p.testRun().countWork(0)
		p.userReadClock = true
	}), nil, nil).Export("looked")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, _ api.Module, a []uint64) {
		p := ctx.Value(processContextKey{}).(*process)
		a[0] = p.points.path.recordVisit(uint32(a[0]), a[1], p.clock)
	}), []api.ValueType{i64, i64}, []api.ValueType{i32}).Export("visit")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, mod api.Module, a []uint64) {
		m := mod.Memory()
		ctx.Value(processContextKey{}).(*process).points.path.Places[a[0]] = readPlace(m, a[1:])
	}), []api.ValueType{i64, i32, i32, i32, i32, i32}, nil).Export("place")
	exportTestCalls(builder)
}
