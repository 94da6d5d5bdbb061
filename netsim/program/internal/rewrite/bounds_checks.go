package rewrite

import "iter"

// wazero checks the bounds of each memory access, which costs about 60 bytes of machine code and a taken branch. It
// omits the check if an earlier access with the same base address and a greater offset has been checked. So this file
// rewrites accesses to share their base address, and precedes them with a probe: a load with a large offset, whose
// value is dropped so that only its bounds check remains. The memory is one page larger than the Go program sees, so
// probing a valid address never fails.

// MemoryPadding is the number of extra bytes at the end of a process's memory that the program does not see. They allow
// one bounds check with a large offset to cover many accesses.
const MemoryPadding = pageSize

const probeLength = 3

func boundsCheckCode(local, offset int64) []instruction {
	return []instruction{{opGet, local}, {opLoad8, offset}, {opDrop, 0}}
}

// frameBoundsCheckCode returns one bounds check that covers the function's stack frame and arguments.
// staticDataBoundsCheckCode returns one that covers all variables with a fixed address.
func (t *segmentTranslator) frameBoundsCheckCode() []instruction {
	return boundsCheckCode(t.frame, MemoryPadding-1)
}
func (t *segmentTranslator) staticDataBoundsCheckCode() []instruction {
	return boundsCheckCode(t.zero, int64(t.m.pages)*pageSize)
}

// pushLow32Bits replaces the 64-bit local variable on top of the operand stack with its low 32 bits. It caches them in
// another local until the variable is next assigned.
func (t *segmentTranslator) pushLow32Bits(local int64) {
	if t.low32Locals[local] == 0 {
		t.low32Locals[local] = t.f.addLocal(typeI32)
	}
	t.undoLastPush()
	if t.known.low32Cached&(1<<local) == 0 {
		t.known.low32Cached |= 1 << local
		t.emit(instruction{opGet, local}, instruction{op: opWrap}, instruction{opSet, t.low32Locals[local]})
	}
	t.push(instruction{opPointer, local})
}

// invalidateLocal is called when a local variable is assigned. It discards the variable's cached low 32 bits, and
// forgets that they have passed a bounds check.
func (t *segmentTranslator) invalidateLocal(local int64) {
	t.known.low32Cached &^= 1 << local
	t.known.probed &^= 1 << local
	for n := range t.stack {
		if i := t.operandProducer(n); *i == (instruction{opPointer, local}) {
			*i = instruction{opGet, t.low32Locals[local]}
		}
	}
}

// splitAddressAndCheckBounds splits an address on the operand stack, n values below the top, into a local variable and
// a constant offset. It emits a bounds check for that variable unless one was already emitted. It returns false if the
// address cannot be split that way.
func (t *segmentTranslator) splitAddressAndCheckBounds(n int) (local, offset int64, found bool) {
	switch i := *t.operandProducer(n); {
	case i.op == opFrame32 && i.a >= 0:
		if !t.known.frame {
			t.emit(t.frameBoundsCheckCode()...)
		}
		t.known.frame = true
		return t.frame, i.a, true
	case i.op == opConst32 && i.a >= 0:
		if !t.known.zero {
			t.emit(t.staticDataBoundsCheckCode()...)
		}
		t.known.zero = true
		return t.zero, i.a, true
	case i.op == opPointer:
		if t.known.probed&(1<<i.a) == 0 {
			t.emit(boundsCheckCode(t.low32Locals[i.a], MemoryPadding-1)...)
		}
		t.known.probed |= 1 << i.a
		return t.low32Locals[i.a], 0, true
	}
	return 0, 0, false
}

// translateLoadOrStore emits a load or a store, and rewrites its address to share an earlier bounds check if possible.
func (t *segmentTranslator) translateLoadOrStore(i instruction) {
	n := 0
	if i.op.isStore() {
		n = 1
	}
	if i.a < 1<<30 {
		if local, offset, found := t.splitAddressAndCheckBounds(n); found {
			*t.operandProducer(n), i.a = instruction{opGet, local}, i.a+offset
		}
	}
	if t.pop(n + 1); i.op.isLoad() {
		t.push(i)
	} else {
		t.emit(i)
	}
}

