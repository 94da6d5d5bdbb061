package races

// maxStacks is the number of stacks kept. Later ones are recorded as unknown.
const maxStacks = 1 << 22

// frame is a call that has not returned.
type frame struct {
	depth uint32 // distance from the base of the stack
	stack uint32 // ID of the stack up to this frame; zero until needed
	place uint64 // PC
}

// leave pops the frames at depth or deeper, because calls ended by a panic report no exit.
func (t *thread) leave(depth uint32) {
	for len(t.frames) > 0 && t.frames[len(t.frames)-1].depth >= depth {
		t.frames = t.frames[:len(t.frames)-1]
	}
}

// stack returns the ID of the goroutine's current stack.
func (t *thread) stack(s *stacks) uint32 {
	i := len(t.frames)
	for i > 0 && t.frames[i-1].stack == 0 {
		i--
	}
	stack := uint32(0)
	if i > 0 {
		stack = t.frames[i-1].stack
	}
	for ; i < len(t.frames); i++ {
		stack = s.add(stack, t.frames[i].place)
		t.frames[i].stack = stack
	}
	return stack
}

// stacks interns call stacks. Each is a PC and a parent stack, so common prefixes are shared. The zero value is
// empty.
type stacks struct {
	all   []call
	table []uint32 // hash table of indexes into all; zero means empty
}

type call struct {
	place uint64
	from  uint32
}

// add returns the ID of the stack that extends from by one call. Zero means unknown.
func (s *stacks) add(from uint32, place uint64) uint32 {
	if len(s.all)*2 >= len(s.table) {
		s.grow()
	}
	i := s.find(from, place)
	if s.table[i] == 0 {
		if len(s.all) >= maxStacks {
			return 0
		}
		s.table[i] = uint32(len(s.all))
		s.all = append(s.all, call{place, from})
	}
	return s.table[i]
}

func (s *stacks) find(from uint32, place uint64) uint64 {
	mask := uint64(len(s.table) - 1)
	hash := (place ^ uint64(from)<<32) * 0x9e3779b97f4a7c15
	for i := hash >> 32 & mask; ; i = (i + 1) & mask {
		if at := s.table[i]; at == 0 || s.all[at] == (call{place, from}) {
			return i
		}
	}
}

func (s *stacks) grow() {
	if s.all == nil {
		s.all = make([]call, 1, 1024) // index zero is reserved
	}
	s.table = make([]uint32, max(2048, 2*len(s.table)))
	for at, c := range s.all {
		if at > 0 {
			s.table[s.find(c.from, c.place)] = uint32(at)
		}
	}
}

// places returns the PCs of a stack, innermost first. It drops the outermost, which is in the runtime code that
// starts goroutines.
func (s *stacks) places(stack uint32) (all []uint64) {
	for ; stack != 0; stack = s.all[stack].from {
		all = append(all, s.all[stack].place)
	}
	return all[:max(min(len(all), 1), len(all)-1)]
}
