package mixed

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// finalNumber is the number of a client's first final read, well above those of its planned operations.
const finalNumber = 1000

// run is the state of one run.
type run struct {
	Scenario
	cast    lab.Cast
	planned int             // number of operations of the case
	plan    []lab.Operation // those, followed by the final reads
	log     workload.Log
	world   *netsim.World[shell.Packet]
	faults  []netsim.FaultReport // set when the run is over

	suspectAfter netsim.Time // of all nodes

	layouts     []timedConfiguration // in time order
	voters      [][]timedVoters      // by node, in time order
	disks       []diskSummary        // by node
	disksAtCall [][]causal.Coverage  // by call and node: the writes on disk when an atomic call or a token was sent
	losses      []diskLoss
	nodeChecks
	discarder string // a node that has concluded that its disk lost synced data, which no generated fault causes
}

// timedConfiguration is a configuration of the cluster, with the time at which a node first adopted it.
type timedConfiguration struct {
	*view.Configuration
	since     netsim.Time
	adoptedAt map[int]netsim.Time // by node, if it adopted the configuration while that was the newest
}

// timedVoters is a set of voters of the configuration log, with the time at which a node learned of it.
type timedVoters struct {
	ids     []consensus.ID
	since   netsim.Time
	applied uint64 // the index that the node had applied then
}

// adopters returns the hosts of the nodes that had adopted a configuration by a time.
func (s Scenario) adopters(c timedConfiguration, by netsim.Time) (nodes netsim.NodeSet) {
	for node, at := range c.adoptedAt {
		if at <= by {
			nodes |= netsim.Nodes(s.hostOf(node))
		}
	}
	return nodes
}

// Replay implements lab.Runner.
func (s Scenario) Replay(c *lab.Case, o lab.Options) lab.Result {
	if err := validate(c); err != nil {
		failure := &lab.Failure{Kind: lab.KindUndecided, Name: "invalid capsule", Explanation: "the run cannot be checked: " + err.Error()}
		return lab.Result{Seed: c.Seed, Scenario: s.ID, Operations: len(c.Operations), Failure: failure}
	}
	r := s.newRun(c)
	result := r.simulate(c, o)
	for i := 0; s.Observe != nil && i < len(r.log.Attempts); i++ {
		s.Observe(r.log.Attempts[i].Request)
	}
	if s.ObserveHistory != nil {
		s.ObserveHistory(&r.log.History)
	}
	result.Seed, result.Scenario, result.Operations = c.Seed, s.ID, len(c.Operations)
	return result
}

func (s Scenario) newRun(c *lab.Case) *run {
	return &run{
		Scenario: s, cast: s.Cast(), planned: len(c.Operations), plan: s.withFinalReads(c),
		disks: make([]diskSummary, s.Nodes), voters: make([][]timedVoters, s.Nodes),
	}
}

func (r *run) simulate(c *lab.Case, o lab.Options) lab.Result {
	return lab.RunSimulation(lab.Setup[shell.Packet]{
		Config: func() netsim.Config[shell.Packet] { return r.config(c) },
		Begin:  func(w *netsim.World[shell.Packet]) { r.world = w },
		Judge:  func(_ *netsim.World[shell.Packet], violation error) *lab.Failure { return r.check(violation) },
		Tell: func(_ *netsim.World[shell.Packet], result *lab.Result) {
			if result.Details = r.stats(result); o.Tell {
				result.Story = r.failureTrace(result.Failure)
			}
		},
	}, o)
}

// validate returns an error if the result of a case would be misleading.
func validate(c *lab.Case) error {
	if c.Settled-c.ChaosEnd < recoveryTime || c.End-c.Settled < workload.LongTimeout {
		return fmt.Errorf("settles must be at least %v after heals, and ends at least %v after settles", recoveryTime, workload.LongTimeout)
	}
	written := make(map[[2]string]bool)
	for _, o := range c.Operations {
		if latest := c.Settled - workload.LongTimeout; o.At+o.Timeout > latest {
			return fmt.Errorf("%s-%d may run until %v, but operations must end by %v, before the cluster settles", workload.ClientName(o.Client), o.Number, o.At+o.Timeout, latest)
		}
		for _, change := range o.Request.(workload.Request).Changes {
			if id := [2]string{change.Key, change.Value}; written[id] {
				return fmt.Errorf("two writes of %s have the value %s, so their effects cannot be told apart", change.Key, change.Value)
			} else if change.Value != "" {
				written[id] = true
			}
		}
	}
	return nil
}

