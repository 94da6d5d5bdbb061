package rewrite

import "slices"

// The code that Go generates moves the stack pointer at each call, and reloads it afterwards. But a call that returns
// leaves the stack pointer unchanged (unoptimized.go ensures that). So the rewritten code computes all stack addresses
// as constant offsets from one local variable, the frame address. It writes the global stack pointer only before a call
// or a return.

// maxFrameSize is the size of the largest stack frame for which a function is optimized. The bottom of a larger frame
// may lie outside the memory until runtime.morestack has grown the stack.
const maxFrameSize = 1 << 15

// segmentTranslator optimizes the code of one function, a segment at a time. It turns stack addresses into constant
// offsets, and lets memory accesses share bounds checks.
type segmentTranslator struct {
	m *Module
	f *functionBody
	g *segmentGraph
	// The next three fields are offsets from the frame address, which is the lowest address at which the function
	// stores a return address.
	entry int64 // the stack pointer on function entry
	body  int64 // the stack pointer at the start of every segment but the first
	sp    int64 // the stack pointer at the current instruction

	frame, zero   int64    // locals; zero is the base for fixed addresses
	temporary     [2]int64 // scratch locals for a copy
	returnAddr    int64    // local that holds the return address for toPanic
	low32Locals   map[int64]int64
	zeroBaseUsers int // number of segments that use the local zero

	out    []instruction
	stack  []int // for each value, the index in out of its producer, or -1
	known  checkedAndConvertedValues
	ifs    []stateBeforeIf
	failed bool
}

// checkedAndConvertedValues records which values have already been converted to 32 bits or bounds-checked in the
// current code segment, so that the translator does not emit that code again. The uint64 fields have one bit per local
// variable.
type checkedAndConvertedValues struct {
	low32Cached uint64 // locals whose low 32 bits are cached in segmentTranslator.low32Locals
	probed      uint64 // locals whose cached low 32 bits have passed a bounds check as an address
	frame       bool   // the frame's address has passed a bounds check
	zero        bool
}

// stateBeforeIf is the translator's state at the start of an if instruction, which is restored at its end.
type stateBeforeIf struct {
	at    int // index in out
	sp    int64
	known checkedAndConvertedValues
}

// addLocal adds a local to a function with Go's calling convention, and returns its index.
func (f *functionBody) addLocal(kind byte) int64 {
	f.locals = append(f.locals, kind)
	return int64(len(f.locals))
}

// translateSegments optimizes all code segments of a function. It returns nil if the function uses the stack pointer in
// a way that the output of the Go compiler does not.
func (m *Module) translateSegments(f *functionBody, g *segmentGraph) *segmentTranslator {
	size := m.frameSize(g.segments[0].code)
	if size < 0 || size > maxFrameSize || len(f.locals) >= 64 {
		return nil
	}
	t := &segmentTranslator{m: m, f: f, g: g, entry: size + 8, body: 8, low32Locals: map[int64]int64{}}
	t.frame, t.zero, t.returnAddr = localSP, f.addLocal(typeI32), f.addLocal(typeI64)
	t.temporary = [2]int64{f.addLocal(typeI32), f.addLocal(typeI32)}
	for s := range g.segments {
		if t.sp = t.body; s == 0 {
			t.sp = t.entry
		}
		if code := g.segments[s].code; code != nil {
			if g.segments[s].code = t.translateSegment(code); t.failed {
				return nil
			}
		}
	}
	return t
}

// frameSize returns the size of a function's stack frame, excluding return addresses. code is the first segment of the
// function, and the size is the total distance by which it moves the stack pointer.
func (m *Module) frameSize(code []instruction) (size int64) {
	for n, i := range code {
		switch {
		case m.isGoFunctionCall(i) && code[n+1].op != opReturn:
			size -= 8
		case i.op == opSub32 && n >= 2 && code[n-1].op == opConst32 && code[n-2] == (instruction{opGet, localSP}):
			if _, moves := cutPrefix(code[n+1:], writeSP); moves {
				size += code[n-1].a
			}
		}
	}
	return size
}