// maxInlineCopy and maxInlineZero are the sizes, in bytes, of the largest memory copy and zero fill that are inlined as
// loads and stores. An inlined copy holds its data in up to eight registers at once.
const maxInlineCopy, maxInlineZero = 128, 256

// translateCopyOrFill replaces memory.copy and memory.fill with cheaper code where possible. wazero implements them by
// calling Go's memmove, once for a copy and once per doubling of the size for a fill. A function that contains such a
// call also saves eight more registers on each entry.
func (t *segmentTranslator) translateCopyOrFill(op opcode) {
	size := *t.operandProducerAtEndOfCode(0)
	zeros := op == opFill && *t.operandProducer(1) == instruction{opConst32, 0}
	switch fixed := size.op == opConst32 && size.a > 0; {
	case fixed && zeros && size.a <= maxInlineZero:
		t.undoLastPush()
		t.operandProducer(0).op = opNop
		t.pop(1)
		to, at := t.popAddress(0)
		for offset := range loadStoreOffsets(size.a) {
			t.emit(instruction{opGet, to}, widestLoadStore(size.a).zero, instruction{widestLoadStore(size.a).store, at + offset})
		}
	case fixed && op == opCopy && size.a <= maxInlineCopy:
		t.undoLastPush()
		from, fromAt := t.popAddress(1)
		to, at := t.popAddress(0)
		var stores []instruction
		for offset := range loadStoreOffsets(size.a) { // the ranges may overlap, so all loads come first
			t.emit(instruction{opGet, to}, instruction{opGet, from}, instruction{widestLoadStore(size.a).load, fromAt + offset})
			stores = append([]instruction{{widestLoadStore(size.a).store, at + offset}}, stores...)
		}
		t.emit(stores...)
	case zeros:
		t.operandProducer(1).op = opNop
		t.pop(3)
		t.emit(instruction{opHelper, helperZero})
	case fixed && op == opCopy:
		t.pop(3)
		t.emit(instruction{opHelper, helperCopy})
	default:
		t.pop(3)
		t.emit(instruction{op: op})
	}
}

// popAddress pops an address from the operand stack, and returns it as a local that has passed a bounds check, plus an
// offset.
func (t *segmentTranslator) popAddress(temporary int) (local, offset int64) {
	local, offset, found := t.splitAddressAndCheckBounds(0)
	if found {
		*t.operandProducer(0) = instruction{op: opNop}
	} else {
		local = t.temporary[temporary]
		t.emit(instruction{opSet, local})
		t.emit(boundsCheckCode(local, MemoryPadding-1)...)
	}
	t.pop(1)
	return local, offset
}

// loadStoreOpcodes holds the instructions that copy or zero a piece of memory of one width.
type loadStoreOpcodes struct {
	size        int64
	load, store opcode
	zero        instruction
}

// widestLoadStore returns the widest load and store instructions that access at most size bytes.
func widestLoadStore(size int64) loadStoreOpcodes {
	for _, c := range [...]loadStoreOpcodes{
		{16, opLoad128, opStore128, instruction{op: opZero128}},
		{8, opLoad64, opStore64, instruction{op: opConst64}},
		{4, opLoad32, opStore32, instruction{op: opConst32}},
		{2, opLoad16, opStore16, instruction{op: opConst32}},
	} {
		if c.size <= size {
			return c
		}
	}
	return loadStoreOpcodes{1, opLoad8, opStore8, instruction{op: opConst32}}
}

// loadStoreOffsets yields the offsets of the equally wide loads or stores that together cover size bytes. The last one
// may overlap the previous one.
func loadStoreOffsets(size int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		step := widestLoadStore(size).size
		for offset := int64(0); offset < size; offset += step {
			if !yield(min(offset, size-step)) {
				return
			}
		}
	}
}
