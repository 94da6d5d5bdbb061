package rewrite

// wazero has a limit for its own stack, whose frames depend on the processor and on which functions
// the core has. A run must not, so a deep recursion unwinds that stack from time to time. Go's code
// cannot tell: its frames are in the memory, and it resumes as after a switch of goroutines. The
// only limit that is left is one for the stack in the memory.

const (
	// stride is how much deeper a goroutine's stack gets between two unwindings, in bytes.
	stride = 256 << 10
	// maxStackDepth is how deep it may get, in bytes.
	maxStackDepth = 200 << 20
	// Overflow is the value of Fuel after a stack has got deeper.
	Overflow = 1<<63 - 1
	// stackTop is the offset of stack.hi in Go's runtime.g.
	stackTop = 8
)

// window is the global that says which stack pointers are too deep: so many from heap on.
func (m *Module) window() int64 { return m.fuel() + 1 }

// heap is an address above the stack of the scheduler, which must not unwind.
func (m *Module) heap() int64 { return int64(m.pages) * pageSize }

// mark sets the window where the stack of WebAssembly begins: in the loop that resumes functions.
func (m *Module) mark() []instruction {
	return []instruction{
		{opGlobalGet, globalSP}, {opConst32, m.heap() + stride}, {opSub32, 0}, {opConst32, 0},
		{opGlobalGet, globalSP}, {opConst32, m.heap() + stride}, {opGreater32, 0}, {opSelect, 0}, {opGlobalSet, m.window()},
	}
}

// tooDeep leaves whether the stack pointer is in the window.
func (m *Module) tooDeep() []instruction {
	return []instruction{{opGlobalGet, globalSP}, {opConst32, m.heap()}, {opSub32, 0}, {opGlobalGet, m.window()}, {opLess32, 0}}
}

// checksStack tells whether a function begins with the check for morestack. Its callers are ready to unwind then.
func checksStack(g *graph) bool {
	_, checks := cutPrefix(g.segments[0].code, []instruction{{opGet, localSP}, {opGlobalGet, globalG}})
	return checks
}

// unwind is the code of helperUnwind. It leaves the function in a slot as the one to resume, at its beginning.
func (m *Module) unwind() []instruction {
	const slot = 0
	return []instruction{
		{opGlobalGet, globalG}, {opWrap, 0}, {opLoad32, stackTop}, {opGlobalGet, globalSP}, {opSub32, 0}, {opConst32, maxStackDepth}, {opGreater32, 0},
		{opIf, typeNone}, {opConst64, Overflow}, {opGlobalSet, m.fuel()}, {opUnreachable, 0}, {opEnd, 0},
		{opGlobalGet, globalSP}, {opConst32, 8}, {opSub32, 0}, {opGet, slot}, {opExtend, 0}, {opConst64, 16}, {opShift64, 0}, {opStore64, 0},
		{opConst32, 1}, {opEnd, 0},
	}
}