func (t *segmentTranslator) translateSegment(code []instruction) []instruction {
	t.out, t.stack, t.known, t.ifs = make([]instruction, 0, len(code)), t.stack[:0], checkedAndConvertedValues{}, t.ifs[:0]
	for len(code) > 0 && !t.failed {
		if rest, moves := cutPrefix(code, writeSP); moves {
			t.translateSetStackPointer()
			code = rest
			continue
		}
		i := code[0]
		code = code[1:]
		if i.op == opCall || i.op == opCallIndirect {
			t.translateCall(i, code[0].op == opReturn)
			if code[0].op != opReturn {
				continue
			}
			i, code = instruction{op: opNoReturn}, code[1:] // the callee has already set the stack pointer
		}
		if !t.translateInstruction(i) {
			continue
		}
		if len(t.ifs) == 0 { // the rest is unreachable
			break
		}
		if t.failed = t.failed || code[0].op != opEnd; !t.failed {
			t.endIf(true)
			code = code[1:]
		}
	}
	if t.known.zero {
		t.zeroBaseUsers++
	}
	return t.out
}

func (t *segmentTranslator) emit(code ...instruction) { t.out = append(t.out, code...) }

// push emits an instruction that produces a value.
func (t *segmentTranslator) push(i instruction) {
	t.stack = append(t.stack, len(t.out))
	t.emit(i)
}

func (t *segmentTranslator) pop(n int) {
	if t.failed = t.failed || n > len(t.stack); !t.failed {
		t.stack = t.stack[:len(t.stack)-n]
	}
}

// operandProducer returns the instruction that produced the value n below the top of the stack.
func (t *segmentTranslator) operandProducer(n int) *instruction {
	if n >= len(t.stack) || t.stack[len(t.stack)-1-n] < 0 {
		return &instruction{op: opNop}
	}
	return &t.out[t.stack[len(t.stack)-1-n]]
}

// operandProducerAtEndOfCode returns the instruction that produced the value n below the top of the operand stack, if
// exactly n instructions were emitted after it. Otherwise it returns a nop.
func (t *segmentTranslator) operandProducerAtEndOfCode(n int) *instruction {
	if n >= len(t.stack) || t.stack[len(t.stack)-1-n] != len(t.out)-1-n {
		return &instruction{op: opNop}
	}
	return t.operandProducer(n)
}

// undoLastPush removes the last emitted instruction, and the value that it pushed on the operand stack.
func (t *segmentTranslator) undoLastPush() {
	t.pop(1)
	t.out = t.out[:len(t.out)-1]
}

// translateSetStackPointer translates an assignment to the stack pointer.
func (t *segmentTranslator) translateSetStackPointer() {
	if to := t.operandProducerAtEndOfCode(0); to.op == opFrame32 {
		t.sp = to.a
		t.undoLastPush()
	} else {
		t.failed = true
	}
}

func (t *segmentTranslator) storeStackPointer() {
	t.emit(instruction{opFrame32, t.sp}, instruction{opGlobalSet, globalSP})
}

func (t *segmentTranslator) translateCall(i instruction, tail bool) {
	s := t.m.types[goType]
	if i.op == opCall {
		_, s = t.m.calleeSignature(i.a)
	} else {
		t.failed = t.failed || i.a != goType
		t.pop(1)
	}
	t.storeStackPointer()
	t.emit(i)
	t.pop(len(s.params))
	for range s.results {
		t.stack = append(t.stack, -1)
	}
	if t.m.isGoFunctionCall(i) && !tail {
		t.sp += 8 // the callee pops its return address
	}
}

// translateInstruction translates i, and reports whether control never falls through it.
func (t *segmentTranslator) translateInstruction(i instruction) (ends bool) {
	switch i.op {
	case opJump, opJumpIf:
		t.failed = t.failed || i.a >= 0 && t.sp != t.body
		if t.emit(i); i.op == opJumpIf {
			t.pop(1)
		}
		return i.op == opJump
	case opReturn, opNoReturn:
		if i.op == opReturn {
			t.storeStackPointer()
		}
		t.pop(1)
		t.emit(instruction{op: opReturn})
		return true
	case opUnreachable:
		t.emit(i)
		return true
	case opIf:
		t.pop(1)
		t.ifs = append(t.ifs, stateBeforeIf{len(t.out), t.sp, t.known})
		t.emit(i)
	case opEnd:
		t.endIf(false)
	case opSet, opTee:
		t.failed = t.failed || i.a == localSP
		t.invalidateLocal(i.a)
		t.pop(1)
		if t.emit(instruction{opSet, i.a}); i.op == opTee {
			t.push(instruction{opGet, i.a})
		}
	case opGlobalSet, opDrop:
		t.failed = t.failed || i == instruction{opGlobalSet, globalSP}
		t.pop(1)
		t.emit(i)
	case opCopy, opFill:
		t.translateCopyOrFill(i.op)
	default:
		if i.op.isLoad() || i.op.isStore() {
			t.translateLoadOrStore(i)
		} else {
			t.translateComputation(i)
		}
	}
	return false
}

