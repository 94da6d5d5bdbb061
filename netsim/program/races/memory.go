package races

import "maps"

const (
	wordSize = 8
	pageSize = 4096
	// maxPages is how many pages have a history at a time, which takes 256 MiB. The oldest history is evicted first.
	maxPages = 1 << 15
	// maxSpares is the total number of accesses kept in addition to the first of each word. maxPerWord is the limit
	// for one word.
	maxSpares, maxPerWord = 1 << 22, 8
)

// Flags of an access. One without the writes flag is a read.
const writes, atomic = 1, 2

// access is a recorded access to a word of memory.
type access struct {
	epoch uint32 // the goroutine's epoch; zero marks an empty entry
	stack uint32
	next  uint32 // index in spares of the word's next access, or zero
	slot  uint16
	bytes uint8 // one bit per byte accessed
	kind  uint8
}

// subsumes reports whether every access that races with the earlier access other also races with a.
func (a *access) subsumes(other *access) bool {
	return other.bytes&^a.bytes == 0 && other.kind&writes <= a.kind&writes && other.kind&atomic >= a.kind&atomic
}

// conflicts reports whether two accesses race unless they are ordered.
func (a *access) conflicts(other *access) bool {
	return a.bytes&other.bytes != 0 && (a.kind|other.kind)&writes != 0 && a.kind&other.kind&atomic == 0
}

// history holds, for each word of a page, the first of its relevant accesses.
type history [pageSize / wordSize]access

// page is the shadow state of a page of memory.
type page struct {
	history *history // nil until the page is accessed
	ignored bool     // accesses are not tracked
	syncs   map[uint16]*sync
}

const group = 1 << 10

// memory is the shadow memory of a process. The zero value has no history.
type memory struct {
	pages  [1 << 32 / pageSize / group]*[group]page
	order  []uint32 // ring of the pages with a history, starting at oldest
	oldest int
	spares []access
	free   uint32 // head of the free list in spares
	last   *page  // the most recently used page
	lastAt uint32
}

// page returns the page that contains an address.
func (m *memory) page(at uint32) *page {
	number := at / pageSize
	if m.last != nil && number == m.lastAt {
		return m.last
	}
	pages := m.pages[number/group]
	if pages == nil {
		pages = new([group]page)
		m.pages[number/group] = pages
	}
	m.last, m.lastAt = &pages[number%group], number
	return m.last
}

// word returns the head of the access list for an address, or nil if the address is ignored.
func (m *memory) word(at uint32) *access {
	p := m.page(at)
	if p.history == nil {
		if p.ignored {
			return nil
		}
		m.allocHistory(p, at/pageSize)
	}
	return &p.history[at%pageSize/wordSize]
}

// allocHistory gives a page a history: a new one, or the oldest one, which it evicts from its page.
func (m *memory) allocHistory(p *page, number uint32) {
	if len(m.order) < maxPages {
		p.history, m.order = new(history), append(m.order, number)
		return
	}
	old := &m.pages[m.order[m.oldest]/group][m.order[m.oldest]%group]
	m.clear(old.history[:])
	p.history, old.history = old.history, nil
	m.order[m.oldest] = number
	m.oldest = (m.oldest + 1) % maxPages
}

// add records an access to a word. It returns an earlier conflicting access that is not ordered before it according
// to known, or nil.
func (m *memory) add(word, a *access, known clock) (race *access) {
	var free *access
	last, count := uint32(0), 0 // index zero stands for word itself
	for c := word; ; c = &m.spares[last] {
		unknown := c.slot != a.slot && known.at(c.slot) < c.epoch
		if unknown && race == nil && a.conflicts(c) {
			before := *c
			race = &before
		}
		if c.epoch == 0 || a.subsumes(c) && (!unknown || a.conflicts(c)) {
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
		if at := m.spare(); at != 0 {
			if free = &m.spares[at]; last == 0 {
				word.next = at
			} else {
				m.spares[last].next = at
			}
		}
	}
	if free == nil { // evict an entry, varying the choice
		free = word
		for range int(a.epoch) % count {
			free = &m.spares[free.next]
		}
	}
	next := free.next
	*free = *a
	free.next = next
	return race
}

// spare allocates an entry in spares and returns its index, or zero if the limit is reached.
func (m *memory) spare() uint32 {
	if at := m.free; at != 0 {
		m.free = m.spares[at].next
		m.spares[at] = access{}
		return at
	}
	if len(m.spares) == 0 {
		m.spares = make([]access, 1, 1024) // index zero is reserved
	}
	if len(m.spares) == maxSpares {
		return 0
	}
	m.spares = append(m.spares, access{})
	return uint32(len(m.spares) - 1)
}

// clear drops the history of words.
func (m *memory) clear(words []access) {
	for i := range words {
		for at := words[i].next; at != 0; {
			next := m.spares[at].next
			m.spares[at].next, m.free = m.free, at
			at = next
		}
	}
	clear(words)
}

// forget drops all state of a range of memory that is being reallocated.
func (m *memory) forget(at, length uint32) {
	for end := uint64(at) + uint64(length); uint64(at) < end; {
		p, next := m.page(at), min(uint64(at/pageSize+1)*pageSize, end)
		if p.ignored = false; p.history != nil {
			m.clear(p.history[at%pageSize/wordSize : (next-1)%pageSize/wordSize+1])
		}
		p.forget(uint16(at%pageSize), uint16((next-1)%pageSize))
		at = uint32(next)
	}
}

// forget drops the synchronization state in a range of the page.
func (p *page) forget(first, last uint16) {
	if int(last-first) < len(p.syncs) {
		for i := first; i <= last; i++ {
			delete(p.syncs, i)
		}
		return
	}
	maps.DeleteFunc(p.syncs, func(i uint16, _ *sync) bool { return i >= first && i <= last })
}

// ignore stops tracking a mapped file, which can change without synchronization. The range must start on a page
// boundary.
func (m *memory) ignore(at, length uint32) {
	m.forget(at, length)
	for end := uint64(at) + uint64(length); uint64(at) < end; at += pageSize {
		m.page(at).ignored = true
	}
}

// sync returns the synchronization state of an address. If there is none, it creates one if made is set, and
// otherwise returns nil.
func (m *memory) sync(at uint32, made bool) *sync {
	p := m.page(at)
	s := p.syncs[uint16(at%pageSize)]
	if s == nil && made {
		if p.syncs == nil {
			p.syncs = map[uint16]*sync{}
		}
		s = &sync{}
		p.syncs[uint16(at%pageSize)] = s
	}
	return s
}
