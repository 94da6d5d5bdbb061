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

// Package compile has the functions of a program call the runtime before each statement. The runtime counts these
// points, and calls the host where a goroutine is to be interrupted (netsim.Interrupt), or has worked for so long
// without a wait that others should have their turn.

const (
	// preemptAfter is how many points a process passes before others have their turn: in a loop that waits for one of
	// them, or in a long computation. It takes some tenths of a second. Who did that once is given less.
	preemptAfter, preemptAgainAfter = 1 << 26, 1 << 20
	// timeSlice is how many it passes then until the next turn of others.
	timeSlice = 1 << 16
)

// points are those that a process passes.
type points struct {
	memory    api.Memory
	at        uint32      // where the runtime counts down; zero: it never has
	budget    uint32      // from what
	lastCount uint64      // the last answer of since
	worked    uint64      // points since the process waited
	limit     uint64      // that it may pass then
	held      netsim.Time // how long the last interruption was to last
	path      *Path       // gets all of them; nil: nobody asks
}

// identifyVisitor has the runtime say who passes a point.
const identifyVisitor = math.MaxInt64

// begin is for a process that goes on: faults may have begun meanwhile.
func (c *points) begin(out *netsim.Outbox[Message]) {
	if c.at != 0 {
		next, _ := out.Pass(0)
		c.setBudget(next)
	}
}

// end is for a process that waits.
func (c *points) end(out *netsim.Outbox[Message]) {
	if c.at != 0 {
		left, _ := c.memory.ReadUint32Le(c.at)
		out.Pass(c.budget - left)
		c.worked += uint64(c.budget - left)
		c.budget = left
	}
}

// since is how many points were passed since it was asked before.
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

// setBudget sets how many points come before the next call.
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

// budgetExhausted is for a process that has passed as many points as were given. It returns for how many nanoseconds its
// goroutine is held back; less than zero is until others had their turn.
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

// interrupted tells who is held back, and where.
func (p *process) interrupted(goroutine uint64, function, file string, line uint32) {
	if p.node.program.Path != nil {
		p.node.program.Path.Held = append(p.node.program.Path.Held, Held{p.clock, p.points.held, goroutine, Place{function, file, int(line)}})
	}
	p.node.traceText(fmt.Sprintf("interrupted goroutine %d for %s in %s (%s:%d)", goroutine, p.points.held, function, path.Base(file), line))
}

// exportPoints offers the calls for that. They take no time and leave no trail: without interruptions, a run is the
// same as if there were no points.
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
