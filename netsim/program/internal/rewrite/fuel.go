package rewrite

import "slices"

// A process in an infinite loop cannot be stopped from outside, because it runs as machine code that cannot be
// preempted. So each loop iteration and each recursive call consumes one unit of fuel, each host call refills it, and
// a process that runs out traps. This depends only on the program, so it happens at the same point in every run.

const (
	// FuelGlobalName is the name of the global that holds the remaining fuel: the number of loop iterations and
	// recursive calls that a process may still make before its next host call.
	FuelGlobalName = "fuel"
	// RaceDetectorCallName is the name of the host call that reports memory accesses to the race detector. It is the
	// only host call that does not refill the fuel (the budget of loop iterations), because even an infinite loop makes
	// this call.
	RaceDetectorCallName = "races"
	// fullFuel is the number of iterations allowed without a host call: about ten seconds of real time.
	fullFuel = 1 << 32
)

func (m *Module) fuelGlobalIndex() int64 { return int64(len(m.globals)) }

// consumeFuelCode returns code that decrements the fuel, the remaining budget of loop iterations, and pushes 1 if the
// budget has reached zero.
func (m *Module) consumeFuelCode() []instruction {
	return []instruction{{opGlobalGet, m.fuelGlobalIndex()}, {opConst64, 1}, {opSub64, 0}, {opGlobalSet, m.fuelGlobalIndex()}, {opGlobalGet, m.fuelGlobalIndex()}, {opEqz64, 0}}
}

func (m *Module) refillFuelCode() []instruction {
	return []instruction{{opConst64, fullFuel}, {opGlobalSet, m.fuelGlobalIndex()}}
}

// mayRecurse reports whether a function may be part of a recursion, in which case each call of it must count against
// the iteration budget (the fuel). Every cycle of calls contains a call that is indirect, or that goes to a function
// whose number is not lower than the caller's.
func (m *Module) mayRecurse(number int, f *functionBody) bool {
	return slices.ContainsFunc(f.code, func(i instruction) bool {
		return i.op == opCallIndirect || i.op == opCall && int(i.a)-len(m.imports) >= number && m.isGoFunctionCall(i) && m.calleeCanReturn(i)
	})
}
