package rewrite

import (
	"cmp"
	"slices"
)

// branchWriter emits the code segments of a function as nested WebAssembly blocks and loops, and replaces the jumps
// between segments with branches.
type branchWriter struct {
	*segmentTranslator
	regions []*codeRegion
	code    []instruction
	depth   int // number of open labels; each label is identified by its depth
}

// emitStructuredCode returns the final code of a function whose segments have been translated. slot is the function's
// index in the function table. consumesFuel adds a check that stops endless recursion, and checksDepth adds a check for
// a very deep stack.
func (t *segmentTranslator) emitStructuredCode(slot int, consumesFuel, checksDepth bool) []instruction {
	whole, regions := sortSegmentsIntoLoops(t.g)
	size := 0
	for s := range t.g.segments {
		size += len(t.g.segments[s].code) + 8
	}
	w := &branchWriter{segmentTranslator: t, regions: regions, code: make([]instruction, 0, size+size/4)}
	resumed := []instruction{{opGet, localPC}, {opConst32, int64(t.g.segments[0].last)}, {opGreater32, 0}}
	w.write(instruction{opGlobalGet, globalSP})
	if whole.entries != nil && t.body != t.entry {
		w.write(instruction{opConst32, t.body}, instruction{opConst32, t.entry})
		w.write(resumed...)
		w.write(instruction{op: opSelect})
	} else {
		w.write(instruction{opConst32, t.entry})
	}
	w.write(instruction{op: opSub32}, instruction{opSet, t.frame})
	w.write(t.frameBoundsCheckCode()...)
	if t.zeroBaseUsers > 1 {
		w.write(t.staticDataBoundsCheckCode()...)
	}
	for range exitCount {
		w.openBlock(opBlock)
	}
	if consumesFuel {
		w.writeFuelCheck()
	}
	whole.repeat = w.depth
	w.writeInnerRegions(whole, func() {
		if whole.entries != nil {
			w.write(resumed...)
			w.openIf()
			w.writeBranchToEntryPoint(whole.entries)
			w.writeJump(instruction{opJump, toTrap})
			w.closeBlock()
		}
		if checksDepth {
			w.write(t.m.stackTooDeepCode()...)
			w.openIf()
			w.write(instruction{opConst32, int64(slot)}, instruction{opHelper, helperUnwind}, instruction{op: opReturn})
			w.closeBlock()
		}
		w.writeJump(instruction{opJump, 0})
	})
	w.closeBlock() // toPanic
	for _, i := range t.g.panics {
		w.writeInstruction(i)
	}
	w.closeBlock() // toTrap
	w.write(instruction{op: opUnreachable})
	w.closeBlock() // toUnwind
	return append(w.code, instruction{opConst32, 1}, instruction{op: opEnd})
}

func (w *branchWriter) write(code ...instruction) { w.code = append(w.code, code...) }

func (w *branchWriter) openBlock(op opcode) int {
	w.write(instruction{op, typeNone})
	w.depth++
	return w.depth
}

func (w *branchWriter) closeBlock() {
	w.write(instruction{op: opEnd})
	w.depth--
}

// openIf starts code that runs only if the condition on the stack is true. It negates the condition and opens the else
// branch, because wazero places that branch out of line, so the common case falls through. Also, after an if without an
// else, wazero forgets which addresses have passed a bounds check.
func (w *branchWriter) openIf() {
	w.code = negateCondition(w.code)
	w.openBlock(opIf)
	w.write(instruction{op: opElse})
}

func (w *branchWriter) writeFuelCheck() {
	w.write(w.m.consumeFuelCode()...)
	w.writeJump(instruction{opJumpIf, toTrap})
}

// writeInnerRegions emits the body of the loop or function p: first the code that head writes, and then the segments
// and loops nested in p. Each of those is preceded by the end of a block, so that a branch can jump to it.
func (w *branchWriter) writeInnerRegions(p *codeRegion, head func()) {
	for _, inner := range slices.Backward(p.inner) {
		inner.label = w.openBlock(opBlock)
	}
	head()
	for _, inner := range p.inner {
		w.closeBlock()
		w.writeRegion(inner)
	}
}

