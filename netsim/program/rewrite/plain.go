package rewrite

// plain is the code of a function that keeps its shape: one in assembly, or with a huge frame.
//
// A few of these switch stacks, and may return on a stack that has moved meanwhile. Callers do not
// read the stack pointer again (frame.go), so such a return unwinds: the callers resume, with the new one.
func (m *Module) plain(f *function, ofGo, counts bool) []instruction {
	var code, moved []instruction
	burn := append(m.burn(), instruction{opIf, typeNone}, instruction{op: opUnreachable}, instruction{op: opEnd})
	if ofGo {
		after := f.local(typeI32)
		code = []instruction{{opGlobalGet, globalSP}, {opConst32, 8}, {opAdd32, 0}, {opSet, after}}
		moved = []instruction{{opGlobalGet, globalSP}, {opGet, after}, {opNe32, 0}, {opOr32, 0}}
	}
	if counts {
		code = append(code, burn...)
	}
	for _, i := range f.code {
		if i.op == opReturn {
			code = append(code, moved...)
		}
		if i.op == opCallIndirect && !ofGo {
			code = append(code, m.mark()...)
		}
		if code = append(code, i); i.op == opLoop {
			code = append(code, burn...)
		}
	}
	return code
}
