package rewrite

// unoptimizedCode returns the code of a function whose control flow is not optimized, because the function is written
// in assembly or has a huge stack frame.
//
// A few such functions switch stacks, and may return on a stack that has moved in the meantime. Callers do not reload
// the stack pointer (stack_frame.go), so such a return unwinds, and the callers resume with the new stack pointer.
func (m *Module) unoptimizedCode(f *functionBody, isGoFunction, consumesFuel bool) []instruction {
	var code, moved []instruction
	burn := append(m.consumeFuelCode(), instruction{opIf, typeNone}, instruction{op: opUnreachable}, instruction{op: opEnd})
	if isGoFunction {
		after := f.addLocal(typeI32)
		code = []instruction{{opGlobalGet, globalSP}, {opConst32, 8}, {opAdd32, 0}, {opSet, after}}
		moved = []instruction{{opGlobalGet, globalSP}, {opGet, after}, {opNe32, 0}, {opOr32, 0}}
	}
	if consumesFuel {
		code = append(code, burn...)
	}
	for _, i := range f.code {
		if i.op == opReturn {
			code = append(code, moved...)
		}
		if i.op == opCallIndirect && !isGoFunction {
			code = append(code, m.setUnwindThresholdCode()...)
		}
		if code = append(code, i); i.op == opLoop {
			code = append(code, burn...)
		}
	}
	return code
}
