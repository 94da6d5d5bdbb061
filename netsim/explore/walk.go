package explore

import (
	"cmp"
	"errors"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// ErrPath is the value with which Walk panics if a path chooses an event that is not available at that step, because
// the path was recorded for another simulation or with other Bounds.
var ErrPath = errors.New("explore: the path selects an event that is not available at that step of the run")

// alternative is an event or fault that could have been chosen at one step of a path, with the hash of the state that
// it would lead to.
type alternative struct {
	depth      int
	choice     uint16
	departures int
	state      uint64
}

// PathTrace is the result of Walk: the states that a path passed through, and the alternative events that could have
// run in them.
type PathTrace struct {
	path       Path
	departures int      // choices in the path that deviate from the default order
	states     []uint64 // state hashes at the end of the path, and after each later choice
	branches   []alternative
	// Joined is true if this order of events reached a state that another explored order also reaches. The simulation
	// was stopped there, since it would show nothing new.
	Joined bool
	// Struck is the index in Bounds.Faults of the fault that the path injected, or -1 if it injected none.
	Struck int
}

// pathRunner holds the state of one call of Walk, which runs the events of a simulation in the order given by a path.
type pathRunner[M any] struct {
	world       *netsim.World[M]
	bounds      *Bounds
	trail       *PathTrace
	choices     []netsim.Choice
	history     []uint64 // hash of each node's events so far
	departures  int
	skipped     []uint64 // sequences of the skipped choices, ascending
	skippedHash uint64   // hash of the skipped choices not yet taken
}

// Walk runs the events of w in the order given by path, and records the alternative events that could have run instead.
// The world must start in the same state each time, and its nodes must be deterministic.
func Walk[M any](w *netsim.World[M], e *Explorer, path Path) *PathTrace {
	k := pathRunner[M]{world: w, bounds: &e.bounds, history: make([]uint64, w.Len()), trail: &PathTrace{path: path, Struck: -1}}
	if len(path) == 0 {
		k.trail.states = append(k.trail.states, k.stateHash())
	}
	for depth := range k.bounds.Depth {
		k.loadPendingEvents()
		if len(k.choices) == 0 { // the run is over, or is idle until the chaos phase ends
			break
		}
		choice := 0
		if depth < len(path) {
			choice = int(path[depth])
		} else {
			k.recordAlternatives(depth)
		}
		k.takeChoice(choice)
		if depth+1 == len(path) {
			k.trail.departures = k.departures
		}
		if depth+1 < len(path) {
			continue
		}
		state := k.stateHash()
		k.trail.states = append(k.trail.states, state)
		if depth >= len(path) && e.isStateKnown(state, k.departures) {
			k.trail.Joined = true
			w.Stop()
			break
		}
	}
	return k.trail
}

// loadPendingEvents fetches the events that can run next and sorts them in the order that Path documents.
func (k *pathRunner[M]) loadPendingEvents() {
	k.choices = k.world.Choices(k.choices[:0])
	slices.SortStableFunc(k.choices, func(a, b netsim.Choice) int { return cmp.Compare(k.choiceSortRank(&a), k.choiceSortRank(&b)) })
}

// choiceSortRank returns 0 for a choice that can run now, 1 for one that was skipped earlier, and 2 for one that is due
// in the future.
func (k *pathRunner[M]) choiceSortRank(c *netsim.Choice) int {
	switch {
	case (c.Kind == netsim.Wakes || c.Kind == netsim.Recovers) && c.Due > k.world.Now():
		return 2
	case k.wasSkipped(c):
		return 1
	}
	return 0
}

func (k *pathRunner[M]) wasSkipped(c *netsim.Choice) bool {
	_, late := slices.BinarySearch(k.skipped, c.Sequence)
	return late
}

// skipChoicesBefore marks the events that precede the chosen one in k.choices as skipped, which postpones them.
func (k *pathRunner[M]) skipChoicesBefore(choice int) {
	for i := range k.choices[:choice] {
		c := &k.choices[i]
		if at, late := slices.BinarySearch(k.skipped, c.Sequence); !late {
			k.skipped = slices.Insert(k.skipped, at, c.Sequence)
			k.skippedHash += hashChoice(c)
		}
	}
	if c := &k.choices[choice]; k.wasSkipped(c) {
		k.skippedHash -= hashChoice(c)
	}
}

// hashChoice returns a hash that distinguishes c from the other pending choices.
func hashChoice(c *netsim.Choice) uint64 {
	return splitMix64(splitMix64(splitMix64(uint64(c.Nodes)^uint64(c.Kind)<<62)^uint64(c.From)) ^ c.Index)
}

// recordAlternatives records each event or fault that could be chosen at this step instead of the default event, so
// that it is explored later.
func (k *pathRunner[M]) recordAlternatives(depth int) {
	past, late, lateness := slices.Clone(k.history), slices.Clone(k.skipped), k.skippedHash
	note := func(choice, departures int, nodes netsim.NodeSet, what []uint64) {
		k.addToNodeHistories(nodes, what)
		k.trail.branches = append(k.trail.branches, alternative{depth, uint16(choice), departures, k.stateHashAt(what[0])})
		copy(k.history, past)
		k.skipped, k.skippedHash = append(k.skipped[:0], late...), lateness
	}
	if k.departures < k.bounds.Departures {
		for i := 1; i < len(k.choices); i++ {
			c := &k.choices[i]
			k.skipChoicesBefore(i)
			note(i, k.departures+1, c.Nodes, k.eventKey(c))
		}
	}
	if k.trail.Struck < 0 {
		for i := range k.bounds.Faults {
			note(len(k.choices)+i, k.departures, k.faultNodes(i), k.faultKey(i))
		}
	}
}

// takeChoice runs the event with the given index, or injects a fault if the index is beyond the list of events.
func (k *pathRunner[M]) takeChoice(choice int) {
	if choice < len(k.choices) {
		c := k.choices[choice]
		if choice > 0 {
			k.departures++
		}
		k.skipChoicesBefore(choice)
		k.addToNodeHistories(c.Nodes, k.eventKey(&c))
		k.world.RunChoice(c)
		return
	}
	fault := choice - len(k.choices)
	if fault >= len(k.bounds.Faults) || k.trail.Struck >= 0 {
		panic(ErrPath)
	}
	k.trail.Struck = fault
	k.addToNodeHistories(k.faultNodes(fault), k.faultKey(fault))
	if err := k.world.InjectFault(k.bounds.Faults[fault]); err != nil {
		panic(err)
	}
}

// eventKey returns numbers that distinguish the event c from all other events of the same nodes. The first number is
// the time at which c runs.
func (k *pathRunner[M]) eventKey(c *netsim.Choice) []uint64 {
	at := k.world.Now()
	if c.Kind == netsim.Wakes {
		at = max(at, c.Due)
	}
	return []uint64{uint64(at), uint64(c.Kind), uint64(c.From), c.Index}
}

func (k *pathRunner[M]) faultKey(fault int) []uint64 {
	return []uint64{uint64(k.world.Now()), 0, 0, uint64(fault)}
}

// faultNodes returns the nodes that a fault affects.
func (k *pathRunner[M]) faultNodes(fault int) netsim.NodeSet {
	if f := &k.bounds.Faults[fault]; len(f.Groups) == 0 && f.Nodes != 0 {
		return f.Nodes | f.Peers
	}
	return netsim.FirstNodes(k.world.Len())
}

// addToNodeHistories mixes the key of an event into the hash of the event history of each of the given nodes.
func (k *pathRunner[M]) addToNodeHistories(nodes netsim.NodeSet, what []uint64) {
	for i := range k.history {
		if !nodes.Has(netsim.NodeID(i)) {
			continue
		}
		for _, x := range what {
			k.history[i] = splitMix64(k.history[i] ^ x)
		}
	}
}

// stateHash returns a hash of the simulation's state. Nodes are deterministic, so each node's sequence of events
// determines all nodes, disks and messages in flight. Apart from the time, the interleaving between nodes does not
// matter. If the number of reorderings is limited, the set of skipped events matters too.
func (k *pathRunner[M]) stateHash() uint64 { return k.stateHashAt(uint64(k.world.Now())) }

func (k *pathRunner[M]) stateHashAt(now uint64) uint64 {
	state := splitMix64(now)
	if k.bounds.Departures < k.bounds.Depth {
		state = splitMix64(state ^ k.skippedHash)
	}
	for _, past := range k.history {
		state = splitMix64(state ^ past)
	}
	return state
}

// splitMix64 scrambles the bits of x with one step of the SplitMix64 generator. It is a bijection.
func splitMix64(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
