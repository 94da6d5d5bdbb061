package rewrite

import "slices"

// Go's assembler splits a function into segments, ending one at each call and each basic block. The segments follow
// each other inside one loop, which starts with a br_table. Its index is the function's parameter, the "pc". A jump
// sets the pc and branches to the top of the loop:
//
//	block (unwind)  loop  block block block  br_table pc  end SEGMENT-0 end SEGMENT-1 end SEGMENT-2  end  end
//
// This file recovers the jumps, and the few segments at which a goroutine can resume.

const (
	localPC = 0
	localSP = 1 // a local copy of Go's stack pointer
)

// These negative values are the jump targets that leave the function, rather than going to one of its code segments.
const (
	toUnwind = -1 - iota // return 1
	toTrap
	toPanic   // the shared call of segmentGraph.panics
	exitCount = 3
)

var (
	readSP  = []instruction{{opGlobalGet, globalSP}, {opSet, localSP}}
	writeSP = []instruction{{opTee, localSP}, {opGlobalSet, globalSP}}
)

// codeSegment is a sequence of instructions that is entered only at its start, and ends with a jump, a return or a
// trap.
type codeSegment struct {
	code         []instruction
	first        int   // the lowest pc that selects it
	last         int   // the highest pc that selects it
	resumes      []int // the pcs at which a goroutine resumes here
	isJumpTarget bool  // it is the target of a jump
}

// segmentGraph is the control flow graph of a function: its code segments, which jumps connect.
type segmentGraph struct {
	segments []codeSegment
	panics   []instruction // the code at toPanic
}

// splitIntoSegments splits a function into segments. It returns nil if the function does not have the structure of
// compiled Go code.
func (m *Module) splitIntoSegments(f *functionBody) *segmentGraph {
	code, found := cutPrefix(f.code, readSP)
	if !found {
		return nil
	}
	code, unwinds := cutSuffix(code, []instruction{{opUnreachable, 0}, {opEnd, 0}, {opConst32, 1}, {opEnd, 0}})
	if unwinds {
		code, found = cutPrefix(code, []instruction{{opBlock, typeNone}})
	} else {
		code, found = cutSuffix(code, []instruction{{opUnreachable, 0}, {opEnd, 0}})
	}
	code, loops := cutPrefix(code, []instruction{{opLoop, typeNone}})
	if loops && found {
		code, found = cutSuffix(code, []instruction{{opEnd, 0}})
	}
	table, blocks := []int{0}, slices.IndexFunc(code, func(i instruction) bool { return i != instruction{opBlock, typeNone} })
	if blocks > 0 {
		code, table = code[blocks:], nil
		if len(code) > 2 && code[0] == (instruction{opGet, localPC}) && code[1].op == opBrTable && code[2].op == opEnd {
			code, table = code[3:], f.tables[code[1].a]
		}
	}
	if !found || table == nil || !slices.IsSorted(table) || table[0] != 0 || table[len(table)-1] != max(blocks, 1)-1 {
		return nil
	}
	c := segmentSplitter{m: m, table: table, loops: loops, unwinds: unwinds, segments: make([]codeSegment, max(blocks, 1))}
	for pc, s := range table {
		if c.segments[s].last = pc; pc > 0 && table[pc-1] != s {
			c.segments[s].first = pc
		}
	}
	for s := range c.segments {
		if code, found = c.readSegment(s, code); !found {
			return nil
		}
	}
	if c.segments[0].isJumpTarget {
		return nil
	}
	return &segmentGraph{segments: mergeFallthroughSegments(c.segments)}
}

func cutPrefix(code, prefix []instruction) ([]instruction, bool) {
	if len(code) >= len(prefix) && slices.Equal(code[:len(prefix)], prefix) {
		return code[len(prefix):], true
	}
	return code, false
}

func cutSuffix(code, suffix []instruction) ([]instruction, bool) {
	if n := len(code) - len(suffix); n >= 0 && slices.Equal(code[n:], suffix) {
		return code[:n], true
	}
	return code, false
}

