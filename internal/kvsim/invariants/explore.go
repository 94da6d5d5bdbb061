package invariants

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/explore"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// reshardExploration is a reshard scenario in which every order of events is explored, starting at a coverage probe.
type reshardExploration struct {
	kind string
	Scenario
	from string
}

// The kinds of reshard. A merge turns two shards into one, so every slot has two old owners and two new ones. A split
// turns one shard into two, so two of a slot's four owners leave.
const (
	mergeReshard = "merge"
	splitReshard = "split"
)

// Reshards returns small four-node scenarios for exhaustive exploration. One session writes and reads a key whose
// slot moves, at each node in turn, while the layout changes. At any point one node may crash or lose its data, and
// stay down for five seconds.
func Reshards() []lab.Explorable {
	return []lab.Explorable{reshardExploration{kind: mergeReshard}, reshardExploration{kind: splitReshard}}
}

// Name implements lab.Explorable.
func (x reshardExploration) Name() string { return x.kind }

// Situations implements lab.Explorable. The probes are in the order in which a reshard reaches them.
func (x reshardExploration) Situations() []string {
	return []string{harness.ProbeReshardStarted, harness.ProbeReshardSwitched, harness.ProbeRetired}
}

// exploredSeed determines all choices that are not explored.
const exploredSeed = 1

// Explore implements lab.Explorable.
func (x reshardExploration) Explore(from string, depth, departures int) lab.Exploration {
	s := Standard()
	s.Name = x.kind
	s.Servers, s.Shards = 4, 2
	if x.kind == splitReshard {
		s.Shards = 1
	}
	s.Core.MaxWaiting, s.Core.MaxBuffered, s.Core.ChunkBytes = 0, 0, 0
	s.Core.AdministrationWait, s.Core.ReshardPatience = 5*time.Second, 6*time.Second
	s.Workload = Workload{Clients: 1, Keys: 2}
	s.Administration = harness.AdminWorkload{Clients: 1, MostShards: 2}
	s.Network = netsim.Network{Latency: netsim.Range{Min: netsim.Millisecond, Max: 2 * netsim.Millisecond}}
	s.Disk = netsim.DiskModel{Sync: netsim.Range{Min: netsim.Millisecond, Max: netsim.Millisecond}}
	s.SlowDisks, s.StartWithin = netsim.Ratio{}, 0
	s.Faults, s.Lags, s.Losses, s.RequiredProbes = netsim.Swarm{}, netsim.Swarm{}, harness.Losses{}, nil
	s.Phases = lab.Phases{ChaosEnd: 10 * netsim.Second, Settled: 24 * netsim.Second, End: 28 * netsim.Second}
	x.Scenario, x.from = s, from
	orders := lab.Exploration{
		Text: fmt.Sprintf("%s of %s, one session", x.kind, words.Counted(s.Servers, "node")), Strikes: "one crash or disk loss",
		From: from, Bounds: explore.Bounds{Depth: depth, Departures: departures},
	}
	for _, kind := range []netsim.FaultKind{netsim.Crash, netsim.Wipe} {
		for node := range s.Servers {
			orders.Bounds.Faults = append(orders.Bounds.Faults, netsim.Fault{
				Kind: kind, Nodes: netsim.Nodes(netsim.NodeID(node)), For: 5 * netsim.Second,
			})
		}
	}
	plan := x.sharedOperations()
	orders.Walker = func() lab.Walk {
		runner := NewRunner(x.Scenario)
		return func(e *explore.Explorer, path explore.Path, o lab.Options) lab.PathResult {
			return x.runPath(runner, e, plan, path, o)
		}
	}
	return orders
}

// operationsStartingAt returns the operations for an exploration that starts at the given time. With two shards, k0
// belongs to the shard of n1 and n2, and k1 to that of n3 and n4.
func (x *reshardExploration) operationsStartingAt(begins netsim.Time) []Operation {
	const patience = 8 * netsim.Second
	key, shards := "k0", 1
	if x.Scenario.Shards == shards {
		key, shards = "k1", 2
	}
	plan := []Operation{
		{At: netsim.Second, Node: 0, Op: wire.OpPut, Key: "k0", Value: `"A-0"`},
		{At: netsim.Second, Node: 2, Op: wire.OpPut, Key: "k1", Value: `"A-1"`},
	}
	for node := range x.Scenario.Servers {
		plan = append(plan,
			Operation{At: begins, Node: node, Op: wire.OpPut, Key: key, Value: fmt.Sprintf(`"A-%d"`, len(plan))},
			Operation{At: begins, Node: (node + 1) % x.Scenario.Servers, Op: wire.OpGet, Key: key})
	}
	for i := range plan {
		plan[i].Number, plan[i].Timeout = i, patience
	}
	return append(plan, Operation{
		Client: 1, At: 1500 * netsim.Millisecond, Op: wire.OpReshard, Count: shards, Timeout: patience,
	})
}

// sharedOperations returns the plan shared by all paths. The session's last operations start when the exploration does.
func (x *reshardExploration) sharedOperations() []Operation {
	begins := x.Scenario.ChaosEnd
	r := NewRunner(x.Scenario)
	r.RunWith(exploredSeed, Options{Plan: x.operationsStartingAt(begins), Schedule: netsim.Schedule{}, walk: func(w *netsim.World[shell.Packet]) bool {
		x.advanceToStartProbe(w)
		if w.ProbeHits(x.from) > 0 {
			begins = w.Now()
		}
		w.Stop()
		return true
	}})
	return x.operationsStartingAt(begins)
}

// advanceToStartProbe advances the simulation to the probe at which the exploration starts.
func (x *reshardExploration) advanceToStartProbe(w *netsim.World[shell.Packet]) {
	for w.ProbeHits(x.from) == 0 && w.Step() {
	}
}

func (x *reshardExploration) runPath(r *Runner, e *explore.Explorer, plan []Operation, path explore.Path, o lab.Options) (done lab.PathResult) {
	done.Result = r.RunWith(exploredSeed, Options{Options: o, Plan: plan, Schedule: netsim.Schedule{}, walk: func(w *netsim.World[shell.Packet]) bool {
		x.advanceToStartProbe(w)
		done.Trail = explore.Walk(w, e, path)
		return done.Trail.Joined
	}})
	done.Met = *harness.RunState[harness.ProbesDuringOutage](r.run.Run)
	return done
}
