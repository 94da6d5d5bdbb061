package rewrite

// wazero limits the size of its native stack, whose frame sizes depend on the processor and on which functions were
// compiled into the core module. A run must depend on neither, so deep recursion periodically unwinds the native stack.
// Go code does not notice: its frames are in linear memory, and it resumes as after a goroutine switch. The only
// remaining limit is on the stack in linear memory.

const (
	// unwindInterval is the number of bytes by which a goroutine's stack may grow before wazero's native stack is
	// unwound again.
	unwindInterval = 256 << 10
	// maxStackDepth is the maximum size of a goroutine's stack, in bytes.
	maxStackDepth = 200 << 20
	// StackOverflowMarker signals a stack overflow to the host. The code stores this value in the WebAssembly global
	// named by FuelGlobalName when a goroutine's stack exceeds maxStackDepth.
	StackOverflowMarker = 1<<63 - 1
	// stackTop is the offset of stack.hi in Go's runtime.g.
	stackTop = 8
)

// unwindThresholdGlobalIndex returns the index of the WebAssembly global that holds the threshold for unwinding
// wazero's native stack, as an offset from heapStart. Stacks grow downward, and the native stack is unwound when Go's
// stack pointer is between heapStart and that threshold.
func (m *Module) unwindThresholdGlobalIndex() int64 { return m.fuelGlobalIndex() + 1 }

// heapStart returns the address at which the module's initial memory ends. Only stacks above this address are unwound
// in deep recursion. The stack of Go's scheduler, which must never be unwound, lies below it.
func (m *Module) heapStart() int64 { return int64(m.pages) * pageSize }

// setUnwindThresholdCode returns code that sets the depth at which wazero's native stack is next unwound:
// unwindInterval bytes below the current Go stack pointer. The code runs at the base of the WebAssembly stack, in the
// loop with which Go resumes functions.
func (m *Module) setUnwindThresholdCode() []instruction {
	return []instruction{
		{opGlobalGet, globalSP}, {opConst32, m.heapStart() + unwindInterval}, {opSub32, 0}, {opConst32, 0},
		{opGlobalGet, globalSP}, {opConst32, m.heapStart() + unwindInterval}, {opGreater32, 0}, {opSelect, 0}, {opGlobalSet, m.unwindThresholdGlobalIndex()},
	}
}

// stackTooDeepCode returns code that pushes 1 if the goroutine's stack has grown so far that wazero's native stack must
// be unwound (see unwindThresholdGlobalIndex), and 0 otherwise.
func (m *Module) stackTooDeepCode() []instruction {
	return []instruction{{opGlobalGet, globalSP}, {opConst32, m.heapStart()}, {opSub32, 0}, {opGlobalGet, m.unwindThresholdGlobalIndex()}, {opLess32, 0}}
}

// hasStackGrowthCheck reports whether a function starts with Go's check for stack growth (runtime.morestack). The
// callers of such a function can handle an unwinding of the WebAssembly stack.
func hasStackGrowthCheck(g *segmentGraph) bool {
	_, checks := cutPrefix(g.segments[0].code, []instruction{{opGet, localSP}, {opGlobalGet, globalG}})
	return checks
}

// unwindHelperCode returns the code of helperUnwind, which unwinds wazero's native stack in deep recursion. It arranges
// for the calling function, whose table slot is its parameter, to be resumed at its start.
func (m *Module) unwindHelperCode() []instruction {
	const slot = 0
	return []instruction{
		{opGlobalGet, globalG}, {opWrap, 0}, {opLoad32, stackTop}, {opGlobalGet, globalSP}, {opSub32, 0}, {opConst32, maxStackDepth}, {opGreater32, 0},
		{opIf, typeNone}, {opConst64, StackOverflowMarker}, {opGlobalSet, m.fuelGlobalIndex()}, {opUnreachable, 0}, {opEnd, 0},
		{opGlobalGet, globalSP}, {opConst32, 8}, {opSub32, 0}, {opGet, slot}, {opExtend, 0}, {opConst64, 16}, {opShift64, 0}, {opStore64, 0},
		{opConst32, 1}, {opEnd, 0},
	}
}
