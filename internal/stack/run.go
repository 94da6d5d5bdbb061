//go:build !js && !wasip1

package stack

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

type (
	message = program.Message
	outbox  = netsim.Outbox[message]
)

// maxEvents is about ten times as many as a run needs.
const maxEvents = 400_000

// run is the state of one run.
type run struct {
	Scenario
	*lab.Case
	cast                  lab.Cast
	node, previous, agent *program.Program // see Programs
	world                 *netsim.World[message]

	limitsMemory bool // the nodes have a memory limit

	machines []machine // by server
	names    *nameCaches
	operator *operator
	callers  []*caller
	calls    []*call // in the order of their invocation
	sessions int     // how many have begun

	faults   []netsim.FaultReport // set when the run is over
	steps    []lab.TraceEntry     // of the operator
	warnings []lab.TraceEntry     // from the servers' logs
	tally    lab.Tally            // of the events that only the servers see
}

// Replay implements lab.Runner.
func (s Scenario) Replay(c *lab.Case, o lab.Options) (result lab.Result) {
	r := &run{Scenario: s, Case: c, cast: s.Cast()}
	if err := r.loadPrograms(); err != nil {
		result.Failure = &lab.Failure{Kind: lab.KindUndecided, Name: "build", Explanation: err.Error()}
	} else {
		result = lab.RunSimulation(lab.Setup[message]{
			Config: r.config,
			Begin:  func(w *netsim.World[message]) { r.world = w },
			Judge:  func(_ *netsim.World[message], violation error) *lab.Failure { return r.check(violation) },
			Tell: func(_ *netsim.World[message], result *lab.Result) {
				if r.count(result); o.Tell {
					result.Story = r.failureTrace(result.Failure)
				}
			},
		}, o)
	}
	result.Seed, result.Scenario, result.Operations = c.Seed, s.name, len(c.Operations)
	return result
}

func (r *run) loadPrograms() (err error) {
	if r.node, err = r.programs.Node(); err != nil {
		return err
	}
	if r.procedure == upgrade {
		if r.previous, err = r.programs.Released(); err != nil {
			return err
		}
	}
	r.agent, err = r.programs.App()
	return err
}

func (r *run) config() netsim.Config[message] {
	seed := netsim.Seed(r.Seed)
	draw := seed.Stream("hardware")
	r.machines = make([]machine, r.servers())
	for i := range r.machines {
		r.machines[i].wanted = settings{off: i >= r.nodes, previous: r.procedure == upgrade}
	}
	r.names = newNameCaches(seed)
	r.operator = newOperator(r)
	r.limitsMemory = r.hasMemoryFaults()
	app := netsim.Nodes(r.app())
	callers := netsim.FirstNodes(len(r.cast.Names)-1) &^ netsim.FirstNodes(r.servers()+1)
	local := netsim.Range{Min: netsim.Microsecond, Max: netsim.Microsecond}
	return netsim.Config[message]{
		Seed: seed, Branches: r.Branches, Names: r.cast.Names, Schedule: r.Faults, ChaosEnd: r.ChaosEnd, End: r.End,
		Network: netsim.Network{Latency: netsim.Range{Min: milli / 5, Max: milli << draw.Below(4)}, Jitter: milli / 2},
		Links:   []netsim.Link{{From: app, To: callers, Latency: local}, {From: callers, To: app, Latency: local}},
		Disk:    netsim.DiskModel{Sync: netsim.Range{Min: milli / 5, Max: 2 * milli << draw.Below(4)}},
		Encode:  appendMessage, Frozen: true, Describe: message.String, Invariant: checkWorld,
		Boot: func(b netsim.Boot[message]) netsim.Node[message] {
			switch client := int(b.ID-r.app()) - 1; {
			case b.ID < r.app():
				return r.bootServer(b)
			case b.ID == r.app():
				agent := r.agent.With()
				agent.Files = securityFiles()
				return agent.Boot(b)
			case client == operatorClient:
				return r.operator
			default:
				r.callers = append(r.callers, newCaller(r, client))
				return r.callers[len(r.callers)-1]
			}
		},
	}
}

// appendMessage encodes the content of a message for the digest.
func appendMessage(buf []byte, m message) []byte {
	return strconv.AppendUint(append(append(buf, m.Body...), m.Segment.Data...), m.Segment.Seq, 10)
}

func checkWorld(w *netsim.World[message]) error {
	if w.Events() > maxEvents {
		return fmt.Errorf("more than %d events: the nodes are in a message storm, or one keeps waking up", maxEvents)
	}
	return nil
}

// operationsOf returns the indexes of a client's operations.
func (r *run) operationsOf(client int) (indexes []int) {
	for i := range r.Operations {
		if r.Operations[i].Client == client {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// isSettled reports whether the final reads may begin, because nothing has happened for settleTime.
func (r *run) isSettled(now netsim.Time) bool {
	isRecent := func(c *call) bool {
		return !c.final && c.Method != remote.Follow && (c.reply == nil || c.Changes != nil && now < c.returned+settleTime)
	}
	return now >= r.Settled && r.operator.isDone() && now >= r.operator.endedAt+settleTime &&
		!slices.ContainsFunc(r.callers, (*caller).hasPlannedCalls) && !slices.ContainsFunc(r.calls, isRecent)
}

// isOver reports whether all final reads have ended.
func (r *run) isOver() bool {
	return !slices.ContainsFunc(r.callers, func(c *caller) bool { return !c.isDone() })
}

// check returns the failure of a finished run, or nil.
func (r *run) check(violation error) *lab.Failure {
	r.faults = r.world.Faults()
	r.faults = slices.Concat(r.faults, r.hiddenOneWayLinks())
	if stopped, ok := errors.AsType[*netsim.Violation](violation); ok {
		f := &lab.Failure{Kind: lab.KindInvariant, Name: "world", Explanation: stopped.Err.Error(), Plain: true}
		if exit, ok := errors.AsType[program.Failure](stopped.Err); ok {
			f.Name = exit.Rule()
			f.Slow = exit.Slow()
		} else if stopped.Panic {
			f = lab.NewPanicFailure(stopped.Err, stopped.Stack)
		}
		f.At = stopped.At
		f.Event = stopped.Event
		if stopped.Node != netsim.NoNode {
			f.Where = r.world.Name(stopped.Node)
		}
		return f
	}
	history, origins := r.history()
	var safety *lab.Failure
	if v := oracle.Check(history); v != nil {
		safety = &lab.Failure{Kind: lab.KindHistory, Name: v.Rule, Explanation: v.Explanation}
		if v.Call >= 0 {
			safety = r.failure(v.Rule, origins[v.Call], v.Explanation)
		}
		if !v.Undecided {
			return safety
		}
		safety.Kind = lab.KindUndecided
	}
	return cmp.Or(r.checkService(), safety)
}

// failure returns the violation of a rule by the result of a call.
func (r *run) failure(rule string, c *call, explanation string) *lab.Failure {
	return &lab.Failure{
		Kind: lab.KindHistory, Name: rule, Explanation: explanation + r.describeContext(c, explanation),
		At: c.returned, Where: r.cast.Names[int(r.app())+1+c.client], Operation: c.operation,
	}
}
