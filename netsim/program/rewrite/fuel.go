package rewrite

import "slices"

// A process in an infinite loop cannot be stopped from outside, because it runs as machine code that cannot be
// preempted. So each loop iteration and each recursive call consumes one unit of fuel, each host call refills it, and
// a process that runs out traps. This depends only on the program, so it happens at the same point in every run.

const (
	// Fuel is the name of the global that holds the remaining fuel.
	Fuel = "fuel"
	// Races is the only host call that does not refill the fuel, because an infinite loop keeps reporting its memory
	// accesses.
	Races = "races"
	// fullFuel is the number of iterations allowed without a host call: about ten seconds of real time.
	fullFuel = 1 << 32
)

func (m *Module) fuel() int64 { return int64(len(m.globals)) }

// burn returns code that consumes one unit of fuel and pushes whether it was the last.
func (m *Module) burn() []instruction {
	return []instruction{{opGlobalGet, m.fuel()}, {opConst64, 1}, {opSub64, 0}, {opGlobalSet, m.fuel()}, {opGlobalGet, m.fuel()}, {opEqz64, 0}}
}

func (m *Module) refill() []instruction {
	return []instruction{{opConst64, fullFuel}, {opGlobalSet, m.fuel()}}
}

// mayRecur reports whether a function must consume fuel on entry. Every cycle of calls contains one that is indirect
// or goes to a function whose number is not lower.
func (m *Module) mayRecur(number int, f *function) bool {
	return slices.ContainsFunc(f.code, func(i instruction) bool {
		return i.op == opCallIndirect || i.op == opCall && int(i.a)-len(m.imports) >= number && m.callsGo(i) && m.returns(i)
	})
}
