package shardlog_test

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// An incarnation id is the node's id plus one, plus a multiple of maxNodes.
const maxNodes = 16

func nodeOf(life view.IncarnationID) netsim.NodeID { return netsim.NodeID((life - 1) % maxNodes) }

// node runs a replica and its logs in the simulator. The simulated disk gets a placeholder for each image, and decides
// which images survive a crash.
type node struct {
	*replica
	cluster *cluster
	skew    int64 // of the wall clock, in milliseconds
	in      shardlog.Input
	ready   shardlog.Ready

	commands []*command
	writes   []*plainWrite
	nextTick time.Duration

	impairment  int
	steadySince time.Duration

	claims      []claim       // for the oracle, which removes them
	lastMessage time.Duration // when a log last sent one
}

func (c *cluster) bootNode(boot netsim.Boot[message]) *node {
	n := &node{cluster: c}
	life := view.IncarnationID(int(boot.ID) + 1 + boot.Count*maxNodes)
	disk := []image{blankImage(life, nil)}
	if crashed, ok := boot.Crashed.(*node); ok {
		disk = slices.Clone(crashed.disk[:boot.Position+1])
		n.claims = slices.DeleteFunc(crashed.claims, func(c claim) bool { return c.after > shardlog.Position(boot.Position) })
		if boot.Count == 1 && int(boot.ID) < c.fragile {
			disk[boot.Position], n.claims = blankImage(life, nil), nil
		}
	} else if boot.Count == 0 {
		disk[0].config = firstConfiguration(c.voters)
	}
	n.replica, n.in.Durable = newReplica(disk, boot.Random), shardlog.Position(boot.Position)
	n.skew, n.detector.trusting = n.random.Int64N(4)*5000, c.quiet || n.random.IntN(4) == 0
	return n
}

func (n *node) Start(now netsim.Clock, out *netsim.Outbox[message]) {
	n.begin(now, out)
	n.steadySince = n.in.Now
	n.post(0, 0, message{Kind: kindHello})
	n.finish(out)
}

func (n *node) Wake(now netsim.Clock, out *netsim.Outbox[message]) {
	n.begin(now, out)
	n.finish(out)
}

func (n *node) Synced(now netsim.Clock, upTo netsim.Position, out *netsim.Outbox[message]) {
	n.in.Durable = shardlog.Position(upTo)
	n.Wake(now, out)
}

func (n *node) Receive(now netsim.Clock, _ netsim.NodeID, m message, out *netsim.Outbox[message]) {
	n.begin(now, out)
	switch {
	case m.Kind == kindConfig:
		if m.To == n.life && (n.config == nil || m.Config.Index > n.config.Index) {
			n.adopt(m.Config)
		}
	case n.config == nil:
	case m.isRequest():
		n.accept(m)
	case m.To == n.life && !n.config.HasEnded(m.From):
		n.receiveFromPeer(&m)
	}
	n.finish(out)
}

func (n *node) receiveFromPeer(m *message) {
	switch {
	case m.Kind == kindHeartbeat:
		previous := n.detector.hear(m.From, heartbeat{*m.Voter, m.Epoch, n.in.Now})
		if previous.epoch < m.Epoch && m.Epoch == n.config.Epoch {
			n.logs.ResendTo(m.From)
		}
	case m.Kind == kindFetch:
		copied := n.memory.clone()
		n.post(m.From, n.Latest(), message{Kind: kindTransfer, Store: &copied})
	case n.in.ReadOnly:
	case m.Kind == kindLog:
		if m.Epoch > n.config.Epoch {
			n.probes = append(n.probes, "later_epoch")
		}
		n.logs.Receive(n.input(), m.From, m.Epoch, m.Body, &n.ready)
		n.settle()
	case m.Kind == kindTransfer && m.Epoch <= n.config.Epoch:
		n.install(m.Store)
	case m.Kind == kindReplicate && m.Epoch == n.config.Epoch:
		n.applyPlainWrite(m.Dot, m.From)
	case m.Kind == kindReplicated:
		n.countAcknowledgment(m.Dot, m.From)
	}
}

func (n *node) begin(now netsim.Clock, out *netsim.Outbox[message]) {
	n.in.Now, n.in.Wall, n.in.ReadOnly = now.Mono.Duration(), now.Wall/1e6+n.skew, out.DiskFull()
	n.detector.now = n.in.Now
}

// finish advances the logs, and carries out the effects of the step.
func (n *node) finish(out *netsim.Outbox[message]) {
	if n.config != nil {
		if n.in.Now >= n.nextTick {
			n.tick()
		}
		n.advance()
		wake := n.logs.NextWakeTime(time.Hour)
		if !n.cluster.quiet || len(n.commands) > 0 {
			wake = min(wake, n.nextTick)
		}
		out.WakeAt(netsim.Time(wake))
	}
	wrote := n.endStep()
	if wrote {
		out.Append([]byte{0})
	}
	n.checkStep(wrote)
	for i := range n.outbox {
		o := &n.outbox[i]
		to := n.cluster.service()
		if o.Kind == kindResponse {
			to = o.Client
		} else if o.to != 0 && !o.isRequest() {
			to = nodeOf(o.to)
		}
		if o.Kind == kindLog {
			n.lastMessage = n.in.Now
		}
		out.Send(to, o.message, netsim.Position(o.after))
	}
	for _, name := range n.probes {
		out.Probe(name)
	}
	n.outbox, n.probes = n.outbox[:0], n.probes[:0]
}

// tick sends heartbeats, drops old commands, and fetches the end of a closed log that the open one is waiting for.
func (n *node) tick() {
	n.nextTick = n.in.Now + heartbeatInterval
	n.dropExpiredCommands()
	if open := n.logs.Open(); open != nil && open.IsLeader() {
		if closed := open.AwaitedPredecessor(); closed != nil && closed.Fixed {
			for _, id := range closed.Voters {
				n.Fetch(causal.Dot{}, 0, id)
			}
		}
	}
	if n.cluster.quiet {
		return
	}
	n.changeImpairment()
	self := n.describeSelf()
	n.detector.hear(n.life, heartbeat{self, n.config.Epoch, n.in.Now})
	for _, member := range n.config.Members {
		if member.Life != n.life {
			n.post(member.Life, 0, message{Kind: kindHeartbeat, Voter: &self})
		}
	}
}

// describeSelf returns what this node's heartbeats say about it.
func (n *node) describeSelf() shardlog.Voter {
	v := healthyVoter(n.life)
	v.Available, v.Impairment, v.SteadyFor = !n.in.ReadOnly, n.impairment, n.in.Now-n.steadySince
	v.Preferred = n.isHealthChanging() && v.Rank == 0
	return v
}

func (n *node) isHealthChanging() bool {
	return n.cluster.impaired && n.in.Now < n.cluster.heals().Duration()
}

// changeImpairment sometimes makes this node better or worse. It recovers when the faults end.
func (n *node) changeImpairment() {
	next := n.impairment
	if !n.isHealthChanging() {
		next = 0
	} else if n.random.IntN(8) == 0 {
		next = max(0, n.random.IntN(8)-3)
	}
	if next != n.impairment {
		n.impairment, n.steadySince = next, n.in.Now
	}
}