// withFinalReads returns the operations of a case, followed by reads of the settled cluster: one in each client's
// session, one in a fresh session at each node, one of each key by a command, a strong one if the clients have
// settings, and a snapshot. Last, a client waits for the lease, which has expired by then, so earlier waiters must not
// block it.
func (s Scenario) withFinalReads(c *lab.Case) []lab.Operation {
	plan := slices.Clone(c.Operations)
	for i := range workload.Clients + s.Nodes {
		plan = append(plan, lab.Operation{
			Client: i % workload.Clients, Number: finalNumber + i/workload.Clients, At: c.Settled, Node: i % s.Nodes, Timeout: workload.LongTimeout,
			Request: workload.Request{Kind: workload.List, Fresh: i >= workload.Clients},
		})
	}
	for i, key := range workload.Keys() {
		plan = append(plan, lab.Operation{
			Client: workload.Clients, Number: finalNumber + i, At: c.Settled, Node: i % s.Nodes, Timeout: workload.LongTimeout,
			Request: workload.Request{Kind: workload.Write, Changes: []oracle.Change{{Key: key, Action: oracle.Verify, If: oracle.IfAbsent}}},
		})
	}
	if s.Consistency != "" {
		plan = append(plan, lab.Operation{
			Client: 1, Number: 2 * finalNumber, At: c.Settled, Timeout: workload.LongTimeout, Request: workload.Request{Kind: workload.Read, Keys: workload.Keys(), Quorum: true},
		})
	}
	plan = append(plan, lab.Operation{
		Client: workload.Clients, Number: 2 * finalNumber, At: c.Settled, Timeout: workload.LongTimeout, Request: workload.Request{Kind: workload.Snapshot},
	})
	return append(plan, lab.Operation{Number: 2 * finalNumber, At: c.Settled, Timeout: workload.LongTimeout, Request: workload.Request{Kind: workload.Wait}})
}

func (r *run) config(c *lab.Case) netsim.Config[shell.Packet] {
	const milli = netsim.Millisecond
	seed := netsim.Seed(c.Seed)
	config, draw := r.settings(seed), seed.Stream("hardware")
	network := netsim.Network{Latency: netsim.Range{Min: milli / 5, Max: milli << draw.Below(5)}, Jitter: 2 * milli, Reorder: true}
	if config.Limits.Changes != 0 {
		config.Limits.Changes = max(config.Limits.Changes, r.minChanges(network))
	}
	hasZones := r.Nodes > 6 && c.Seed%2 == 0
	r.suspectAfter = netsim.Time(config.SuspectAfter)
	config.View, config.ShardCount = r.cast.Names[:r.Nodes], r.Shards
	r.log = workload.Log{Nodes: r.Nodes, Window: netsim.Time(config.RepeatWindow), BriefWindow: netsim.Time(config.Limits.BriefWindow), Phases: c.Phases, Securing: r.Securing, Cluster: r}
	return netsim.Config[shell.Packet]{
		Seed: seed, Branches: c.Branches, Names: r.cast.Names, Schedule: c.Faults, StartWithin: allStarted, ChaosEnd: c.ChaosEnd, End: c.End,
		Network: network,
		Links:   r.links(regionLatency), Hosts: r.hosts(),
		Disk:   netsim.DiskModel{Sync: netsim.Range{Min: milli / 5, Max: 2 * milli << draw.Below(5)}, Write: netsim.Range{Max: milli}},
		Encode: shell.AppendPacket, Frozen: true, Describe: shell.Describe, Invariant: r.afterEvent,
		Boot: func(b netsim.Boot[shell.Packet]) netsim.Node[shell.Packet] {
			if int(b.ID) >= r.Nodes {
				return workload.NewClient(&r.log, r.plan, int(b.ID)-r.Nodes)
			}
			if r.Regions > 0 {
				config.Location.Region = fmt.Sprint(r.regionOf(int(b.ID)))
			}
			if hasZones {
				config.Location.Zone = fmt.Sprint(r.zoneOf(int(b.ID)))
			}
			return r.bootNode(b, config, c.Faults)
		},
	}
}

// afterStep records the facts that the exemptions and the liveness check are derived from.
func (r *run) afterStep(node int, n *shell.Node) {
	if c := n.Machine.Configuration(); c != nil {
		if len(r.layouts) == 0 || c.Index > r.layouts[len(r.layouts)-1].Index {
			r.layouts = append(r.layouts, timedConfiguration{Configuration: c, since: r.world.Now(), adoptedAt: make(map[int]netsim.Time)})
		}
		if newest := &r.layouts[len(r.layouts)-1]; c.Index == newest.Index && newest.adoptedAt[node] == 0 {
			newest.adoptedAt[node] = r.world.Now()
		}
	}
	if log, known := n.Machine.LogStatus(), r.voters[node]; len(log.Voters) > 0 && (len(known) == 0 || !slices.Equal(known[len(known)-1].ids, log.Voters)) {
		r.voters[node] = append(known, timedVoters{ids: slices.Clone(log.Voters), since: r.world.Now(), applied: log.Applied})
	}
	if slices.Contains(n.Probes(), core.ProbeRollback) {
		r.discarder = r.cast.Names[node]
	}
	r.disks[node].update(n)
}

