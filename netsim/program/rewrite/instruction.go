package rewrite

import "encoding/binary"

// instruction is a WebAssembly instruction, or a pseudo-instruction that exists only between decode and encode.
type instruction struct {
	op operation
	a  int64 // constant, index, label or memory offset
}

// operation is an opcode. A prefix, if any, is in the upper byte.
type operation uint16

const (
	opUnreachable  operation = 0x00
	opNop          operation = 0x01
	opBlock        operation = 0x02
	opLoop         operation = 0x03
	opIf           operation = 0x04
	opElse         operation = 0x05
	opEnd          operation = 0x0b
	opBr           operation = 0x0c
	opBrIf         operation = 0x0d
	opBrTable      operation = 0x0e // a is the index of its labels in function.tables
	opReturn       operation = 0x0f
	opCall         operation = 0x10
	opCallIndirect operation = 0x11
	opDrop         operation = 0x1a
	opSelect       operation = 0x1b
	opGet          operation = 0x20
	opSet          operation = 0x21
	opTee          operation = 0x22
	opGlobalGet    operation = 0x23
	opGlobalSet    operation = 0x24
	opTableGet     operation = 0x25
	opLoad32       operation = 0x28 // the first load
	opLoad64       operation = 0x29
	opLoad8        operation = 0x2d
	opLoad16       operation = 0x2f
	opStore32      operation = 0x36 // the first store
	opStore64      operation = 0x37
	opStore8       operation = 0x3a
	opStore16      operation = 0x3b
	opMemorySize   operation = 0x3f
	opMemoryGrow   operation = 0x40
	opConst32      operation = 0x41
	opConst64      operation = 0x42
	opFloat32      operation = 0x43
	opFloat64      operation = 0x44
	opEqz32        operation = 0x45
	opEq32         operation = 0x46
	opNe32         operation = 0x47
	opLess32       operation = 0x49 // unsigned, like the next two
	opGreater32    operation = 0x4b
	opAtLeast32    operation = 0x4f
	opEqz64        operation = 0x50
	opEq64         operation = 0x51
	opNe64         operation = 0x52
	opAtLeast64    operation = 0x5a
	opAdd32        operation = 0x6a
	opSub32        operation = 0x6b
	opAnd32        operation = 0x71
	opOr32         operation = 0x72
	opAdd64        operation = 0x7c
	opSub64        operation = 0x7d
	opAnd64        operation = 0x83
	opOr64         operation = 0x84
	opShift64      operation = 0x86 // left shift
	opWrap         operation = 0xa7
	opExtend       operation = 0xad // unsigned
	opIsNull       operation = 0xd1
	opTruncate     operation = 0xfc00 // the first of eight
	opCopy         operation = 0xfc0a
	opFill         operation = 0xfc0b
	opLoad128      operation = 0xfd00
	opStore128     operation = 0xfd0b
	opZero128      operation = 0xfd0c
)

// Pseudo-instructions, which are not WebAssembly.
const (
	opJump     operation = 0x100 + iota // jump to the segment a, or to an exit
	opJumpIf                            // the same, if the top of the stack is nonzero
	opFrame32                           // push the address a bytes above the frame
	opFrame64                           // the same as a 64-bit value
	opPointer                           // push the local that holds the low 32 bits of local a
	opNoReturn                          // follows a call that always unwinds
	opHelper                            // call the helper a
)

// Value types, and the type of a block without a result.
const (
	typeI32  = 0x7f
	typeI64  = 0x7e
	typeNone = 0x40
)

func (op operation) loads() bool  { return op >= opLoad32 && op < opStore32 }
func (op operation) stores() bool { return op >= opStore32 && op < opMemorySize }

// operands returns the number of operands of a computation, which produces one value. It returns false if op is not a
// computation.
func (op operation) operands() (int, bool) {
	switch {
	case op == opGet, op == opGlobalGet, op == opMemorySize, op >= opConst32 && op <= opFloat64:
		return 0, true
	case op == opSelect:
		return 3, true
	case op == opMemoryGrow, op == opEqz32, op == opEqz64, op >= 0x67 && op <= 0x69, op >= 0x79 && op <= 0x7b,
		op >= 0x8b && op <= 0x91, op >= 0x99 && op <= 0x9f, op >= opWrap && op <= 0xc4, op >= opTruncate && op < opTruncate+8:
		return 1, true
	}
	return 2, op > opEqz32 && op < opWrap
}

// negate returns code with its final value logically negated: 1 if it was 0, and 0 otherwise.
func negate(code []instruction) []instruction {
	opposite := [...]operation{1, 0, 8, 9, 6, 7, 4, 5, 2, 3} // for each integer comparison, counted from ==
	switch last := &code[len(code)-1]; {
	case last.op == opEqz32:
		return append(code[:len(code)-1], instruction{op: opConst32}, instruction{op: opNe32})
	case last.op == opEqz64:
		return append(code[:len(code)-1], instruction{op: opConst64}, instruction{op: opNe64})
	case last.op >= opEq32 && last.op <= opAtLeast32:
		last.op = opEq32 + opposite[last.op-opEq32]
	case last.op >= opEq64 && last.op <= opAtLeast64:
		last.op = opEq64 + opposite[last.op-opEq64]
	default:
		return append(code, instruction{op: opEqz32})
	}
	return code
}

