package rewrite

import "encoding/binary"

// instruction is a WebAssembly instruction, or a pseudo-instruction that exists only between decode and encode.
type instruction struct {
	op opcode
	a  int64 // constant, index, label or memory offset
}

// opcode is a WebAssembly opcode. The prefix byte of a two-byte opcode is in the upper byte.
type opcode uint16

const (
	opUnreachable  opcode = 0x00
	opNop          opcode = 0x01
	opBlock        opcode = 0x02
	opLoop         opcode = 0x03
	opIf           opcode = 0x04
	opElse         opcode = 0x05
	opEnd          opcode = 0x0b
	opBr           opcode = 0x0c
	opBrIf         opcode = 0x0d
	opBrTable      opcode = 0x0e // a is the index of its labels in function.tables
	opReturn       opcode = 0x0f
	opCall         opcode = 0x10
	opCallIndirect opcode = 0x11
	opDrop         opcode = 0x1a
	opSelect       opcode = 0x1b
	opGet          opcode = 0x20
	opSet          opcode = 0x21
	opTee          opcode = 0x22
	opGlobalGet    opcode = 0x23
	opGlobalSet    opcode = 0x24
	opTableGet     opcode = 0x25
	opLoad32       opcode = 0x28 // the first load
	opLoad64       opcode = 0x29
	opLoad8        opcode = 0x2d
	opLoad16       opcode = 0x2f
	opStore32      opcode = 0x36 // the first store
	opStore64      opcode = 0x37
	opStore8       opcode = 0x3a
	opStore16      opcode = 0x3b
	opMemorySize   opcode = 0x3f
	opMemoryGrow   opcode = 0x40
	opConst32      opcode = 0x41
	opConst64      opcode = 0x42
	opFloat32      opcode = 0x43
	opFloat64      opcode = 0x44
	opEqz32        opcode = 0x45
	opEq32         opcode = 0x46
	opNe32         opcode = 0x47
	opLess32       opcode = 0x49 // unsigned, like the next two
	opGreater32    opcode = 0x4b
	opAtLeast32    opcode = 0x4f
	opEqz64        opcode = 0x50
	opEq64         opcode = 0x51
	opNe64         opcode = 0x52
	opAtLeast64    opcode = 0x5a
	opAdd32        opcode = 0x6a
	opSub32        opcode = 0x6b
	opAnd32        opcode = 0x71
	opOr32         opcode = 0x72
	opAdd64        opcode = 0x7c
	opSub64        opcode = 0x7d
	opAnd64        opcode = 0x83
	opOr64         opcode = 0x84
	opShift64      opcode = 0x86 // left shift
	opWrap         opcode = 0xa7
	opExtend       opcode = 0xad // unsigned
	opIsNull       opcode = 0xd1
	opTruncate     opcode = 0xfc00 // the first of eight
	opCopy         opcode = 0xfc0a
	opFill         opcode = 0xfc0b
	opLoad128      opcode = 0xfd00
	opStore128     opcode = 0xfd0b
	opZero128      opcode = 0xfd0c
)

// These pseudo-instructions are used only within this package. They are replaced with WebAssembly instructions before a
// function is encoded.
const (
	opJump     opcode = 0x100 + iota // jump to the segment a, or to an exit
	opJumpIf                         // the same, if the top of the stack is nonzero
	opFrame32                        // push the address a bytes above the frame
	opFrame64                        // the same as a 64-bit value
	opPointer                        // push the local that holds the low 32 bits of local a
	opNoReturn                       // follows a call that always unwinds
	opHelper                         // call the helper a
)

// These are the WebAssembly codes for value types, and for the type of a block without a result.
const (
	typeI32  = 0x7f
	typeI64  = 0x7e
	typeNone = 0x40
)

func (op opcode) isLoad() bool  { return op >= opLoad32 && op < opStore32 }
func (op opcode) isStore() bool { return op >= opStore32 && op < opMemorySize }

