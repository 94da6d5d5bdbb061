package races

import "maps"

const (
	wordSize = 8
	pageSize = 4096
	// maxPages is the number of memory pages whose accesses are remembered at a time, which takes 256 MiB. The oldest
	// history is evicted first.
	maxPages = 1 << 15
	// maxOverflowEntries limits the size of shadowMemory.overflow, which stores the second and later recorded accesses
	// of all memory words. maxPerWord limits the number of accesses that are recorded for one word.
	maxOverflowEntries, maxPerWord = 1 << 22, 8
)

// These flags describe a memory access. An access without writeFlag is a read.
const writeFlag, atomicFlag = 1, 2

// wordAccess is a recorded access to a word of memory.
type wordAccess struct {
	epoch uint32 // the goroutine's epoch; zero marks an empty entry
	stack uint32
	next  uint32 // index in overflow of the word's next access, or zero
	slot  uint16
	bytes uint8 // one bit per byte accessed
	kind  uint8
}

// subsumes reports whether the access a makes it unnecessary to remember the earlier access other: every access that
// would race with other also races with a.
func (a *wordAccess) subsumes(other *wordAccess) bool {
	return other.bytes&^a.bytes == 0 && other.kind&writeFlag <= a.kind&writeFlag && other.kind&atomicFlag >= a.kind&atomicFlag
}

// conflictsWith reports whether two accesses would be a data race without synchronization: they overlap, at least one
// is a write, and they are not both atomic.
func (a *wordAccess) conflictsWith(other *wordAccess) bool {
	return a.bytes&other.bytes != 0 && (a.kind|other.kind)&writeFlag != 0 && a.kind&other.kind&atomicFlag == 0
}

// pageHistory holds, for each word of a memory page, the head of the list of earlier accesses that a later one could
// race with.
type pageHistory [pageSize / wordSize]wordAccess

// shadowPage holds the race detector's state for one page of the process's memory.
type shadowPage struct {
	history *pageHistory // nil until the page is accessed
	ignored bool         // accesses are not tracked
	syncs   map[uint16]*syncState
}

const pagesPerGroup = 1 << 10

// shadowMemory holds the race detector's state for each address of a process: the recent accesses, and the vector
// clocks of synchronization objects. The zero value is empty.
type shadowMemory struct {
	pages    [1 << 32 / pageSize / pagesPerGroup]*[pagesPerGroup]shadowPage
	order    []uint32 // ring of the pages with a history, starting at oldest
	oldest   int
	overflow []wordAccess
	free     uint32      // head of the free list in overflow
	last     *shadowPage // the most recently used page
	lastAt   uint32
}

// pageAt returns the page that contains an address.
func (m *shadowMemory) pageAt(at uint32) *shadowPage {
	number := at / pageSize
	if m.last != nil && number == m.lastAt {
		return m.last
	}
	pages := m.pages[number/pagesPerGroup]
	if pages == nil {
		pages = new([pagesPerGroup]shadowPage)
		m.pages[number/pagesPerGroup] = pages
	}
	m.last, m.lastAt = &pages[number%pagesPerGroup], number
	return m.last
}

// accessListAt returns the head of the list of recorded accesses to the memory address at, or nil if race detection is
// disabled for that address.
func (m *shadowMemory) accessListAt(at uint32) *wordAccess {
	p := m.pageAt(at)
	if p.history == nil {
		if p.ignored {
			return nil
		}
		m.allocPageHistory(p, at/pageSize)
	}
	return &p.history[at%pageSize/wordSize]
}

// allocPageHistory allocates the access history of the page p. If maxPages histories exist, it clears and reuses the
// oldest one.
func (m *shadowMemory) allocPageHistory(p *shadowPage, number uint32) {
	if len(m.order) < maxPages {
		p.history, m.order = new(pageHistory), append(m.order, number)
		return
	}
	old := &m.pages[m.order[m.oldest]/pagesPerGroup][m.order[m.oldest]%pagesPerGroup]
	m.clearHistory(old.history[:])
	p.history, old.history = old.history, nil
	m.order[m.oldest] = number
	m.oldest = (m.oldest + 1) % maxPages
}