// function is a decoded function body.
type function struct {
	locals []byte // their types, excluding the parameters
	code   []instruction
	tables [][]int // the labels of each br_table; the last one is the default
}

// decode decodes a function body. It panics on an instruction that Go does not use.
func decode(body []byte) *function {
	r, f := reader{body}, &function{code: make([]instruction, 0, len(body)/2)}
	for range r.number() {
		count, kind := r.number(), r.byte()
		for range count {
			f.locals = append(f.locals, kind)
		}
	}
	for len(r.rest) > 0 {
		if i := f.next(&r); i.op != opNop {
			f.code = append(f.code, i)
		}
	}
	return f
}

func (f *function) next(r *reader) instruction {
	i := instruction{op: operation(r.byte())}
	if i.op == opTruncate>>8 {
		i.op = opTruncate | operation(r.byte())
	}
	switch op := i.op; {
	case op == opConst32, op == opConst64:
		i.a = r.signed()
	case op >= opGet && op <= opGlobalSet, op >= opBlock && op <= opIf, op == opBr, op == opBrIf, op == opCall:
		i.a = int64(r.number())
	case op.loads(), op.stores():
		r.number() // the alignment is a hint
		offset, n := binary.Uvarint(r.rest)
		r.take(n)
		i.a = int64(offset)
	case op == opCallIndirect:
		i.a = int64(r.number())
		r.byte()
	case op == opBrTable:
		var labels []int
		for range r.number() + 1 {
			labels = append(labels, r.number())
		}
		i.a, f.tables = int64(len(f.tables)), append(f.tables, labels)
	case op == opFloat32:
		i.a = int64(binary.LittleEndian.Uint32(r.take(4)))
	case op == opFloat64:
		i.a = int64(binary.LittleEndian.Uint64(r.take(8)))
	case op == opCopy:
		r.take(2)
	case op == opFill, op == opMemorySize, op == opMemoryGrow:
		r.byte()
	case op <= opNop, op == opElse, op == opEnd, op == opReturn, op == opDrop:
	default:
		if _, computes := op.operands(); !computes {
			panic("instruction that the Go compiler does not emit")
		}
	}
	return i
}

// encode returns the length-prefixed encoding of the function body.
func (f *function) encode() []byte {
	b := appendNumber(make([]byte, 0, 3*len(f.code)), len(f.locals))
	for _, kind := range f.locals {
		b = append(b, 1, kind)
	}
	masked := false
	for n, i := range f.code {
		if masked = masks(masked, i.op); masked {
			b = appendUnmasked(b, f.code[max(n, 1)-1], i.op)
		}
		b = f.appendOne(b, i)
	}
	return appendSized(nil, b)
}

func (f *function) appendOne(b []byte, i instruction) []byte {
	if i.op >= opTruncate {
		b = append(b, byte(i.op>>8))
	}
	b = append(b, byte(i.op))
	switch op := i.op; {
	case op == opConst32, op == opConst64:
		return appendSigned(b, i.a)
	case op >= opGet && op <= opTableGet, op >= opBlock && op <= opIf, op == opBr, op == opBrIf, op == opCall:
		return appendNumber(b, int(i.a))
	case op.loads(), op.stores(), op == opLoad128, op == opStore128:
		return binary.AppendUvarint(append(b, 0), uint64(i.a))
	case op == opCallIndirect:
		return append(appendNumber(b, int(i.a)), 0)
	case op == opBrTable:
		b = appendNumber(b, len(f.tables[i.a])-1)
		for _, label := range f.tables[i.a] {
			b = appendNumber(b, label)
		}
	case op == opFloat32:
		return binary.LittleEndian.AppendUint32(b, uint32(i.a))
	case op == opFloat64:
		return binary.LittleEndian.AppendUint64(b, uint64(i.a))
	case op == opCopy:
		return append(b, 0, 0)
	case op == opFill, op == opMemorySize, op == opMemoryGrow:
		return append(b, 0)
	case op == opZero128:
		return append(b, make([]byte, 16)...)
	}
	return b
}

// wazero 1.12 miscompiles 0 < a&b as a&b < 0: it compares the result of an AND with zero using that instruction's
// flags, regardless of which side the zero is on. Writing a&b|0 hides the AND from that optimization. The report is
// in netsim/program/found.

// masks reports whether the result of an AND may still be an operand of op.
func masks(masked bool, op operation) bool {
	if op >= opBlock && op <= opCallIndirect {
		return false
	}
	return masked || op == opAnd32 || op == opAnd64
}

// appendUnmasked appends |0 before an ordered comparison, unless its right operand is a nonzero constant.
func appendUnmasked(b []byte, before instruction, op operation) []byte {
	switch {
	case (before.op == opConst32 || before.op == opConst64) && before.a != 0:
	case op > opNe32 && op <= opAtLeast32:
		return append(b, byte(opConst32), 0, byte(opOr32))
	case op > opNe64 && op <= opAtLeast64:
		return append(b, byte(opConst64), 0, byte(opOr64))
	}
	return b
}
