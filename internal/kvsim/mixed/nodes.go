package mixed

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The number of steps between two checks of a machine's state, and between two checks of its records. Both are prime,
// so that they do not fall into step with the nodes' timers.
const (
	selfCheckInterval     = 127
	recoveryCheckInterval = 1021
)

// nodeChecks is the state of the checks that look inside the nodes.
type nodeChecks struct {
	logs          protocol.Observer
	steps         uint64
	inconsistency *lab.Failure // the first one
}

// bootNode starts a process of a node, and observes it.
func (r *run) bootNode(b netsim.Boot[shell.Packet], config core.Config, schedule netsim.Schedule) *reportingNode {
	if b.Count > 0 {
		r.logs.Boot(r.world.Now(), int(b.ID), core.Position(b.Position))
	}
	node := new(reportingNode)
	node.Node = shell.Boot(b, config, func(n *shell.Node) {
		r.afterStep(int(b.ID), n)
		r.checkStep(int(b.ID), n)
		if r.world.Now() < faultsEnd { // later faults would leave fewer operations that must succeed
			node.report(r.logs.Phases(), schedule)
		}
	})
	node.OnEnd = func() { r.logs.Sync(r.world) }
	return node
}

// checkStep checks the latest step of a node.
func (r *run) checkStep(node int, n *shell.Node) {
	received, out := n.LastStep()
	r.logs.Observe(protocol.StepOf(r.world.Now(), node, n.Machine, received, out))
	fail := func(rule, format string, err error) {
		if name := r.cast.Names[node]; err != nil && r.inconsistency == nil {
			r.inconsistency = &lab.Failure{Kind: lab.KindInvariant, Name: rule, Explanation: fmt.Sprintf(format, name, err), At: r.world.Now(), Where: name}
		}
	}
	if r.steps++; r.steps%selfCheckInterval == 0 {
		fail("machine.agrees_with_itself", "the state of %s is inconsistent: %v", n.Machine.Check())
	}
	if r.steps%recoveryCheckInterval == 0 && out.Position > 0 {
		fail("machine.agrees_with_its_records", "%s would not recover its current state after a restart: %v", r.checkRecovery(node, n, out.Position))
	}
}

// checkRecovery starts a second machine from all records of a node, and compares it with the first.
func (r *run) checkRecovery(node int, n *shell.Node, position core.Position) error {
	var records []core.Record
	for _, step := range r.world.Log(netsim.NodeID(node)) {
		records = shell.ReadRecords(step, records)
	}
	next, err := core.New(n.Config, records, position)
	if err != nil {
		return err
	}
	return n.Machine.CheckRestored(next)
}

// internalFailure returns the failure that checkStep has found, or nil. Responses explain a failure better, so it is
// reported only if they show none.
func (r *run) internalFailure() *lab.Failure {
	if v := r.logs.Violation(); v != nil {
		return v.Failure(r.cast.Names)
	}
	return r.inconsistency
}
