package races

import "maps"

const (
	wordSize = 8
	pageSize = 4096
	// most pages have a history at a time: the one that got it first loses it first. They take 256 MiB.
	maxPages = 1 << 15
	// maxSpares is how many accesses are kept beside the first one of each word, and maxPerWord how many of one word.
	maxSpares, maxPerWord = 1 << 22, 8
)

// The kinds of accesses. One that does not write reads.
const writes, atomic = 1, 2

// access is one to a word of memory.
type access struct {
	epoch uint32 // the time of the goroutine; zero: there was none
	stack uint32
	next  uint32 // where in the spares another one of this word is; zero: nowhere
	slot  uint16
	bytes uint8 // a bit for each
	kind  uint8
}

// subsumes tells whether whoever races with another access, which came before this one, races with this one, too.
func (a *access) subsumes(other *access) bool {
	return other.bytes&^a.bytes == 0 && other.kind&writes <= a.kind&writes && other.kind&atomic >= a.kind&atomic
}

// conflicts tells whether the order of two accesses matters.
func (a *access) conflicts(other *access) bool {
	return a.bytes&other.bytes != 0 && (a.kind|other.kind)&writes != 0 && a.kind&other.kind&atomic == 0
}

// history is that of a page: the first access of each word that still matters.
type history [pageSize / wordSize]access

// page is a piece of memory.
type page struct {
	history *history // nil: it has none yet
	ignored bool     // and gets none
	syncs   map[uint16]*sync
}

const group = 1 << 10

// memory is that of a process. The zero value is all new.
type memory struct {
	pages  [1 << 32 / pageSize / group]*[group]page
	order  []uint32 // pages with a history, the first one first, from the oldest on
	oldest int
	spares []access
	free   uint32 // the first spare access that is free; it has the next one
	last   *page  // the one that was used last
	lastAt uint32
}

// page is where an address is.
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

// word is what is known of a word. It is nil if nothing is to be.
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

// allocHistory gives a page a history: a new one, or that of the page that got its own first.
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

// add notes an access to a word. It returns the one that races with it, if there is any: one of others that the
// goroutine does not know of.
func (m *memory) add(word, a *access, known clock) (race *access) {
	var free *access
	last, count := uint32(0), 0 // zero is the word itself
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
	if free == nil { // one is forgotten, another one each time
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

// spare is a free place for an access; zero: there are too many.
func (m *memory) spare() uint32 {
	if at := m.free; at != 0 {
		m.free = m.spares[at].next
		m.spares[at] = access{}
		return at
	}
	if len(m.spares) == 0 {
		m.spares = make([]access, 1, 1024) // none has the place zero
	}
	if len(m.spares) == maxSpares {
		return 0
	}
	m.spares = append(m.spares, access{})
	return uint32(len(m.spares) - 1)
}

// clear forgets words.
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

// forget is for memory that somebody else gets.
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

// forget drops what was released in a part of a page.
func (p *page) forget(first, last uint16) {
	if int(last-first) < len(p.syncs) {
		for i := first; i <= last; i++ {
			delete(p.syncs, i)
		}
		return
	}
	maps.DeleteFunc(p.syncs, func(i uint16, _ *sync) bool { return i >= first && i <= last })
}

// ignore is for memory that is a file, which others change as they like. It begins with a page.
func (m *memory) ignore(at, length uint32) {
	m.forget(at, length)
	for end := uint64(at) + uint64(length); uint64(at) < end; at += pageSize {
		m.page(at).ignored = true
	}
}

// sync is what was released at an address. If nothing was, it is nil, or made.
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
