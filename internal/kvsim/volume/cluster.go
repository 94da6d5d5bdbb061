package volume

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/writerules"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	// sampleOneIn is harness.Cluster.SampleOneIn. A node has about a hundred times as many keys as in other scenarios.
	sampleOneIn = 64
	// eventsPerKey bounds the events of a run, at far more than it needs.
	eventsPerKey = 500
)

func (r *run) regionOf(node int) int { return node % r.Regions }

// cluster returns the nodes, links and disks of the run.
func (r *run) cluster() *harness.Cluster {
	local := netsim.Range{Min: milli / 10, Max: milli / 2}
	c := &harness.Cluster{
		Name: r.ID, Servers: r.Nodes, Shards: r.shards(netsim.Seed(r.Seed)), Core: r.scale.config,
		Network:     netsim.Network{Latency: local, Jitter: milli / 2},
		Disk:        netsim.DiskModel{Sync: netsim.Range{Min: milli, Max: 5 * milli}, Write: netsim.Range{Max: milli}},
		Shell:       harness.ShellSettings{CompletionTimeout: second, PausesCollection: true},
		StartWithin: allStarted, Phases: r.Phases, MaxEvents: eventsPerKey * uint64(r.scale.keys), SampleOneIn: sampleOneIn,
	}
	for from := range r.Nodes {
		if r.Regions > 1 {
			c.Locations = append(c.Locations, view.Location{Region: fmt.Sprint(r.regionOf(from))})
		}
		for to := range r.Nodes {
			link := netsim.Link{From: netsim.Nodes(netsim.NodeID(from)), To: netsim.Nodes(netsim.NodeID(to)), Latency: local, Bandwidth: uint64(r.scale.bandwidth)}
			if r.regionOf(from) != r.regionOf(to) {
				link.Latency = netsim.Range{Min: r.scale.latency, Max: r.scale.latency}
			}
			c.Links = append(c.Links, link)
		}
	}
	return c
}

// config prepares the harness, and returns the configuration of the simulation.
func (r *run) config() netsim.Config[shell.Packet] {
	cluster := r.cluster()
	backups := r.backups(cluster)
	r.harness = harness.NewRun(cluster, r, append(harness.MergeRules(noderules.Rules(), writerules.Rules()), &harness.Rule{
		Updates: harness.StateUpdates{harness.AtOutput: func(_ *harness.Run, o *harness.Observation) {
			r.nodes[o.Server.Index].afterStep()
		}},
	}, r.bystander.Observer()))
	config := r.harness.Reset(harness.Case{
		Seed: netsim.Seed(r.Seed), Branches: r.Branches, Schedule: r.Faults, Names: r.names, Keys: r.keys.names, Backups: backups,
		Begins: formed, DefersViolations: true,
	})
	r.bystander.Join(r.harness)
	boot := config.Boot
	afterEvent := config.Invariant
	config.Boot = func(b netsim.Boot[shell.Packet]) netsim.Node[shell.Packet] {
		process := boot(b)
		if s, ok := process.(*harness.Server); ok {
			return r.newNode(s, b)
		}
		return process
	}
	config.Invariant = func(w *netsim.World[shell.Packet]) error {
		r.afterEvent(w)
		return afterEvent(w)
	}
	return config
}

// Client implements harness.Workload.
func (r *run) Client(index int) netsim.Node[shell.Packet] {
	if index == bystanderIndex {
		return r.bystander
	}
	return r.newClient(index)
}

// RequestName implements harness.Workload.
func (r *run) RequestName(id core.RequestID) string { return fmt.Sprint("request ", id) }

// backups returns the imports of each node, or nil if there are none, and sets c.RestoresSnapshot. Each
// import counts as a write.
func (r *run) backups(c *harness.Cluster) (backups [][]harness.Import) {
	for _, o := range r.operations {
		request := o.Request.(request)
		if request.kind != restore || backups != nil && backups[o.Node] != nil {
			continue
		}
		backups = harness.Resize(backups, r.Nodes)
		c.RestoresSnapshot = c.RestoresSnapshot || request.snapshot
		for key := range request.count {
			r.calls = append(r.calls, call{
				session: r.newSession(),
				node:    o.Node,
				keys:    []int{key},
				isWrite: true,
				status:  wire.StatusCreated,
				outcome: checker.Acknowledged,
			})
			entry := core.BackupEntry{
				Key:   r.keys.names[key],
				Value: newValue(len(r.calls), r.scale.valueBytes),
				Time:  r.clockAt(-second) + hlc.Time(o.Node),
			}
			backups[o.Node] = append(backups[o.Node], harness.Import{BackupEntry: entry, Server: o.Node, Number: key + 1})
		}
	}
	return backups
}
