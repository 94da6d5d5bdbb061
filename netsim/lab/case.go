package lab

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Case holds all inputs of a run of a system. Two runs of the same case are identical, event by event.
type Case struct {
	Seed uint64
	Phases
	Branches   []netsim.Branch // switches to other seeds, in time order
	Faults     netsim.Schedule
	Operations []Operation
}

// Phases holds the times at which the phases of a run end: fault injection, recovery, and the run itself.
type Phases struct {
	ChaosEnd netsim.Time // all faults end
	Settled  netsim.Time // all work must be finished
	End      netsim.Time
}

// Operation is one client request. Operations are plain data: they can be removed, moved or written by hand without
// changing the others.
type Operation struct {
	Client  int         // index of the client, from 0
	Number  int         // original index at that client; stable when others are removed
	At      netsim.Time // earliest start; it also waits for the client's previous operation
	Node    int         // index of the target node, from 0
	Timeout netsim.Time // how long the client waits
	Request Request
}

// Request is what a client sends in an Operation. It is immutable.
type Request interface {
	// Text formats the request for a line of a replay file. It returns the request itself, and flags for the end of the
	// line ("" for none).
	Text() (ask, flags string)
}

// Simplifier is implemented by requests that can be replaced by simpler ones when Shrink minimizes a failing run.
// Simpler must always return a list of the same length; a nil entry means that this simplification does not apply.
type Simplifier interface {
	Simpler() []Request
}

// clone returns a copy of the case whose faults and operations can be modified without affecting c.
func (c *Case) clone() Case {
	d := *c
	d.Branches, d.Faults, d.Operations = slices.Clone(c.Branches), slices.Clone(c.Faults), slices.Clone(c.Operations)
	for i := range d.Faults {
		d.Faults[i].Groups = slices.Clone(d.Faults[i].Groups)
	}
	return d
}
