package volume

import (
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The probes that trigger faults in the middle of a state transfer. They count only parts that have versions.
const (
	partSent     = "transfer.part_sent"
	partReceived = "transfer.part_received"
)

// node is one process of a node, with the state of this package's rules. It implements netsim.Node.
type node struct {
	*harness.Server
	run       *run
	id        int
	name      string
	disk      disk
	slots     shard.Set // that it should hold, according to the newest configuration of any node
	probes    []string  // to report at the end of the current event
	lag       lagHistory
	relayedAt netsim.Time // when it last received a message through a relay
	memory    memoryMeter
}

// newNode begins to observe a process that has been created from a disk.
func (r *run) newNode(s *harness.Server, b netsim.Boot[shell.Packet]) *node {
	n := &node{Server: s, run: r, id: s.Index, name: b.Names[b.ID], disk: newDisk(&r.keys)}
	r.nodes[n.id] = n
	if b.Wiped {
		r.hasLostDisk = true
		r.writes.forgetPlainWritesOf(n.id, r.calls)
	}
	for _, record := range shell.ReadSteps(b.Records) {
		n.disk.apply(record, &r.keys)
	}
	n.updateSlots()
	return n
}

// updateSlots sets n.slots from the newest configuration.
func (n *node) updateSlots() {
	n.slots = shard.Set{}
	if c := n.run.configuration; c != nil && c.MemberAt(n.name) >= 0 {
		for _, a := range c.AssignmentsOf(c.Members[c.MemberAt(n.name)].Life) {
			if a.Stage != view.Closed {
				n.slots = n.slots.Union(&a.Slots)
			}
		}
	}
}

// holds reports whether the node should hold a key.
func (n *node) holds(key int) bool { return n.slots.Has(n.run.keys.slots[key]) }

func (n *node) afterStep() {
	r := n.run
	received := n.Run.Received
	out := &n.Run.Output
	if out.Forget {
		clear(n.disk.versions) // unfinished imports survive
	}
	for _, record := range out.Records {
		if s := n.disk.apply(record, &r.keys); s != nil {
			r.writes.add(s, n.id)
		}
	}
	if received != nil && received.Route != nil && received.To == n.Machine.Incarnation() {
		n.relayedAt = r.world.Now()
	}
	if received != nil && isPart(received) {
		n.probes = append(n.probes, partReceived)
	}
	for _, send := range out.Sends {
		if isPart(send.Message) {
			n.probes = append(n.probes, partSent)
		}
	}
	r.adopt(n.Machine.Configuration())
	r.fail(stepRule, n, n.checkStep(out))
	r.fail(memoryRule, n, n.checkMemory())
}

// AppendState implements netsim.StateEncoder. It omits the state from the digest, which would need a copy of all values.
func (n *node) AppendState(buf []byte) []byte { return buf }

// String omits the keys and values from visualizations, which would list them all after each step.
func (n *node) String() string { return "" }

// Inside implements lab.Inspectable, likewise without the keys.
func (n *node) Inside() []string { return shell.DescribeMachine(n.Machine) }

func isPart(m *wire.Message) bool {
	state, ok := m.Body.(*wire.State)
	return ok && len(state.Versions) > 0
}

// Receive implements netsim.Node.
func (n *node) Receive(now netsim.Clock, from netsim.NodeID, p shell.Packet, out *shell.Outbox) {
	if n.memory.received += len(p.Frame); p.Request != nil {
		n.memory.received += len(p.Request.Value)
	}
	n.Server.Receive(now, from, p, out)
	for _, probe := range n.probes {
		out.Probe(probe)
	}
	n.probes = n.probes[:0]
}
