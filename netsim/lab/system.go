package lab

import "github.com/sequitur-kv/sequitur/netsim"

// System is what the tools run. New makes one of a Plan.
type System interface {
	// Name stands for the system in a capsule.
	Name() string
	// Cast says who takes part.
	Cast() Cast
	// Draw returns the case of a seed.
	Draw(seed uint64) Case
	// Runner makes a runner. Several run at the same time.
	Runner() Runner
	// ParseRequest reads the words of Request.Text, flags last. The operation says who
	// asks; its request is not there yet.
	ParseRequest(o *Operation, words, flags []string) (Request, error)
}

// Judged is a system that can be judged by more than what it promises.
type Judged interface {
	// With returns the system with one more judge; the error says which there are.
	With(judge string) (System, error)
	// Judge names that judge, "" for none.
	Judge() string
}

// Swarm is a system that stands for many: each seed draws one of them. A capsule names that one,
// so it stays the same run when the swarm changes.
type Swarm interface {
	// Of returns the system that a seed draws.
	Of(seed uint64) System
	// Toward returns a swarm that brings about more of what is rarest in a tally.
	Toward(t Tally) System
}

// Drawn is the system that runs a seed: the one that a Swarm draws, else the system itself.
func Drawn(system System, seed uint64) System {
	if swarm, ok := system.(Swarm); ok {
		return swarm.Of(seed)
	}
	return system
}

// Cast is who takes part in the runs of a system.
type Cast struct {
	Names   []string // of the nodes of the world, as in a schedule; the nodes of the system come first
	Nodes   int      // how many those are: faults hit them, and clients ask them
	Clients []string // who asks, as in the names of operations
	Again   string   // how a capsule is run again, for whoever reads it
	// Sometimes lists the situations that a sweep must reach, or it has tested less than it promises.
	Sometimes []string
}

// Runner runs cases one after the other, in memory that it keeps. It belongs to
// one goroutine.
type Runner interface {
	// Run runs what a seed draws.
	Run(seed uint64) Result
	// Replay runs a case.
	Replay(c *Case, o Options) Result
}

// Options say what else a run is to show. The zero value is nothing.
type Options struct {
	Trace func(line string) // gets one line per event
	Tell  bool              // Result.Story says what happened
	Look  *Look             // stop there, and say in Result.Inside what is inside; nil: go on to the end
	// Observe is told the names of the nodes and returns who gets all that happens, as
	// data, for a picture.
	Observe func(names []string) func(netsim.Observation)
}

// nodes are those that faults may hit.
func (c *Cast) nodes() netsim.NodeSet { return netsim.FirstNodes(c.Nodes) }
