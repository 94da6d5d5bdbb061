package races

// maxStacks is the maximum number of distinct call stacks that the race detector stores. Any further stack is recorded
// as unknown.
const maxStacks = 1 << 22

// callFrame is a function call on a goroutine's stack that has not returned yet.
type callFrame struct {
	depth uint32 // distance from the base of the stack
	stack uint32 // ID of the stack up to this frame; zero until needed
	pc    uint64 // PC
}

// popFrames pops all call frames at the given depth or deeper. There can be several, because the program does not
// report the exit from a function that ends in a panic.
func (t *goroutineState) popFrames(depth uint32) {
	for len(t.frames) > 0 && t.frames[len(t.frames)-1].depth >= depth {
		t.frames = t.frames[:len(t.frames)-1]
	}
}

// currentStackID returns the ID of the goroutine's current stack.
func (t *goroutineState) currentStackID(s *stackTable) uint32 {
	i := len(t.frames)
	for i > 0 && t.frames[i-1].stack == 0 {
		i--
	}
	stack := uint32(0)
	if i > 0 {
		stack = t.frames[i-1].stack
	}
	for ; i < len(t.frames); i++ {
		stack = s.intern(stack, t.frames[i].pc)
		t.frames[i].stack = stack
	}
	return stack
}

// stackTable stores each distinct call stack once, under an ID. A stack is stored as a program counter and the ID of
// the caller's stack, so stacks share their common outer frames. The zero value is an empty table.
type stackTable struct {
	all   []stackNode
	table []uint32 // hash table of indexes into all; zero means empty
}

type stackNode struct {
	pc     uint64
	parent uint32
}

// intern returns the ID of the stack that consists of the stack parent and one more call at pc, and adds it if it is
// new. ID zero means an unknown stack.
func (s *stackTable) intern(parent uint32, pc uint64) uint32 {
	if len(s.all)*2 >= len(s.table) {
		s.grow()
	}
	i := s.findBucket(parent, pc)
	if s.table[i] == 0 {
		if len(s.all) >= maxStacks {
			return 0
		}
		s.table[i] = uint32(len(s.all))
		s.all = append(s.all, stackNode{pc, parent})
	}
	return s.table[i]
}

func (s *stackTable) findBucket(parent uint32, pc uint64) uint64 {
	mask := uint64(len(s.table) - 1)
	hash := (pc ^ uint64(parent)<<32) * 0x9e3779b97f4a7c15
	for i := hash >> 32 & mask; ; i = (i + 1) & mask {
		if at := s.table[i]; at == 0 || s.all[at] == (stackNode{pc, parent}) {
			return i
		}
	}
}

func (s *stackTable) grow() {
	if s.all == nil {
		s.all = make([]stackNode, 1, 1024) // index zero is reserved
	}
	s.table = make([]uint32, max(2048, 2*len(s.table)))
	for at, c := range s.all {
		if at > 0 {
			s.table[s.findBucket(c.parent, c.pc)] = uint32(at)
		}
	}
}

// programCounters returns the PCs of a stack, innermost first. It drops the outermost, which is in the runtime code
// that starts goroutines.
func (s *stackTable) programCounters(stack uint32) (all []uint64) {
	for ; stack != 0; stack = s.all[stack].parent {
		all = append(all, s.all[stack].pc)
	}
	return all[:max(min(len(all), 1), len(all)-1)]
}
