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

// Package compile inserts a call to the runtime, an interruption point, before each statement of a program. The
// runtime counts the points. It calls the host when a goroutine is due to be interrupted (netsim.Interrupt), or has
// run for so long without blocking that it should be preempted.

const (
	// preemptAfter is the number of points that a process may pass without blocking before goroutines are preempted,
	// as in a spin loop or a long computation. That takes a few tenths of a second. After the first time, the lower
	// limit preemptAgainAfter applies.
	preemptAfter, preemptAgainAfter = 1 << 26, 1 << 20
	// timeSlice is the number of points between preemptions once the limit is exceeded.
	timeSlice = 1 << 16
)

// points counts the interruption points that a process passes.
type points struct {
	memory    api.Memory
	at        uint32      // address of the runtime's countdown; zero before its first call
	budget    uint32      // the value that the countdown started from
	lastCount uint64      // the count at the last call of since
	worked    uint64      // points passed since the process last blocked
	limit     uint64      // value of worked at which preemption starts
	held      netsim.Time // intended duration of the last interruption
	path      *Path       // records all points; may be nil
}

// identifyVisitor is the result that makes the runtime report which goroutine is passing which point.
const identifyVisitor = math.MaxInt64

// begin resets the countdown when the process resumes, since a fault may have started in the meantime.
func (c *points) begin(out *netsim.Outbox[Message]) {
	if c.at != 0 {
		next, _ := out.Pass(0)
		c.setBudget(next)
	}
}

// end accounts for the points passed when the process blocks.
func (c *points) end(out *netsim.Outbox[Message]) {
	if c.at != 0 {
		left, _ := c.memory.ReadUint32Le(c.at)
		out.Pass(c.budget - left)
		c.worked += uint64(c.budget - left)
		c.budget = left
	}
}

// since returns the number of points passed since its previous call.
func (c *points) since() uint64 {
	if c.at == 0 {
		return 0
	}
	left, _ := c.memory.ReadUint32Le(c.at)
	passed := c.worked + uint64(c.budget-left)
	before := c.lastCount
	c.lastCount = passed
	return passed - min(before, passed)
}

// setBudget sets the number of points until the runtime next calls the host.
func (c *points) setBudget(next uint32) {
	c.budget = min(next, timeSlice)
	switch {
	case !c.path.full():
		c.budget = 1
	case c.worked < c.limit:
		c.budget = uint32(min(uint64(next), c.limit-c.worked))
	}
	c.memory.WriteUint32Le(c.at, c.budget)
}

// budgetExhausted is called when the countdown reaches zero. It returns the number of nanoseconds to delay the
// current goroutine, or identifyVisitor. A negative result makes the goroutine yield to the others.
func (p *process) budgetExhausted(m api.Memory, at uint32) int64 {
	c := &p.points
	if c.at == 0 {
		*c = points{memory: m, at: at, budget: 1, limit: preemptAfter, path: p.node.program.Path}
	}
	c.worked += uint64(c.budget)
	if c.path != nil {
		c.path.Points += c.budget
	}
	if enough := p.node.program.Enough; enough != nil && c.budget > 1 && enough() {
		panic(sys.NewExitError(exitSpinning))
	}
	next, until := p.node.out.Pass(c.budget)
	c.setBudget(next)
	switch {
	case until > p.clock:
		c.held = until - p.node.now.Mono
		return int64(until - p.clock)
	case c.worked < c.limit && !c.path.full():
		return identifyVisitor
	case c.worked < c.limit:
		return 0
	}
	c.limit = preemptAgainAfter
	p.spend(maxClockReadTime)
	return math.MinInt64
}

// interrupted records which goroutine is delayed, and where.
func (p *process) interrupted(goroutine uint64, function, file string, line uint32) {
	if p.node.program.Path != nil {
		p.node.program.Path.Held = append(p.node.program.Path.Held, Held{p.clock, p.points.held, goroutine, Place{function, file, int(line)}})
	}
	p.node.traceText(fmt.Sprintf("interrupted goroutine %d for %s in %s (%s:%d)", goroutine, p.points.held, function, path.Base(file), line))
}

// exportPoints registers the host calls for interruption points. They take no simulated time and do not affect the
// call hash, so a run without interruptions is the same as one without points.
func exportPoints(builder wazero.HostModuleBuilder) {
	const i32, i64 = api.ValueTypeI32, api.ValueTypeI64
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, mod api.Module, a []uint64) {
		a[0] = uint64(ctx.Value(processKey{}).(*process).budgetExhausted(mod.Memory(), uint32(a[0])))
	}), []api.ValueType{i32}, []api.ValueType{i64}).Export("points")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, mod api.Module, a []uint64) {
		m := mod.Memory()
		ctx.Value(processKey{}).(*process).interrupted(a[0], readString(m, a[1], a[2]), readString(m, a[3], a[4]), uint32(a[5]))
	}), []api.ValueType{i64, i32, i32, i32, i32, i32}, nil).Export("interrupted")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, _ api.Module, a []uint64) {
		a[0] = 0
		if ctx.Value(processKey{}).(*process).node.program.Shuffles {
			a[0] = 1
		}
	}), nil, []api.ValueType{i32}).Export("shuffles")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, _ api.Module, _ []uint64) {
		ctx.Value(processKey{}).(*process).userReadClock = true
	}), nil, nil).Export("looked")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, _ api.Module, a []uint64) {
		p := ctx.Value(processKey{}).(*process)
		a[0] = p.points.path.visit(uint32(a[0]), a[1], p.clock)
	}), []api.ValueType{i64, i64}, []api.ValueType{i32}).Export("visit")
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, mod api.Module, a []uint64) {
		m := mod.Memory()
		ctx.Value(processKey{}).(*process).points.path.Places[a[0]] = Place{readString(m, a[1], a[2]), readString(m, a[3], a[4]), int(uint32(a[5]))}
	}), []api.ValueType{i64, i32, i32, i32, i32, i32}, nil).Export("place")
}