func (r *run) afterEvent(w *netsim.World[shell.Packet]) error {
	if limit := maxEvents * uint64(max(1, r.Nodes*max(6, r.Nodes/r.Shards)/54)); w.Events() > limit {
		return fmt.Errorf("more than %d events: the nodes are in a message storm", limit)
	}
	if r.discarder != "" {
		return fmt.Errorf("%s discarded its data, because it concluded that its disk had lost synced writes", r.discarder)
	}
	r.logs.Sync(w)
	r.noteLosses()
	r.noteDisksAtCalls()
	return nil
}

// layoutAt returns the newest configuration at a time. Its Configuration is nil before the cluster has bootstrapped.
func (r *run) layoutAt(t netsim.Time) (newest timedConfiguration) {
	for _, l := range r.layouts {
		if l.since <= t {
			newest = l
		}
	}
	return newest
}

// check returns the failure of a finished run, or nil.
func (r *run) check(violation error) *lab.Failure {
	r.faults = r.world.Faults()
	if stopped := (*netsim.Violation)(nil); errors.As(violation, &stopped) {
		f := &lab.Failure{Kind: lab.KindInvariant, Name: "world", Explanation: stopped.Err.Error()}
		if stopped.Panic {
			f = lab.NewPanicFailure(stopped.Err, stopped.Stack)
		}
		f.At, f.Event = stopped.At, stopped.Event
		if stopped.Node != netsim.NoNode {
			f.Where = r.world.Name(stopped.Node)
		}
		return f
	}
	for i := range r.log.Calls {
		call := &r.log.Calls[i]
		call.QuorumUp, call.LostAt = r.hadQuorum(i), r.lostAt(i).Duration()
	}
	r.log.ClockErrors = faults.ClockErrors(r.faults)
	v := r.checkFallbacks()
	if v == nil {
		v = oracle.Check(&r.log.History)
	}
	if v == nil {
		v = r.checkLiveness()
	}
	if v == nil || v.Undecided {
		if f := r.internalFailure(); f != nil || v == nil {
			return f
		}
	}
	f := &lab.Failure{Kind: lab.KindHistory, Name: v.Rule, Explanation: v.Explanation}
	if v.Undecided {
		f.Kind = lab.KindUndecided
	}
	if v.Call >= 0 {
		operation := r.log.Attempts[v.Call].Operation
		f.Related = r.relatedOperations(v.Call, v.Explanation)
		if f.At, f.Where = netsim.Time(r.log.Calls[v.Call].Returned), r.cast.Names[r.Nodes+r.plan[operation].Client]; operation < r.planned {
			f.Operation = operation + 1
		}
	}
	return f
}

// stats counts the calls of a run by their outcome. Each retry counts as an operation.
func (r *run) stats(result *lab.Result) (s shell.Stats) {
	s.CountFaults(r.faults)
	for _, calls := range r.callsByOperation()[:r.planned] {
		if calls == nil {
			continue
		}
		if s.Mixed++; r.mustSucceed(calls) {
			s.MustSucceed++
		}
	}
	result.Tally.Count("mixed operations", s.Mixed)
	result.Tally.Count("mixed operations that had to succeed", s.MustSucceed)
	for i := range r.log.Calls {
		c := &r.log.Calls[i]
		if c.Final {
			continue
		}
		if out, only := faults.Outages(r.faults, r.Nodes, netsim.Time(c.Invoked), netsim.Time(c.Returned)); out != 0 || !only {
			s.Overlapping++
		}
		switch s.Operations++; {
		case r.log.Attempts[i].Response == nil:
			s.Unanswered++
		case c.Status == oracle.Unknown:
			s.Unknown++
		case !c.Status.Definite():
			s.Refused++
		default:
			s.AtOnce++
			result.Answered++
		}
		if c.Changes != nil && (c.Status == oracle.OK || c.Status == oracle.Unconfirmed) {
			if s.Writes++; c.LostAt != 0 {
				s.Lost++
				result.Excused = append(result.Excused, fmt.Sprintf("%s: the write of %s, from %v on", oracle.DestroyedDisks.Name, c.Name, c.LostAt))
			}
		}
	}
	return s
}
