package rewrite

// wazero limits its native stack, whose frame sizes depend on the processor and on which functions are in the core. A
// run must depend on neither, so deep recursion periodically unwinds that stack. Go code does not notice: its frames
// are in linear memory, and it resumes as after a goroutine switch. The only remaining limit is on the stack in
// linear memory.

const (
	// stride is how many bytes a goroutine's stack grows between two unwindings.
	stride = 256 << 10
	// maxStackDepth is the maximum size of a goroutine's stack, in bytes.
	maxStackDepth = 200 << 20
	// Overflow is the value of the global Fuel after a stack has exceeded that size.
	Overflow = 1<<63 - 1
	// stackTop is the offset of stack.hi in Go's runtime.g.
	stackTop = 8
)

// window returns the index of the global that triggers unwinding: a stack pointer is too deep if it is less than that
// many bytes above heap.
func (m *Module) window() int64 { return m.fuel() + 1 }

// heap returns an address above the scheduler's stack, which must not unwind.
func (m *Module) heap() int64 { return int64(m.pages) * pageSize }

// mark returns code that sets the window. It runs at the base of the WebAssembly stack, in the loop that resumes
// functions.
func (m *Module) mark() []instruction {
	return []instruction{
		{opGlobalGet, globalSP}, {opConst32, m.heap() + stride}, {opSub32, 0}, {opConst32, 0},
		{opGlobalGet, globalSP}, {opConst32, m.heap() + stride}, {opGreater32, 0}, {opSelect, 0}, {opGlobalSet, m.window()},
	}
}

// tooDeep returns code that pushes whether the stack pointer is in the window.
func (m *Module) tooDeep() []instruction {
	return []instruction{{opGlobalGet, globalSP}, {opConst32, m.heap()}, {opSub32, 0}, {opGlobalGet, m.window()}, {opLess32, 0}}
}

// checksStack reports whether a function starts with the check for morestack, in which case its callers are prepared
// to unwind.
func checksStack(g *graph) bool {
	_, checks := cutPrefix(g.segments[0].code, []instruction{{opGet, localSP}, {opGlobalGet, globalG}})
	return checks
}

// unwind returns the code of helperUnwind. It arranges for the function in the given table slot to be resumed at its
// start.
func (m *Module) unwind() []instruction {
	const slot = 0
	return []instruction{
		{opGlobalGet, globalG}, {opWrap, 0}, {opLoad32, stackTop}, {opGlobalGet, globalSP}, {opSub32, 0}, {opConst32, maxStackDepth}, {opGreater32, 0},
		{opIf, typeNone}, {opConst64, Overflow}, {opGlobalSet, m.fuel()}, {opUnreachable, 0}, {opEnd, 0},
		{opGlobalGet, globalSP}, {opConst32, 8}, {opSub32, 0}, {opGet, slot}, {opExtend, 0}, {opConst64, 16}, {opShift64, 0}, {opStore64, 0},
		{opConst32, 1}, {opEnd, 0},
	}
}