// addAccess adds the access a to the list that starts at word. It returns an earlier access that races with a, or nil.
// known is the vector clock of the goroutine that makes the access.
func (m *shadowMemory) addAccess(word, a *wordAccess, known vectorClock) (race *wordAccess) {
	var free *wordAccess
	last, count := uint32(0), 0 // index zero stands for word itself
	for c := word; ; c = &m.overflow[last] {
		unknown := c.slot != a.slot && known.epochOf(c.slot) < c.epoch
		if unknown && race == nil && a.conflictsWith(c) {
			before := *c
			race = &before
		}
		if c.epoch == 0 || a.subsumes(c) && (!unknown || a.conflictsWith(c)) {
			if c.epoch = 0; free == nil {
				free = c
			}
		}
		if count++; c.next == 0 {
			break
		}
		last = c.next
	}
	if free == nil && count < maxPerWord {
		if at := m.allocExtraAccessEntry(); at != 0 {
			if free = &m.overflow[at]; last == 0 {
				word.next = at
			} else {
				m.overflow[last].next = at
			}
		}
	}
	if free == nil { // evict an entry, varying the choice
		free = word
		for range int(a.epoch) % count {
			free = &m.overflow[free.next]
		}
	}
	next := free.next
	*free = *a
	free.next = next
	return race
}

// allocExtraAccessEntry allocates room in m.overflow for one more recorded access, and returns its index. It returns
// zero if maxOverflowEntries is reached.
func (m *shadowMemory) allocExtraAccessEntry() uint32 {
	if at := m.free; at != 0 {
		m.free = m.overflow[at].next
		m.overflow[at] = wordAccess{}
		return at
	}
	if len(m.overflow) == 0 {
		m.overflow = make([]wordAccess, 1, 1024) // index zero is reserved
	}
	if len(m.overflow) == maxOverflowEntries {
		return 0
	}
	m.overflow = append(m.overflow, wordAccess{})
	return uint32(len(m.overflow) - 1)
}

// clearHistory discards all recorded accesses to the given memory words.
func (m *shadowMemory) clearHistory(words []wordAccess) {
	for i := range words {
		for at := words[i].next; at != 0; {
			next := m.overflow[at].next
			m.overflow[at].next, m.free = m.free, at
			at = next
		}
	}
	clear(words)
}

// forgetMemoryRange drops all state of a range of memory that is being reallocated.
func (m *shadowMemory) forgetMemoryRange(at, length uint32) {
	for end := uint64(at) + uint64(length); uint64(at) < end; {
		p, next := m.pageAt(at), min(uint64(at/pageSize+1)*pageSize, end)
		if p.ignored = false; p.history != nil {
			m.clearHistory(p.history[at%pageSize/wordSize : (next-1)%pageSize/wordSize+1])
		}
		p.forgetSyncStates(uint16(at%pageSize), uint16((next-1)%pageSize))
		at = uint32(next)
	}
}

// forgetSyncStates discards the vector clocks of the synchronization objects, such as mutexes, in a range of the page.
func (p *shadowPage) forgetSyncStates(first, last uint16) {
	if int(last-first) < len(p.syncs) {
		for i := first; i <= last; i++ {
			delete(p.syncs, i)
		}
		return
	}
	maps.DeleteFunc(p.syncs, func(i uint16, _ *syncState) bool { return i >= first && i <= last })
}

// ignoreMemoryRange stops race detection for a range of memory that holds a mapped file, because its content can change
// without synchronization. The range must start on a page boundary.
func (m *shadowMemory) ignoreMemoryRange(at, length uint32) {
	m.forgetMemoryRange(at, length)
	for end := uint64(at) + uint64(length); uint64(at) < end; at += pageSize {
		m.pageAt(at).ignored = true
	}
}

// syncStateAt returns the synchronization state of an address. If there is none, it creates one if create is set, and
// otherwise returns nil.
func (m *shadowMemory) syncStateAt(at uint32, create bool) *syncState {
	p := m.pageAt(at)
	s := p.syncs[uint16(at%pageSize)]
	if s == nil && create {
		if p.syncs == nil {
			p.syncs = map[uint16]*syncState{}
		}
		s = &syncState{}
		p.syncs[uint16(at%pageSize)] = s
	}
	return s
}
