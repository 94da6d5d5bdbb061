package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// messagesRules check that messages are truthful and limited in rate, and that only the intended incarnation acts on
// them.
const messagesRules ruleGroup = "messages"

var _ = messagesRules.define(rule{
	name: "message.is_for_one_life", spec: 11, at: atReceiveWork,
	description: "A node neither responds to nor applies a message addressed to one of its earlier incarnations.",
	check: func(r *run, o *observation) error {
		if r.received.To == o.server.formerLife {
			return nil
		}
		name := r.names[o.server.index]
		switch b := r.received.Body.(type) {
		case *wire.Forward:
			if repliesWith(r, func(reply *wire.Reply) bool { return reply.Counter == b.Counter }) {
				return fmt.Errorf("%s responded to the forwarded request with counter %d, which was addressed to an earlier incarnation", name, b.Counter)
			}
		case *wire.Pull:
			if repliesWith(r, func(*wire.State) bool { return true }) {
				return fmt.Errorf("%s responded to a state transfer request that was addressed to an earlier incarnation", name)
			}
		case *wire.Batch:
			if last := (causal.Dot{Replica: b.Replica, Seq: b.To}); coversAnywhere(o.server.machine.Applied(), last) && !coversAnywhere(o.server.have, last) {
				return fmt.Errorf("%s applied writes up to %s that were addressed to an earlier incarnation", name, last)
			}
		default:
		}
		return nil
	},
})

func coversAnywhere(have causal.Coverage, dot causal.Dot) bool {
	return slices.ContainsFunc(have, func(p causal.SlotGroupVector) bool { return p.Vector.Covers(dot) })
}

// maxHeartbeats is 2 to 3 times the usual number of heartbeats per link, interval and epoch under faults.
const maxHeartbeats = 20

// heartbeatCounts counts the heartbeats that a process has sent in one heartbeat interval and epoch.
type heartbeatCounts struct {
	interval netsim.Time // the number of that interval
	epoch    uint64
	sent     []int // by receiver
}

var _ = messagesRules.define(rule{
	name: "message.is_asked_seldom", spec: 8, at: atSend, severity: severityMinor,
	description: "A node sends each peer at most 20 heartbeats per interval and epoch. Sweeps compare the rates of all " +
		"messages with the last release.",
	check: func(r *run, o *observation) error {
		c, interval := &o.server.hot.heartbeatCounts, r.world.Now()/netsim.Time(o.server.settings.HeartbeatInterval)
		for send := range sentBodies[*wire.Heartbeat](r) {
			if c.sent == nil || c.interval != interval || c.epoch != send.Message.Epoch {
				*c = heartbeatCounts{interval, send.Message.Epoch, resize(c.sent, len(r.servers))}
				clear(c.sent)
			}
			to := r.serverAt(send.To)
			if c.sent[to]++; c.sent[to] > maxHeartbeats {
				return fmt.Errorf("%s has sent %s more than %d heartbeats within one interval", r.names[o.server.index], send.To, maxHeartbeats)
			}
		}
		return nil
	},
})

var _ = messagesRules.define(rule{
	name: "world.is_quiet", spec: 8, at: atOverrun,
	description: "A run stays within its event limit, so there is no message storm.",
	check: func(r *run, _ *observation) error {
		if r.world.Events() > r.scenario.MaxEvents {
			return fmt.Errorf("the run had %d events by %s, which indicates a message storm", r.world.Events(), formatSeconds(r.world.Now()))
		}
		return nil
	},
})

var _ = messagesRules.define(rule{
	name: "message.tells_what_is_here", spec: 8, at: atSend,
	description: "A heartbeat reports only writes that its sender has applied.",
	check: func(r *run, o *observation) error {
		c := o.server.adopted
		if c == nil || c != o.server.former { // the heartbeat may predate the loss of slots in this step
			return nil
		}
		var last wire.Body
		for _, heartbeat := range sentBodies[*wire.Heartbeat](r) {
			if last == wire.Body(heartbeat) {
				continue
			}
			last = heartbeat
			if o.server.machine.Applied().CoversAll(heartbeat.Have) { // the common case
				continue
			}
			claimed := heartbeat.Have.Clone().RemoveReplicas(func(replica causal.ReplicaID) bool { return c.Assignment(replica) == nil })
			if has := o.server.machine.Applied(); !has.CoversAll(claimed) {
				return fmt.Errorf("the heartbeat of %s reports the applied vector %s, but it has only applied %s", r.names[o.server.index], formatCoverage(claimed), formatCoverage(has))
			}
		}
		return nil
	},
})
