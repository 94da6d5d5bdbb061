package rewrite

// wazero limits its native stack, whose frame sizes depend on the processor and on which functions are in the core. A
// run must depend on neither, so deep recursion periodically unwinds that stack. Go code does not notice: its frames
// are in linear memory, and it resumes as after a goroutine switch. The only remaining limit is on the stack in
// linear memory.

const (
	// unwindInterval is the number of bytes by which a goroutine's stack may grow before wazero's native stack is
	// unwound again.
	unwindInterval = 256 << 10
	// maxStackDepth is the maximum size of a goroutine's stack, in bytes.
	maxStackDepth = 200 << 20
	// Overflow is the value of the global named Fuel after a goroutine's stack has exceeded maxStackDepth.
	Overflow = 1<<63 - 1
	// stackTop is the offset of stack.hi in Go's runtime.g.
	stackTop = 8
)

// unwindWindowGlobal returns the index of the global that holds the size of the unwind window, an address range that
// starts at heapStart. Stacks grow downward, and the native stack is unwound when Go's stack pointer enters that range.
func (m *Module) unwindWindowGlobal() int64 { return m.fuelGlobal() + 1 }

// heapStart returns the lowest address of the unwind window. It lies above the stack of Go's scheduler, which must
// never be unwound.
func (m *Module) heapStart() int64 { return int64(m.pages) * pageSize }

// setUnwindWindowCode returns code that makes the unwind window end unwindInterval bytes below the current stack
// pointer. The code runs at the base of the WebAssembly stack, in the loop with which Go resumes functions.
func (m *Module) setUnwindWindowCode() []instruction {
	return []instruction{
		{opGlobalGet, globalSP}, {opConst32, m.heapStart() + unwindInterval}, {opSub32, 0}, {opConst32, 0},
		{opGlobalGet, globalSP}, {opConst32, m.heapStart() + unwindInterval}, {opGreater32, 0}, {opSelect, 0}, {opGlobalSet, m.unwindWindowGlobal()},
	}
}

// stackTooDeepCode returns code that pushes 1 if Go's stack pointer is inside the unwind window, and 0 otherwise.
func (m *Module) stackTooDeepCode() []instruction {
	return []instruction{{opGlobalGet, globalSP}, {opConst32, m.heapStart()}, {opSub32, 0}, {opGlobalGet, m.unwindWindowGlobal()}, {opLess32, 0}}
}

// hasStackCheck reports whether a function starts with the check for morestack, in which case its callers are prepared
// to unwind.
func hasStackCheck(g *segmentGraph) bool {
	_, checks := cutPrefix(g.segments[0].code, []instruction{{opGet, localSP}, {opGlobalGet, globalG}})
	return checks
}

// unwindHelperCode returns the code of helperUnwind. It arranges for the function in the given table slot to be resumed
// at its start.
func (m *Module) unwindHelperCode() []instruction {
	const slot = 0
	return []instruction{
		{opGlobalGet, globalG}, {opWrap, 0}, {opLoad32, stackTop}, {opGlobalGet, globalSP}, {opSub32, 0}, {opConst32, maxStackDepth}, {opGreater32, 0},
		{opIf, typeNone}, {opConst64, Overflow}, {opGlobalSet, m.fuelGlobal()}, {opUnreachable, 0}, {opEnd, 0},
		{opGlobalGet, globalSP}, {opConst32, 8}, {opSub32, 0}, {opGet, slot}, {opExtend, 0}, {opConst64, 16}, {opShift64, 0}, {opStore64, 0},
		{opConst32, 1}, {opEnd, 0},
	}
}
