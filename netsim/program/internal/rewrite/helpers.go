package rewrite

// These constants identify the helper functions that this package adds to the main (core) module of every program. The
// modules that contain a single function import them from the core module.
const (
	helperCallSlot = iota // (pc, slot): calls the function in a table slot, loading it if needed
	helperZero            // (to, size)
	helperCopy            // (to, from, size)
	helperFill            // (to, size): zeroes a large range
	helperUnwind          // (slot): see stack_depth.go
	helperLoad            // (slot): loads a function; the host provides it, so it comes last
)

var helpers = [...]struct {
	name string
	signature
}{
	helperCallSlot: {"far", signature{[]byte{typeI32, typeI32}, []byte{typeI32}}},
	helperZero:     {"zero", signature{params: []byte{typeI32, typeI32}}},
	helperCopy:     {"copy", signature{params: []byte{typeI32, typeI32, typeI32}}},
	helperFill:     {"fill", signature{params: []byte{typeI32, typeI32}}},
	helperUnwind:   {"unwind", signature{[]byte{typeI32}, []byte{typeI32}}},
	helperLoad:     {LoadCallName, signature{params: []byte{typeI32}}},
}

// helperFunction returns the WebAssembly code of one of the functions that this package adds, such as helperZero.
func (m *Module) helperFunction(which int) *functionBody {
	const to, size = 0, 1
	switch which {
	case helperCallSlot:
		const pc, slot = 0, 1
		return &functionBody{code: []instruction{
			{opGet, slot}, {opTableGet, 0}, {opIsNull, 0}, {opIf, typeNone}, {opGet, slot}, {opHelper, helperLoad}, {opEnd, 0},
			{opGet, pc}, {opGet, slot}, {opCallIndirect, goType}, {opEnd, 0},
		}}
	case helperUnwind:
		return &functionBody{code: m.unwindHelperCode()}
	case helperCopy:
		return &functionBody{code: []instruction{{opGet, 0}, {opGet, 1}, {opGet, 2}, {opCopy, 0}, {opEnd, 0}}}
	case helperFill:
		return &functionBody{code: []instruction{{opGet, to}, {opConst32, 0}, {opGet, size}, {opFill, 0}, {opEnd, 0}}}
	}
	code := []instruction{
		{opGet, size}, {opConst32, 1024}, {opGreater32, 0}, {opIf, typeNone},
		{opGet, to}, {opGet, size}, {opHelper, helperFill}, {opReturn, 0}, {opEnd, 0},
	}
	for _, step := range []int64{64, 16, 8, 1} {
		code = append(code, zeroMemoryLoopCode(step)...)
	}
	return &functionBody{locals: []byte{typeI32}, code: append(code, instruction{op: opEnd})}
}

// zeroMemoryLoopCode returns a loop for helperZero that zeroes step bytes per iteration. It runs only if the range has
// at least step bytes. The last iteration may overlap the previous one.
func zeroMemoryLoopCode(step int64) []instruction {
	const to, size, last = 0, 1, 2
	zero := func(base int64) (code []instruction) {
		c := widestLoadStore(step)
		for offset := step - c.size; offset >= 0; offset -= c.size { // highest first, so that one bounds check suffices
			code = append(code, instruction{opGet, base}, c.zero, instruction{c.store, offset})
		}
		return code
	}
	code := []instruction{
		{opGet, size}, {opConst32, step}, {opAtLeast32, 0}, {opIf, typeNone},
		{opGet, to}, {opGet, size}, {opAdd32, 0}, {opConst32, step}, {opSub32, 0}, {opSet, last}, {opLoop, typeNone},
	}
	code = append(append(code, zero(to)...), []instruction{
		{opGet, to}, {opConst32, step}, {opAdd32, 0}, {opTee, to}, {opGet, last}, {opLess32, 0}, {opBrIf, 0}, {opEnd, 0},
	}...)
	return append(append(code, zero(last)...), instruction{op: opReturn}, instruction{op: opEnd})
}
