package rewrite

import (
	"cmp"
	"slices"
)

// writer emits the segments of a function, replacing jumps with branches.
type writer struct {
	*translator
	places []*region
	code   []instruction
	depth  int // number of open labels; each label is identified by its depth
}

// structured returns the code of a function whose segments have been translated.
func (t *translator) structured(slot int, counts, unwinds bool) []instruction {
	whole, places := sorted(t.g)
	size := 0
	for s := range t.g.segments {
		size += len(t.g.segments[s].code) + 8
	}
	w := &writer{translator: t, places: places, code: make([]instruction, 0, size+size/4)}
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
	w.write(t.probeFrame()...)
	if t.statics > 1 {
		w.write(t.probeZero()...)
	}
	for range exits {
		w.open(opBlock)
	}
	if counts {
		w.count()
	}
	whole.repeat = w.depth
	w.inside(whole, func() {
		if whole.entries != nil {
			w.write(resumed...)
			w.openIf()
			w.dispatch(whole.entries)
			w.jump(instruction{opJump, toTrap})
			w.end()
		}
		if unwinds {
			w.write(t.m.tooDeep()...)
			w.openIf()
			w.write(instruction{opConst32, int64(slot)}, instruction{opHelper, helperUnwind}, instruction{op: opReturn})
			w.end()
		}
		w.jump(instruction{opJump, 0})
	})
	w.end() // toPanic
	for _, i := range t.g.panics {
		w.instruction(i)
	}
	w.end() // toTrap
	w.write(instruction{op: opUnreachable})
	w.end() // toUnwind
	return append(w.code, instruction{opConst32, 1}, instruction{op: opEnd})
}

func (w *writer) write(code ...instruction) { w.code = append(w.code, code...) }

func (w *writer) open(op operation) int {
	w.write(instruction{op, typeNone})
	w.depth++
	return w.depth
}

func (w *writer) end() {
	w.write(instruction{op: opEnd})
	w.depth--
}

// openIf opens the else branch of the negated condition. wazero places that branch out of line, so the common case
// falls through. Also, after an if without an else, wazero forgets which addresses it has checked.
func (w *writer) openIf() {
	w.code = negate(w.code)
	w.open(opIf)
	w.write(instruction{op: opElse})
}

func (w *writer) count() {
	w.write(w.m.burn()...)
	w.jump(instruction{opJumpIf, toTrap})
}

// inside emits head and then the inner regions of p. Each region is preceded by the end of a block, which is its
// branch target.
func (w *writer) inside(p *region, head func()) {
	for _, inner := range slices.Backward(p.inner) {
		inner.label = w.open(opBlock)
	}
	head()
	for _, inner := range p.inner {
		w.end()
		w.place(inner)
	}
}

func (w *writer) place(p *region) {
	if !p.loop {
		w.segment(p)
		return
	}
	p.repeat = w.open(opLoop)
	w.count()
	w.inside(p, func() {
		if p.entries != nil {
			w.write(instruction{opGet, localPC})
			w.openIf()
			w.dispatch(p.entries)
			w.end()
		}
		w.segment(p)
	})
	w.end()
	w.write(instruction{op: opUnreachable})
	p.repeat = 0
}

func (w *writer) segment(p *region) {
	// Where control flow merges, only wazero's first read of a local yields the value that was probed.
	w.write(instruction{opGet, w.frame}, instruction{opSet, w.frame})
	if w.statics > 1 {
		w.write(instruction{opGet, w.zero}, instruction{opSet, w.zero})
	}
	for _, i := range w.g.segments[p.segment].code {
		w.instruction(i)
	}
}

func (w *writer) instruction(i instruction) {
	switch i.op {
	case opNop:
	case opJump, opJumpIf:
		w.jump(i)
	case opIf:
		w.openIf()
	case opEnd:
		w.end()
	case opPointer:
		w.write(instruction{opGet, w.halves[i.a]})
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

// jump emits a branch. It avoids br_if, for which wazero moves the flags of a comparison to a register and back.
func (w *writer) jump(i instruction) {
	if i.op == opJumpIf {
		w.openIf()
		defer w.end()
	}
	label := int(-i.a)
	if i.a >= 0 {
		to := w.places[i.a]
		entered := to.entered()
		label = cmp.Or(to.repeat, entered.label)
		if entered != to {
			w.write(instruction{opConst32, int64(w.g.segments[i.a].first)}, instruction{opSet, localPC})
		} else if to.entries != nil {
			w.write(instruction{opConst32, 0}, instruction{opSet, localPC})
		}
	}
	w.write(instruction{opBr, int64(w.depth - label)})
}

// entered returns the outermost loop around p that is not open, or else p itself.
func (p *region) entered() *region {
	for p.outer.repeat == 0 {
		p = p.outer
	}
	return p
}

// dispatch emits a branch to the entry that matches the pc, if there is one.
func (w *writer) dispatch(doors []loopEntry) {
	slices.SortFunc(doors, func(a, b loopEntry) int { return a.pc - b.pc })
	w.search(slices.Compact(doors))
}

func (w *writer) search(doors []loopEntry) {
	if half := len(doors) / 2; half > 2 {
		w.write(instruction{opGet, localPC}, instruction{opConst32, int64(doors[half].pc)}, instruction{op: opLess32})
		w.open(opIf)
		w.search(doors[:half])
		w.write(instruction{op: opElse})
		w.search(doors[half:])
		w.end()
		return
	}
	for _, d := range doors {
		w.write(instruction{opGet, localPC}, instruction{opConst32, int64(d.pc)}, instruction{op: opEq32})
		w.openIf()
		w.write(instruction{opBr, int64(w.depth - d.to.entered().label)})
		w.end()
	}
}
