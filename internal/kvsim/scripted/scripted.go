// Package scripted runs a cluster of package harness for a caller that has its own clients, and advances the simulation
// itself. The node rules and the write rules apply.
package scripted

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/writerules"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Setup describes a run.
type Setup struct {
	// Cluster needs only the nodes, their network and disks, and End. Unset timeouts and limits have their defaults.
	harness.Cluster
	Seed     netsim.Seed
	Names    []string // of the servers, followed by the clients
	Schedule netsim.Schedule
	Begin    netsim.Time        // when all nodes start
	Keys     []string           // of the backups
	Backups  [][]harness.Import // by server, or nil
	// Client returns the node of a client. It must call AddKey of the run before it uses a key.
	Client func(r *harness.Run, index int) netsim.Node[shell.Packet]
	// AfterStep, if not nil, is called after each step of a server.
	AfterStep func(s *harness.Server)
}

// Run is a run in progress.
type Run struct {
	*harness.Run
	setup Setup
}

// Start returns a run at time zero.
func Start(s Setup) (*Run, error) {
	const eventsPerNodeAndSecond = 10_000 // far more than any test needs
	s.Core = s.Core.WithDefaults()
	s.Shell = harness.ShellSettings{CompletionTimeout: netsim.Second, PausesCollection: true}
	s.ChaosEnd = s.End
	s.Settled = s.End
	s.MaxEvents = eventsPerNodeAndSecond * uint64(s.Servers) * uint64(s.End/netsim.Second)
	s.SampleOneIn = 16 // the tests write hundreds of keys
	r := &Run{setup: s}
	rules := harness.MergeRules(noderules.Rules(), writerules.Rules())
	if s.AfterStep != nil {
		afterStep := func(_ *harness.Run, o *harness.Observation) { s.AfterStep(o.Server) }
		rules = append(rules, &harness.Rule{Updates: harness.StateUpdates{harness.AtStep: afterStep}})
	}
	r.Run = harness.NewRun(&r.setup.Cluster, r, rules)
	config := r.Reset(harness.Case{Seed: s.Seed, Schedule: s.Schedule, Names: s.Names, Keys: s.Keys, Backups: s.Backups})
	if s.Begin != 0 {
		config.StartAt = slices.Repeat([]netsim.Time{s.Begin}, len(s.Names))
	}
	config.Encode = nil // no test needs the digest
	var err error
	r.World, err = netsim.New(config)
	return r, err
}

// RunUntil advances the run to a time, and returns an error if it has violated a rule so far.
func (r *Run) RunUntil(t netsim.Time) error {
	r.World.RunUntil(t)
	if f := r.FinalFailure(r.World.Violation()); f != nil {
		return fmt.Errorf("%s at %v: %s", f.Name, f.At, f.Explanation)
	}
	return nil
}

// Client implements harness.Workload.
func (r *Run) Client(index int) netsim.Node[shell.Packet] {
	return client{r.setup.Client(r.Run, index), r.Run}
}

// RequestName implements harness.Workload.
func (r *Run) RequestName(id core.RequestID) string { return fmt.Sprint("request ", id) }

// client shows the harness the responses that a test's client receives.
type client struct {
	netsim.Node[shell.Packet]
	run *harness.Run
}

// Receive implements netsim.Node.
func (c client) Receive(now netsim.Clock, from netsim.NodeID, p shell.Packet, out *shell.Outbox) {
	c.run.ObserveResponse(p.Response)
	c.Node.Receive(now, from, p, out)
}