// endIf emits the end of an if block. It turns a block that contains only a jump into a conditional jump, and redirects
// the block of a nil check to the function's shared panic call.
func (t *segmentTranslator) endIf(ended bool) {
	before := t.ifs[len(t.ifs)-1]
	t.ifs = t.ifs[:len(t.ifs)-1]
	if !ended {
		t.failed = t.failed || t.sp != before.sp
		t.known.low32Cached, t.known.probed, t.known.frame, t.known.zero = 0, 0, before.known.frame, before.known.zero
		t.emit(instruction{op: opEnd})
		return
	}
	t.sp, t.known = before.sp, before.known
	switch body := t.out[before.at+1:]; {
	case len(body) == 1 && body[0].op == opJump:
		t.out = append(t.out[:before.at], instruction{opJumpIf, body[0].a})
		return
	case t.sp == t.body:
		t.redirectNilCheckToSharedPanic(before.at + 1)
	}
	t.emit(instruction{op: opEnd})
}

// redirectNilCheckToSharedPanic lets all nil checks of a function share one call of the panic function. If the emitted
// code from the index at onward only pushes a return address and makes the call in segmentGraph.panics, it is replaced
// with a jump to that call (toPanic).
func (t *segmentTranslator) redirectNilCheckToSharedPanic(at int) {
	body := slices.DeleteFunc(slices.Clone(t.out[at:]), func(i instruction) bool { return i.op == opNop })
	n := slices.IndexFunc(body, func(i instruction) bool { return i.op == opConst64 })
	if n != 1 || len(body) < 7 || body[len(body)-2].op != opCall {
		return
	}
	back, call := body[n], body[len(body)-2]
	shared := []instruction{
		{opGet, t.frame}, {opGet, t.returnAddr}, {opStore64, 0}, {opConst32, 0}, {opFrame32, 0}, {opGlobalSet, globalSP}, call, {opReturn, 0},
	}
	body[n] = shared[n]
	if body[n+1] == (instruction{opGet, t.frame}) {
		body = slices.Delete(body, n+1, n+1+probeLength)
	}
	if slices.Equal(body, shared) && (t.g.panics == nil || slices.Equal(t.g.panics, shared)) {
		t.g.panics = shared
		t.out = append(t.out[:at], back, instruction{opSet, t.returnAddr}, instruction{opJump, toPanic})
	}
}

// translateComputation translates an instruction without side effects. It folds address arithmetic and negations.
func (t *segmentTranslator) translateComputation(i instruction) {
	top, below := t.operandProducerAtEndOfCode(0), t.operandProducerAtEndOfCode(1)
	small := (top.op == opConst32 || top.op == opConst64) && top.a > -1<<20 && top.a < 1<<20
	switch {
	case i == instruction{opGet, localSP}:
		t.push(instruction{opFrame32, t.sp})
	case i == instruction{opGlobalGet, globalSP}:
		t.failed = true
	case small && (i.op == opAdd32 && below.op == opFrame32 || i.op == opAdd64 && below.op == opFrame64):
		below.a += top.a
		t.undoLastPush()
	case small && i.op == opSub32 && below.op == opFrame32:
		below.a -= top.a
		t.undoLastPush()
	case i.op == opExtend && top.op == opFrame32:
		top.op = opFrame64
	case i.op == opWrap && top.op == opFrame64:
		top.op = opFrame32
	case i.op == opWrap && top.op == opConst64:
		*top = instruction{opConst32, int64(int32(top.a))}
	case i.op == opWrap && top.op == opExtend:
		t.undoLastPush()
		t.stack = append(t.stack, -1)
	case i.op == opWrap && top.op == opGet:
		t.pushLow32Bits(top.a)
	case i.op == opEqz32 && top.op != opNop:
		t.out = negateCondition(t.out)
		t.stack[len(t.stack)-1] = len(t.out) - 1
	default:
		n, _ := i.op.operandCount()
		t.pop(n)
		t.push(i)
	}
}