// operandCount returns the number of operands of an instruction that just computes one value, such as an addition. It
// returns false for all other instructions.
func (op opcode) operandCount() (int, bool) {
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

// negateCondition returns code with its final value logically negated: 1 if it was 0, and 0 otherwise.
func negateCondition(code []instruction) []instruction {
	opposite := [...]opcode{1, 0, 8, 9, 6, 7, 4, 5, 2, 3} // for each integer comparison, counted from ==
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

// functionBody is a decoded function body.
type functionBody struct {
	locals []byte // their types, excluding the parameters
	code   []instruction
	tables [][]int // the labels of each br_table; the last one is the default
}

// decodeFunction decodes a function body. It panics on an instruction that Go does not use.
func decodeFunction(body []byte) *functionBody {
	r, f := wasmReader{body}, &functionBody{code: make([]instruction, 0, len(body)/2)}
	for range r.readUnsigned() {
		count, kind := r.readUnsigned(), r.readByte()
		for range count {
			f.locals = append(f.locals, kind)
		}
	}
	for len(r.rest) > 0 {
		if i := f.decodeInstruction(&r); i.op != opNop {
			f.code = append(f.code, i)
		}
	}
	return f
}

func (f *functionBody) decodeInstruction(r *wasmReader) instruction {
	i := instruction{op: opcode(r.readByte())}
	if i.op == opTruncate>>8 {
		i.op = opTruncate | opcode(r.readByte())
	}
	switch op := i.op; {
	case op == opConst32, op == opConst64:
		i.a = r.readSigned()
	case op >= opGet && op <= opGlobalSet, op >= opBlock && op <= opIf, op == opBr, op == opBrIf, op == opCall:
		i.a = int64(r.readUnsigned())
	case op.isLoad(), op.isStore():
		r.readUnsigned() // the alignment is a hint
		offset, n := binary.Uvarint(r.rest)
		r.readBytes(n)
		i.a = int64(offset)
	case op == opCallIndirect:
		i.a = int64(r.readUnsigned())
		r.readByte()
	case op == opBrTable:
		var labels []int
		for range r.readUnsigned() + 1 {
			labels = append(labels, r.readUnsigned())
		}
		i.a, f.tables = int64(len(f.tables)), append(f.tables, labels)
	case op == opFloat32:
		i.a = int64(binary.LittleEndian.Uint32(r.readBytes(4)))
	case op == opFloat64:
		i.a = int64(binary.LittleEndian.Uint64(r.readBytes(8)))
	case op == opCopy:
		r.readBytes(2)
	case op == opFill, op == opMemorySize, op == opMemoryGrow:
		r.readByte()
	case op <= opNop, op == opElse, op == opEnd, op == opReturn, op == opDrop:
	default:
		if _, computes := op.operandCount(); !computes {
			panic("the module contains an instruction that the Go compiler does not emit")
		}
	}
	return i
}

// encode returns the length-prefixed encoding of the function body.
func (f *functionBody) encode() []byte {
	b := appendUnsigned(make([]byte, 0, 3*len(f.code)), len(f.locals))
	for _, kind := range f.locals {
		b = append(b, 1, kind)
	}
	masked := false
	for n, i := range f.code {
		if masked = mayUseBitwiseAndResult(masked, i.op); masked {
			b = appendMiscompileWorkaround(b, f.code[max(n, 1)-1], i.op)
		}
		b = f.appendInstruction(b, i)
	}
	return appendLengthPrefixed(nil, b)
}

func (f *functionBody) appendInstruction(b []byte, i instruction) []byte {
	if i.op >= opTruncate {
		b = append(b, byte(i.op>>8))
	}
	b = append(b, byte(i.op))
	switch op := i.op; {
	case op == opConst32, op == opConst64:
		return appendSigned(b, i.a)
	case op >= opGet && op <= opTableGet, op >= opBlock && op <= opIf, op == opBr, op == opBrIf, op == opCall:
		return appendUnsigned(b, int(i.a))
	case op.isLoad(), op.isStore(), op == opLoad128, op == opStore128:
		return binary.AppendUvarint(append(b, 0), uint64(i.a))
	case op == opCallIndirect:
		return append(appendUnsigned(b, int(i.a)), 0)
	case op == opBrTable:
		b = appendUnsigned(b, len(f.tables[i.a])-1)
		for _, label := range f.tables[i.a] {
			b = appendUnsigned(b, label)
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

// mayUseBitwiseAndResult reports whether the result of a bitwise AND may be an operand of op. masked is what this
// function returned for the previous instruction.
func mayUseBitwiseAndResult(masked bool, op opcode) bool {
	if op >= opBlock && op <= opCallIndirect {
		return false
	}
	return masked || op == opAnd32 || op == opAnd64
}

// appendMiscompileWorkaround appends instructions for "|0" if op is an ordered comparison, which avoids wazero's
// miscompilation of 0 < a&b. before is the preceding instruction; if it pushes a nonzero constant as the right operand,
// nothing is appended.
func appendMiscompileWorkaround(b []byte, before instruction, op opcode) []byte {
	switch {
	case (before.op == opConst32 || before.op == opConst64) && before.a != 0:
	case op > opNe32 && op <= opAtLeast32:
		return append(b, byte(opConst32), 0, byte(opOr32))
	case op > opNe64 && op <= opAtLeast64:
		return append(b, byte(opConst64), 0, byte(opOr64))
	}
	return b
}
