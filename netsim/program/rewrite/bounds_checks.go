package rewrite

import "iter"

// wazero checks the bounds of each memory access, which costs about 60 bytes of machine code and a taken branch. It
// omits the check if the same base has passed one with a greater offset. So accesses are rewritten to share their
// base, and are preceded by a probe: a load with a large offset, of which only the check remains. The memory has one
// page more than Go knows of, so probing a valid address never fails.

// Slack is the number of bytes of memory beyond the size that the program sees.
const Slack = pageSize

const probeLength = 3

func boundsProbeCode(local, offset int64) []instruction {
	return []instruction{{opGet, local}, {opLoad8, offset}, {opDrop, 0}}
}

// frameProbeCode returns one bounds check that covers the function's stack frame and arguments. staticDataProbeCode
// returns one that covers all variables with a fixed address.
func (t *segmentTranslator) frameProbeCode() []instruction { return boundsProbeCode(t.frame, Slack-1) }
func (t *segmentTranslator) staticDataProbeCode() []instruction {
	return boundsProbeCode(t.zero, int64(t.m.pages)*pageSize)
}

// pushLow32 replaces the local that was just pushed with its low 32 bits, which are cached until the local is assigned.
func (t *segmentTranslator) pushLow32(local int64) {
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

// invalidateLocal invalidates the facts about a local that is being assigned.
func (t *segmentTranslator) invalidateLocal(local int64) {
	t.known.low32Cached &^= 1 << local
	t.known.probed &^= 1 << local
	for n := range t.stack {
		if i := t.operandProducer(n); *i == (instruction{opPointer, local}) {
			*i = instruction{opGet, t.low32Locals[local]}
		}
	}
}

// probedBase expresses the address n values below the top of the operand stack as a local plus an offset, and emits a
// bounds check of the local unless it has had one. It returns false if the address does not have that form.
func (t *segmentTranslator) probedBase(n int) (local, offset int64, found bool) {
	switch i := *t.operandProducer(n); {
	case i.op == opFrame32 && i.a >= 0:
		if !t.known.frame {
			t.emit(t.frameProbeCode()...)
		}
		t.known.frame = true
		return t.frame, i.a, true
	case i.op == opConst32 && i.a >= 0:
		if !t.known.zero {
			t.emit(t.staticDataProbeCode()...)
		}
		t.known.zero = true
		return t.zero, i.a, true
	case i.op == opPointer:
		if t.known.probed&(1<<i.a) == 0 {
			t.emit(boundsProbeCode(t.low32Locals[i.a], Slack-1)...)
		}
		t.known.probed |= 1 << i.a
		return t.low32Locals[i.a], 0, true
	}
	return 0, 0, false
}

// translateLoadOrStore translates a load or a store.
func (t *segmentTranslator) translateLoadOrStore(i instruction) {
	n := 0
	if i.op.isStore() {
		n = 1
	}
	if i.a < 1<<30 {
		if local, offset, found := t.probedBase(n); found {
			*t.operandProducer(n), i.a = instruction{opGet, local}, i.a+offset
		}
	}
	if t.pop(n + 1); i.op.isLoad() {
		t.push(i)
	} else {
		t.emit(i)
	}
}

// Copies and zero fills up to these sizes become loads and stores. A copy is held in up to eight registers at once.
const maxInlineCopy, maxInlineZero = 128, 256

// translateCopyOrFill translates memory.copy and memory.fill. wazero calls Go's memmove once for a copy, and once per
// doubling for a fill. A function with such a call saves eight more registers on each entry.
func (t *segmentTranslator) translateCopyOrFill(op opcode) {
	size := *t.adjacentProducer(0)
	zeros := op == opFill && *t.operandProducer(1) == instruction{opConst32, 0}
	switch fixed := size.op == opConst32 && size.a > 0; {
	case fixed && zeros && size.a <= maxInlineZero:
		t.undoLastPush()
		t.operandProducer(0).op = opNop
		t.pop(1)
		to, at := t.popAddress(0)
		for offset := range chunkOffsets(size.a) {
			t.emit(instruction{opGet, to}, largestChunk(size.a).zero, instruction{largestChunk(size.a).store, at + offset})
		}
	case fixed && op == opCopy && size.a <= maxInlineCopy:
		t.undoLastPush()
		from, fromAt := t.popAddress(1)
		to, at := t.popAddress(0)
		var stores []instruction
		for offset := range chunkOffsets(size.a) { // the ranges may overlap, so all loads come first
			t.emit(instruction{opGet, to}, instruction{opGet, from}, instruction{largestChunk(size.a).load, fromAt + offset})
			stores = append([]instruction{{largestChunk(size.a).store, at + offset}}, stores...)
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
	local, offset, found := t.probedBase(0)
	if found {
		*t.operandProducer(0) = instruction{op: opNop}
	} else {
		local = t.temporary[temporary]
		t.emit(instruction{opSet, local})
		t.emit(boundsProbeCode(local, Slack-1)...)
	}
	t.pop(1)
	return local, offset
}

// memoryChunk holds the instructions that move or zero one unit of memory.
type memoryChunk struct {
	size        int64
	load, store opcode
	zero        instruction
}

// largestChunk returns the largest chunk that fits into size.
func largestChunk(size int64) memoryChunk {
	for _, c := range [...]memoryChunk{
		{16, opLoad128, opStore128, instruction{op: opZero128}},
		{8, opLoad64, opStore64, instruction{op: opConst64}},
		{4, opLoad32, opStore32, instruction{op: opConst32}},
		{2, opLoad16, opStore16, instruction{op: opConst32}},
	} {
		if c.size <= size {
			return c
		}
	}
	return memoryChunk{1, opLoad8, opStore8, instruction{op: opConst32}}
}

// chunkOffsets yields the offsets of the chunks that cover size. The last may overlap the previous one.
func chunkOffsets(size int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		step := largestChunk(size).size
		for offset := int64(0); offset < size; offset += step {
			if !yield(min(offset, size-step)) {
				return
			}
		}
	}
}
