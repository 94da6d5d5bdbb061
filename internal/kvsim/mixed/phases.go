package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// reportingNode is a node that reports the phases of package protocol as probes, so that they can trigger faults.
type reportingNode struct {
	*shell.Node
	out *shell.Outbox // of the current event
}

// report reports those phases that trigger a fault of schedule. Any other probe would only change the run's digest.
func (n *reportingNode) report(phases []protocol.Phase, schedule netsim.Schedule) {
	for _, phase := range phases {
		if slices.ContainsFunc(schedule, func(f netsim.Fault) bool { return f.When.Probe == string(phase) }) {
			n.out.Probe(string(phase))
		}
	}
}

// Start implements netsim.Node.
func (n *reportingNode) Start(now netsim.Clock, out *shell.Outbox) {
	n.out = out
	n.Node.Start(now, out)
}

// Wake implements netsim.Node.
func (n *reportingNode) Wake(now netsim.Clock, out *shell.Outbox) {
	n.out = out
	n.Node.Wake(now, out)
}

// Receive implements netsim.Node.
func (n *reportingNode) Receive(now netsim.Clock, from netsim.NodeID, p shell.Packet, out *shell.Outbox) {
	n.out = out
	n.Node.Receive(now, from, p, out)
}

// Synced implements netsim.Syncer.
func (n *reportingNode) Synced(now netsim.Clock, upTo netsim.Position, out *shell.Outbox) {
	n.out = out
	n.Node.Synced(now, upTo, out)
}

// Stop implements netsim.Stopper.
func (n *reportingNode) Stop(now netsim.Clock, out *shell.Outbox) {
	n.out = out
	n.Node.Stop(now, out)
}
