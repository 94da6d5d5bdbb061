package rewrite

import "slices"

// A process that computes for ever cannot be stopped from outside: it runs as machine code, which
// nobody interrupts. So each loop and each recursion counts down, each call of the host begins anew,
// and a process that comes to zero traps. That is a matter of the program alone, so it happens in
// the same place in every run.

const (
	// Fuel is the name of the global that counts.
	Fuel = "fuel"
	// Races is the one call of the host that does not begin anew: a loop alone can have much to tell of races.
	Races = "races"
	// fullFuel is how many a process may make without a call: some ten seconds of real time.
	fullFuel = 1 << 32
)

func (m *Module) fuel() int64 { return int64(len(m.globals)) }

// burn counts one down, and leaves whether that was the last.
func (m *Module) burn() []instruction {
	return []instruction{{opGlobalGet, m.fuel()}, {opConst64, 1}, {opSub64, 0}, {opGlobalSet, m.fuel()}, {opGlobalGet, m.fuel()}, {opEqz64, 0}}
}

func (m *Module) refill() []instruction {
	return []instruction{{opConst64, fullFuel}, {opGlobalSet, m.fuel()}}
}

// mayRecur tells whether a function counts when it begins. Each cycle of calls has one that is
// indirect, or that goes to a function whose number is not lower.
func (m *Module) mayRecur(number int, f *function) bool {
	return slices.ContainsFunc(f.code, func(i instruction) bool {
		return i.op == opCallIndirect || i.op == opCall && int(i.a)-len(m.imports) >= number && m.callsGo(i) && m.returns(i)
	})
}
