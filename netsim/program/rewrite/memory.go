package rewrite

import "iter"

// wazero checks the bounds of each access to memory, with some 60 bytes of machine code and a taken
// branch. It leaves the check out if the same value has passed one with a greater offset. So accesses
// share their base here, and a probe comes first: a load with a great offset, of which only the
// check remains. The memory has a page more than Go knows, so a probe of a valid address never fails.

// Slack is how much greater the memory is than the program sees it, in bytes.
const Slack = pageSize

const probeLength = 3

func probe(local, offset int64) []instruction {
	return []instruction{{opGet, local}, {opLoad8, offset}, {opDrop, 0}}
}

// probeFrame covers the frame and the arguments, probeZero all variables with a fixed address.
func (t *translator) probeFrame() []instruction { return probe(t.frame, Slack-1) }
func (t *translator) probeZero() []instruction  { return probe(t.zero, int64(t.m.pages)*pageSize) }

// halve takes the lower half of the local that was just pushed. It is the same value until the local is set.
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

// forget is for a local that is set.
func (t *translator) forget(local int64) {
	t.known.halved &^= 1 << local
	t.known.probed &^= 1 << local
	for n := range t.stack {
		if i := t.operand(n); *i == (instruction{opPointer, local}) {
			*i = instruction{opGet, t.halves[local]}
		}
	}
}

// base is a local and an offset that make the address n below the top, and probes the local. False: there is none.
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

// Copies and zeros up to these sizes become loads and stores. A copy is in eight registers at once.
const maxInlineCopy, maxInlineZero = 128, 256

// bulk translates memory.copy and memory.fill. wazero calls Go's memmove for the first, and once per
// doubling for the second. A function with such a call saves eight more registers at each entry.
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
		for offset := range chunks(size.a) { // the two may overlap: all loads come first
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

// address takes an address from the stack, and returns it as a probed local and an offset.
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

// chunk is how one piece of memory is moved.
type chunk struct {
	size        int64
	load, store operation
	zero        instruction
}

// chunkOf is the largest one that fits into a size.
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

// chunks yields the offsets of those that cover a size. The last one may overlap the one before it.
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
