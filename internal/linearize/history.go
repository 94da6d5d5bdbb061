package linearize

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"
)

// history holds the operations, and determines which orders of them respect real time.
type history struct {
	completed []*operation // by time of return
	open      []*operation // by time of call
	// overlapping[i] lists completed[i] and the later completed operations that were called before it returned.
	overlapping [][]*operation
	positions   map[string]*position
}

type operation struct {
	porcupine.Operation
	index    int        // in history.completed or history.open
	earliest int        // the first completed operation that did not return before its call
	previous *operation // the client's operation that returned at the instant of its call, if any
	depth    int        // position.depth at which the search last adopted it, or math.MaxInt
	hinted   bool       // it is open, and a response seems to depend on it
}

// position is a set of completed operations. Equal sets have the same address.
type position struct {
	next  int   // the first operation that is missing
	ahead []int // the later operations that are included, sorted
	depth int   // the size of the set
}

func newHistory(operations []porcupine.Operation, end int64) *history {
	h := &history{positions: map[string]*position{}}
	type instant struct {
		client int
		time   int64
	}
	returns := map[instant]*operation{}
	for _, given := range operations {
		o := &operation{Operation: given, depth: math.MaxInt}
		if o.Return > end {
			h.open = append(h.open, o)
			continue
		}
		if h.completed = append(h.completed, o); o.Call < o.Return {
			returns[instant{o.ClientId, o.Return}] = o
		}
	}
	slices.SortStableFunc(h.completed, func(a, b *operation) int { return cmp.Compare(a.Return, b.Return) })
	slices.SortStableFunc(h.open, func(a, b *operation) int { return cmp.Compare(a.Call, b.Call) })
	for _, list := range [][]*operation{h.completed, h.open} {
		for i, o := range list {
			o.index, o.previous = i, returns[instant{o.ClientId, o.Call}]
			o.earliest = sort.Search(len(h.completed), func(j int) bool { return h.completed[j].Return >= o.Call })
		}
	}
	h.overlapping = make([][]*operation, len(h.completed))
	for _, o := range h.completed {
		for i := o.earliest; i <= o.index; i++ {
			h.overlapping[i] = append(h.overlapping[i], o)
		}
	}
	return h
}

func (p *position) has(o *operation) bool {
	return o.index < p.next || slices.Contains(p.ahead, o.index)
}

// admits reports whether p includes all operations that must precede o.
func (p *position) admits(o *operation) bool {
	return o.earliest <= p.next && (o.previous == nil || p.has(o.previous))
}

// calledBy returns the number of open operations that were called before the first missing operation of p returned.
func (h *history) calledBy(p *position) int {
	return sort.Search(len(h.open), func(i int) bool { return h.open[i].earliest > p.next })
}

// successors returns the completed operations that can follow p, in the order in which the search last adopted them.
func (h *history) successors(p *position) (all []*operation) {
	for _, o := range h.overlapping[p.next] {
		if !p.has(o) && p.admits(o) {
			all = append(all, o)
		}
	}
	slices.SortStableFunc(all, func(a, b *operation) int { return cmp.Compare(a.depth, b.depth) })
	return all
}

// advance returns p with the completed operation o.
func (h *history) advance(p *position, o *operation) *position {
	next, ahead := p.next, append(slices.Clone(p.ahead), o.index)
	slices.Sort(ahead)
	for len(ahead) > 0 && ahead[0] == next {
		next, ahead = next+1, ahead[1:]
	}
	key := binary.AppendUvarint(make([]byte, 0, 32), uint64(next))
	for _, i := range ahead {
		key = binary.AppendUvarint(key, uint64(i))
	}
	known := h.positions[string(key)]
	if known == nil {
		known = &position{next: next, ahead: ahead, depth: p.depth + 1}
		h.positions[string(key)] = known
	}
	return known
}