func (w *branchWriter) writeRegion(p *codeRegion) {
	if !p.loop {
		w.writeSegment(p)
		return
	}
	p.repeat = w.openBlock(opLoop)
	w.writeFuelCheck()
	w.writeInnerRegions(p, func() {
		if p.entries != nil {
			w.write(instruction{opGet, localPC})
			w.openIf()
			w.writeBranchToEntryPoint(p.entries)
			w.closeBlock()
		}
		w.writeSegment(p)
	})
	w.closeBlock()
	w.write(instruction{op: opUnreachable})
	p.repeat = 0
}

func (w *branchWriter) writeSegment(p *codeRegion) {
	// Assign each local that holds a base address to itself, so that later accesses can share one bounds check. Where
	// control flow merges, wazero recognizes an already checked value only in the first read of a local.
	w.write(instruction{opGet, w.frame}, instruction{opSet, w.frame})
	if w.zeroBaseUsers > 1 {
		w.write(instruction{opGet, w.zero}, instruction{opSet, w.zero})
	}
	for _, i := range w.g.segments[p.segment].code {
		w.writeInstruction(i)
	}
}

func (w *branchWriter) writeInstruction(i instruction) {
	switch i.op {
	case opNop:
	case opJump, opJumpIf:
		w.writeJump(i)
	case opIf:
		w.openIf()
	case opEnd:
		w.closeBlock()
	case opPointer:
		w.write(instruction{opGet, w.low32Locals[i.a]})
	case opFrame32, opFrame64:
		if w.write(instruction{opGet, w.frame}); i.a != 0 {
			w.write(instruction{opConst32, i.a}, instruction{op: opAdd32})
		}
		if i.op == opFrame64 {
			w.write(instruction{op: opExtend})
		}
	default:
		w.write(i)
	}
}

// writeJump emits the WebAssembly branch for a jump. It uses if and br instead of br_if, for which wazero generates
// slower code that moves the flags of a comparison to a register and back.
func (w *branchWriter) writeJump(i instruction) {
	if i.op == opJumpIf {
		w.openIf()
		defer w.closeBlock()
	}
	label := int(-i.a)
	if i.a >= 0 {
		to := w.regions[i.a]
		entered := to.outermostLoopEnteredByJump()
		label = cmp.Or(to.repeat, entered.label)
		if entered != to {
			w.write(instruction{opConst32, int64(w.g.segments[i.a].first)}, instruction{opSet, localPC})
		} else if to.entries != nil {
			w.write(instruction{opConst32, 0}, instruction{opSet, localPC})
		}
	}
	w.write(instruction{opBr, int64(w.depth - label)})
}

// outermostLoopEnteredByJump returns the outermost loop that contains p but not the code that is currently being
// emitted. A jump to p must go through the start of that loop. If there is no such loop, it returns p.
func (p *codeRegion) outermostLoopEnteredByJump() *codeRegion {
	for p.outer.repeat == 0 {
		p = p.outer
	}
	return p
}

// writeBranchToEntryPoint emits code that compares the function's program counter variable with each of entries, and
// branches to the one that matches. If none matches, control falls through.
func (w *branchWriter) writeBranchToEntryPoint(entries []loopEntryPoint) {
	slices.SortFunc(entries, func(a, b loopEntryPoint) int { return a.pc - b.pc })
	w.writeEntryPointBinarySearch(slices.Compact(entries))
}

func (w *branchWriter) writeEntryPointBinarySearch(entries []loopEntryPoint) {
	if half := len(entries) / 2; half > 2 {
		w.write(instruction{opGet, localPC}, instruction{opConst32, int64(entries[half].pc)}, instruction{op: opLess32})
		w.openBlock(opIf)
		w.writeEntryPointBinarySearch(entries[:half])
		w.write(instruction{op: opElse})
		w.writeEntryPointBinarySearch(entries[half:])
		w.closeBlock()
		return
	}
	for _, d := range entries {
		w.write(instruction{opGet, localPC}, instruction{opConst32, int64(d.pc)}, instruction{op: opEq32})
		w.openIf()
		w.write(instruction{opBr, int64(w.depth - d.to.outermostLoopEnteredByJump().label)})
		w.closeBlock()
	}
}
