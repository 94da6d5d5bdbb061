package invariants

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
	name: "message.is_for_one_life", spec: 30, at: atReceiveWork,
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

// messageCounts counts the messages that a process has sent in one heartbeat interval and epoch.
type messageCounts struct {
	interval netsim.Time // the number of that interval
	epoch    uint64
	sent     []linkCounts // by receiver
}

// linkCounts counts the kinds of message that a node sends in reaction to others, and must therefore limit.
type linkCounts struct{ heartbeats, healthChanges, reportRequests, configurations int }

var _ = messagesRules.define(rule{
	name: "message.is_asked_seldom", spec: 8, at: atSend, severity: severityMinor,
	description: "A node sends each peer a bounded number of heartbeats, requests for durability reports and " +
		"configurations per heartbeat interval and epoch.",
	check: func(r *run, o *observation) error {
		s := o.server
		c, interval := &s.hot.messageCounts, r.world.Now()/netsim.Time(s.settings.HeartbeatInterval)
		for send := range pointersTo(r.output.Sends) {
			if c.sent == nil || c.interval != interval || c.epoch != send.Message.Epoch {
				*c = messageCounts{interval, send.Message.Epoch, resize(c.sent, len(r.servers))}
				clear(c.sent)
			}
			to := send.To
			if send.Message.Route != nil && s.adopted != nil && s.adopted.MemberOf(send.Message.To) >= 0 {
				to = s.adopted.Members[s.adopted.MemberOf(send.Message.To)].Address // rather than the relay
			}
			l := &c.sent[r.serverAt(to)]
			switch b := send.Message.Body.(type) {
			case *wire.Heartbeat:
				l.heartbeats++
			case *wire.HealthChange:
				l.healthChanges++
			case *wire.DurabilityReport:
				if b.Asked {
					l.reportRequests++
				}
			case *wire.Configuration:
				if s.adopted != nil && s.adopted.MemberOf(send.Message.To) >= 0 {
					l.configurations++
				}
			}
			if l.heartbeats > 20 || l.healthChanges > 10 || l.reportRequests > 20 || l.configurations > 12 { // 2 to 3 times the usual rates under faults
				return fmt.Errorf("%s has sent %s too many messages within a heartbeat interval (heartbeats: %d, changes of health: %d, requests for reports: %d, configurations: %d)",
					r.names[s.index], to, l.heartbeats, l.healthChanges, l.reportRequests, l.configurations)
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