type segmentSplitter struct {
	m              *Module
	table          []int // the segment of each pc
	loops, unwinds bool  // which labels enclose the segments
	segments       []codeSegment
}

// readSegment parses segment number s from the start of code, and returns the remaining instructions. It builds the
// segment in place, overwriting the instructions that it has read.
func (c *segmentSplitter) readSegment(s int, code []instruction) (rest []instruction, ok bool) {
	out, depth := code[:0], 0
	for len(code) > 0 {
		i := code[0]
		code = code[1:]
		switch i.op {
		case opBlock, opLoop, opElse, opBrTable:
			return nil, false
		case opIf:
			if depth++; i.a != typeNone {
				return nil, false
			}
		case opEnd:
			if depth--; depth < 0 {
				c.finishSegment(s, out)
				return code, s+1 < len(c.segments)
			}
		case opCall, opCallIndirect:
			if code, ok = cutPrefix(code, readSP); !ok {
				return nil, false
			}
		case opBr, opBrIf:
			if out, ok = c.translateBranch(s, out, i, depth); !ok {
				return nil, false
			}
			continue
		default:
		}
		out = append(out, i)
	}
	c.segments[s].code = append(slices.Clip(out), instruction{op: opUnreachable})
	return nil, s+1 == len(c.segments)
}

// translateBranch translates a branch instruction and appends the result to out.
func (c *segmentSplitter) translateBranch(s int, out []instruction, i instruction, depth int) ([]instruction, bool) {
	op, n := opJump, len(out)
	if i.op == opBrIf {
		op = opJumpIf
	}
	to := s + 1 + int(i.a) - depth
	switch outer := to - len(c.segments); {
	case to <= s:
		return nil, false
	case outer < 0:
	case outer == 0 && c.loops:
		if op != opJump || n < 2 || out[n-2].op != opConst32 || out[n-1] != (instruction{opSet, localPC}) {
			return nil, false
		}
		out, to = out[:n-2], c.table[min(int(out[n-2].a), len(c.table)-1)]
	case !c.unwinds || op != opJumpIf || n == 0 || !c.m.isGoFunctionCall(out[n-1]) || outer > 1 || outer == 1 && !c.loops:
		return nil, false
	case depth > 0 || !c.m.calleeCanReturn(out[n-1]): // no segment follows a call inside an if: morestack, sigpanic
		return append(out, instruction{op: opNoReturn}), true
	default:
		return append(out, instruction{opJumpIf, toUnwind}), true
	}
	c.segments[to].isJumpTarget = true
	return append(out, instruction{op, int64(to)}), true
}

// bareCallLength is the number of instructions that Go emits for a call without arguments: they push the return
// address, make the call, and check whether the stack is unwinding.
const bareCallLength = 11

// finishSegment stores the code of segment s. If the segment ends with a call, it records that a goroutine can resume
// after that call. After a panic, a goroutine instead resumes at a call of runtime.deferreturn, which forms a segment
// of its own. Since any call without arguments could be that call, the start of such a segment is a resume point too.
func (c *segmentSplitter) finishSegment(s int, code []instruction) {
	this := &c.segments[s]
	if n := len(code); n > 0 && code[n-1] == (instruction{opJumpIf, toUnwind}) && s+1 < len(c.segments) {
		next := &c.segments[s+1]
		next.resumes = append(next.resumes, next.first)
		if n == bareCallLength && s > 0 && !slices.Contains(this.resumes, this.last) {
			this.resumes = append(this.resumes, this.last)
		}
	}
	this.code = slices.Clip(code)
}

// mergeFallthroughSegments merges a code segment into its predecessor if it is reached only by falling through. Before
// every other segment, it replaces the fallthrough with an explicit jump.
func mergeFallthroughSegments(segments []codeSegment) []codeSegment {
	open := &segments[0]
	for s := 1; s < len(segments); s++ {
		next := &segments[s]
		if next.isJumpTarget || next.resumes != nil {
			open.code = append(open.code, instruction{opJump, int64(s)})
			open = next
		} else {
			open.code, next.code = append(open.code, next.code...), nil
		}
	}
	return segments
}
