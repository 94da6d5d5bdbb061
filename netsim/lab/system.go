package lab

import "github.com/sequitur-kv/sequitur/netsim"

// System is a system under test, as used by the tools of this package. New builds one from a Plan.
type System interface {
	// Name identifies the system in a capsule.
	Name() string
	// Cast returns the names of the system's nodes and clients, and its required probes.
	Cast() Cast
	// Draw generates the case for a seed.
	Draw(seed uint64) Case
	// Runner returns a new runner. Several runners may be used concurrently.
	Runner() Runner
	// ParseRequest parses the output of Request.Text, split into words. The operation is filled in except for its
	// Request.
	ParseRequest(o *Operation, words, flags []string) (Request, error)
}

// Judged is implemented by systems that offer optional checks beyond their own guarantees.
type Judged interface {
	// With returns the system with the named check enabled. The error lists the available checks.
	With(judge string) (System, error)
	// Judge returns the name of the enabled check, or "".
	Judge() string
}

// Swarm is a family of systems, of which each seed selects one. A capsule names the selected system, so it replays
// the same run even if the swarm changes.
type Swarm interface {
	// Of returns the system that a seed selects.
	Of(seed uint64) System
	// Toward returns a swarm that favors the systems which the counters in t show to be least covered.
	Toward(t Tally) System
}

// Drawn returns the system that runs a seed: the selected one for a Swarm, and otherwise system itself.
func Drawn(system System, seed uint64) System {
	if swarm, ok := system.(Swarm); ok {
		return swarm.Of(seed)
	}
	return system
}

// Cast lists the participants in the runs of a system.
type Cast struct {
	Names   []string // all node names, as in a schedule; the system's nodes come first
	Nodes   int      // number of the system's nodes, the targets of faults and requests
	Clients []string // client names, as in the names of operations
	Again   string   // how to replay a capsule, for its header comment
	// Sometimes lists the coverage probes that a sweep must hit.
	Sometimes []string
}

// Runner runs cases one at a time and may reuse memory between them. It is not safe for concurrent use.
type Runner interface {
	// Run runs the case generated from a seed.
	Run(seed uint64) Result
	// Replay runs a case.
	Replay(c *Case, o Options) Result
}

// Options selects additional output from a run. The zero value selects none.
type Options struct {
	Trace func(line string) // gets one line per event
	Tell  bool              // fill in the failure trace, Result.Story
	Look  *Breakpoint       // if not nil, stop there and fill in Result.Inside
	// Observe is called with the node names and returns the function that receives the run's observations, for
	// example for a picture.
	Observe func(names []string) func(netsim.Observation)
}

// faultTargets returns the nodes that faults may hit.
func (c *Cast) faultTargets() netsim.NodeSet { return netsim.FirstNodes(c.Nodes) }
