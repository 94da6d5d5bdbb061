// Package explore exhaustively searches the orders of events in a small simulated world: which message arrives next,
// which timer fires, which sync completes, and where a single fault begins.
//
// Random testing visits likely orders repeatedly, whereas an exploration visits each order once. Use it around a
// critical moment:
//
//  1. Advance a world to that moment with World.Step, the same way each time.
//  2. Walk it along a Path, which chooses the next events.
//  3. Finish the run with World.Run, and check the result.
//
// State machines cannot be copied, so every path runs in a new world from the start. An Explorer tracks the remaining
// paths. It also merges equivalent states: events on different nodes commute, so the search continues from their common
// result only once.
//
//	e := explore.New(bounds)
//	for paths := e.Next(64); len(paths) > 0; paths = e.Next(64) {
//		for _, path := range paths { // in any order, or concurrently
//			world := begin()
//			trails = append(trails, explore.Walk(world, e, path))
//			…
//		}
//		for _, trail := range trails { // in the order of paths
//			e.Add(trail)
//		}
//	}
package explore

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Bounds limits the search over event orders. Within these limits, every order is tried.
type Bounds struct {
	// Depth is the number of consecutive steps at which the search chooses the next event. After them, events run in
	// time order again.
	Depth int
	// Departures is the maximum number of reorderings in one explored order of events. A reordering is a step that runs
	// an event other than the earliest one. The events that it skips are postponed until nothing else can run without
	// advancing the time, so a single reordering is enough to give a message its longest possible delay. If Departures
	// >= Depth, every order is tried.
	Departures int
	// Faults lists the faults to inject. Each explored order contains at most one of them, at any step, and it does not
	// count toward the limit on reorderings (Departures). Their start times are ignored.
	Faults netsim.Schedule
}

// Path identifies one order of events. It holds the index of the option chosen at each step. The options are numbered
// in this order: events that can run now, by time; skipped events; future timers and ends of faults; Bounds.Faults.
// Beyond the end of the path the first option is taken, so the empty path is the default time order.
type Path []uint16

// String formats p like "0.0.3", or "-" if it is empty. ParsePath accepts the result.
func (p Path) String() string {
	if len(p) == 0 {
		return "-"
	}
	var b strings.Builder
	for i, choice := range p {
		if i > 0 {
			b.WriteByte('.')
		}
		b.WriteString(strconv.Itoa(int(choice)))
	}
	return b.String()
}

// ParsePath parses the output of Path.String.
func ParsePath(text string) (Path, error) {
	if text == "-" {
		return nil, nil
	}
	var p Path
	for word := range strings.SplitSeq(text, ".") {
		n, err := strconv.ParseUint(word, 10, 16)
		if err != nil {
			return nil, fmt.Errorf("explore: invalid path %q: expected numbers such as 0.0.3, or - for the default order", text)
		}
		p = append(p, uint16(n))
	}
	return p, nil
}

// Explorer tracks the event orders (paths) that remain to be run. It is not safe for concurrent use, except that calls
// of Walk may run concurrently between Next and the first Add.
type Explorer struct {
	bounds  Bounds
	known   map[uint64]stateRecord
	pending [][]pendingPath // indexed by the number of departures
	states  uint64
	joined  uint64
	walked  uint64
}

// stateRecord records whether the search has reached a state of the simulation, and the fewest reorderings that lead to
// it.
type stateRecord struct {
	fewestDepartures uint16 // minimum over the walked and pending paths to the state
	reached          bool
}

type pendingPath struct {
	path  Path
	state uint64
}

// New returns an explorer whose only pending path is the empty one, which runs all events in the default order.
func New(b Bounds) *Explorer {
	e := &Explorer{bounds: b, known: make(map[uint64]stateRecord)}
	e.bounds.Departures = min(b.Departures, b.Depth)
	e.pending = make([][]pendingPath, e.bounds.Departures+1)
	e.pending[0] = append(e.pending[0], pendingPath{})
	return e
}

// Next removes and returns up to count of the event orders (paths) that remain to be run, taking those with the fewest
// reorderings. It returns none when the exploration is complete. Run each path with Walk and pass the result to Add
// before calling Next again.
func (e *Explorer) Next(count int) (paths []Path) {
	for departures := range e.pending {
		left := e.pending[departures]
		for len(left) > 0 && len(paths) < count {
			p := left[0]
			left = left[1:]
			if len(p.path) > 0 && e.known[p.state].fewestDepartures < uint16(departures) {
				continue // another path reaches the state with fewer departures
			}
			paths = append(paths, p.path)
		}
		e.pending[departures] = left
		if len(paths) > 0 {
			break
		}
	}
	return paths
}

// isStateKnown reports whether a completed or pending path reaches the state with this hash, using at most the given
// number of reorderings.
func (e *Explorer) isStateKnown(state uint64, departures int) bool {
	v, known := e.known[state]
	return known && v.fewestDepartures <= uint16(departures)
}

// Add records the result of Walk and queues the alternative paths that it found. Call Add in the order in which Next
// returned the paths, so that the remaining paths do not depend on the timing of concurrent Walk calls.
func (e *Explorer) Add(t *PathTrace) {
	e.walked++
	if t.Joined {
		e.joined++
	}
	branches := t.branches
	for i, state := range t.states {
		if i > 0 && e.isStateKnown(state, t.departures) {
			return // another path, possibly of the same batch, continues from this state
		}
		e.markStateReached(state, t.departures)
		for depth := len(t.path) + i; len(branches) > 0 && branches[0].depth == depth; branches = branches[1:] {
			e.enqueueAlternative(t.path, &branches[0])
		}
	}
}

// markStateReached records that a path has reached the state with this hash, using the given number of reorderings.
func (e *Explorer) markStateReached(state uint64, departures int) {
	if !e.known[state].reached {
		e.states++
	}
	e.known[state] = stateRecord{uint16(departures), true}
}

// enqueueAlternative queues a new path that extends path with the alternative choice b, unless another path already
// leads to the resulting state.
func (e *Explorer) enqueueAlternative(path Path, b *alternative) {
	if e.isStateKnown(b.state, b.departures) {
		return
	}
	e.known[b.state] = stateRecord{uint16(b.departures), e.known[b.state].reached}
	longer := make(Path, b.depth+1)
	copy(longer, path)
	longer[b.depth] = b.choice
	e.pending[b.departures] = append(e.pending[b.departures], pendingPath{longer, b.state})
}

// Progress holds the counters of an exploration.
type Progress struct {
	Walked uint64 // paths walked
	Joined uint64 // paths that ended in a known state
	States uint64 // distinct states reached
	Left   uint64 // pending paths
}

// Progress returns the current counters.
func (e *Explorer) Progress() Progress {
	p := Progress{Walked: e.walked, Joined: e.joined, States: e.states}
	for _, left := range e.pending {
		p.Left += uint64(len(left))
	}
	return p
}
