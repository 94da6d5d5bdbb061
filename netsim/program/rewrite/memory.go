package rewrite

import "iter"

// wazero checks the bounds of each memory access, which costs about 60 bytes of machine code and a taken branch. It
// omits the check if the same base has passed one with a greater offset. So accesses are rewritten to share their
// base, and are preceded by a probe: a load with a large offset, of which only the check remains. The memory has one
// page more than Go knows of, so probing a valid address never fails.

// Slack is the number of bytes of memory beyond the size that the program sees.
const Slack = pageSize

const probeLength = 3

func probe(local, offset int64) []instruction {
	return []instruction{{opGet, local}, {opLoad8, offset}, {opDrop, 0}}
}

// probeFrame covers the frame and the arguments. probeZero covers all variables with a fixed address.
func (t *translator) probeFrame() []instruction { return probe(t.frame, Slack-1) }
func (t *translator) probeZero() []instruction  { return probe(t.zero, int64(t.m.pages)*pageSize) }

// halve replaces the local that was just pushed with its low 32 bits, which are cached until the local is assigned.
func (t *translator) halve(local int64) {
	if t.halves[local] == 0 {
		t.halves[local] = t.f.local(typeI32)
	}
	t.retract()
	if t.known.halved&(1<<local) == 0 {
		t.known.halved |= 1 << local
		t.emit(instruction{opGet, local}, instruction{op: opWrap}, instruction{opSet, t.halves[local]})
	}
	t.push(instruction{opPointer, local})
}

// forget invalidates the facts about a local that is being assigned.
func (t *translator) forget(local int64) {
	t.known.halved &^= 1 << local
	t.known.probed &^= 1 << local
	for n := range t.stack {
		if i := t.operand(n); *i == (instruction{opPointer, local}) {
			*i = instruction{opGet, t.halves[local]}
		}
	}
}

// base expresses the address n below the top of the stack as a local and an offset, and probes the local. It returns
// false if that is not possible.
func (t *translator) base(n int) (local, offset int64, found bool) {
	switch i := *t.operand(n); {
	case i.op == opFrame32 && i.a >= 0:
		if !t.known.frame {
			t.emit(t.probeFrame()...)
		}
		t.known.frame = true
		return t.frame, i.a, true
	case i.op == opConst32 && i.a >= 0:
		if !t.known.zero {
			t.emit(t.probeZero()...)
		}
		t.known.zero = true
		return t.zero, i.a, true
	case i.op == opPointer:
		if t.known.probed&(1<<i.a) == 0 {
			t.emit(probe(t.halves[i.a], Slack-1)...)
		}
		t.known.probed |= 1 << i.a
		return t.halves[i.a], 0, true
	}
	return 0, 0, false
}

// access translates a load or a store.
func (t *translator) access(i instruction) {
	n := 0
	if i.op.stores() {
		n = 1
	}
	if i.a < 1<<30 {
		if local, offset, found := t.base(n); found {
			*t.operand(n), i.a = instruction{opGet, local}, i.a+offset
		}
	}
	if t.pop(n + 1); i.op.loads() {
		t.push(i)
	} else {
		t.emit(i)
	}
}

// Copies and zero fills up to these sizes become loads and stores. A copy is held in up to eight registers at once.
const maxInlineCopy, maxInlineZero = 128, 256

// bulk translates memory.copy and memory.fill. wazero calls Go's memmove once for a copy, and once per doubling for a
// fill. A function with such a call saves eight more registers on each entry.
func (t *translator) bulk(op operation) {
	size := *t.latest(0)
	zeros := op == opFill && *t.operand(1) == instruction{opConst32, 0}
	switch fixed := size.op == opConst32 && size.a > 0; {
	case fixed && zeros && size.a <= maxInlineZero:
		t.retract()
		t.operand(0).op = opNop
		t.pop(1)
		to, at := t.address(0)
		for offset := range chunks(size.a) {
			t.emit(instruction{opGet, to}, chunkOf(size.a).zero, instruction{chunkOf(size.a).store, at + offset})
		}
	case fixed && op == opCopy && size.a <= maxInlineCopy:
		t.retract()
		from, fromAt := t.address(1)
		to, at := t.address(0)
		var stores []instruction
		for offset := range chunks(size.a) { // the ranges may overlap, so all loads come first
			t.emit(instruction{opGet, to}, instruction{opGet, from}, instruction{chunkOf(size.a).load, fromAt + offset})
			stores = append([]instruction{{chunkOf(size.a).store, at + offset}}, stores...)
		}
		t.emit(stores...)
	case zeros:
		t.operand(1).op = opNop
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

// address pops an address from the stack, and returns it as a probed local and an offset.
func (t *translator) address(temporary int) (local, offset int64) {
	local, offset, found := t.base(0)
	if found {
		*t.operand(0) = instruction{op: opNop}
	} else {
		local = t.temporary[temporary]
		t.emit(instruction{opSet, local})
		t.emit(probe(local, Slack-1)...)
	}
	t.pop(1)
	return local, offset
}

// chunk holds the instructions that move or zero one unit of memory.
type chunk struct {
	size        int64
	load, store operation
	zero        instruction
}

// chunkOf returns the largest chunk that fits into size.
func chunkOf(size int64) chunk {
	for _, c := range [...]chunk{
		{16, opLoad128, opStore128, instruction{op: opZero128}},
		{8, opLoad64, opStore64, instruction{op: opConst64}},
		{4, opLoad32, opStore32, instruction{op: opConst32}},
		{2, opLoad16, opStore16, instruction{op: opConst32}},
	} {
		if c.size <= size {
			return c
		}
	}
	return chunk{1, opLoad8, opStore8, instruction{op: opConst32}}
}

// chunks yields the offsets of the chunks that cover size. The last may overlap the previous one.
func chunks(size int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		step := chunkOf(size).size
		for offset := int64(0); offset < size; offset += step {
			if !yield(min(offset, size-step)) {
				return
			}
		}
	}
}
