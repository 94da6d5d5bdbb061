package noderules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = define(harness.MessagesRules, harness.Rule{
	Name: "message.is_for_one_life", Spec: 30, At: harness.AtReceiveWork,
	Description: "A node neither responds to nor applies a message addressed to one of its earlier incarnations.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if r.Received.To == o.Server.FormerLife {
			return nil
		}
		name := r.Names[o.Server.Index]
		switch b := r.Received.Body.(type) {
		case *wire.Forward:
			if harness.RepliesWith(r, func(reply *wire.Reply) bool { return reply.Counter == b.Counter }) {
				return fmt.Errorf("%s responded to the forwarded request with counter %d, which was addressed to an earlier incarnation", name, b.Counter)
			}
		case *wire.Pull:
			if harness.RepliesWith(r, func(*wire.State) bool { return true }) {
				return fmt.Errorf("%s responded to a state transfer request that was addressed to an earlier incarnation", name)
			}
		case *wire.Batch:
			if last := (causal.Dot{Replica: b.Replica, Seq: b.To}); harness.CoversAnywhere(o.Server.Machine.Applied(), last) && !harness.CoversAnywhere(o.Server.Have, last) {
				return fmt.Errorf("%s applied writes up to %s that were addressed to an earlier incarnation", name, last)
			}
		default:
		}
		return nil
	},
})

// MessageCounts counts the messages that a process has sent in one heartbeat interval and epoch.
type MessageCounts struct {
	interval netsim.Time // the number of that interval
	epoch    uint64
	Sent     []linkCounts // by receiver
}

// linkCounts counts the kinds of message that a node sends in reaction to others, and must therefore limit.
type linkCounts struct{ Heartbeats, healthChanges, reportRequests, configurations int }

// importPolls tracks the requests for durability reports that imports justify. Imports are not paced by clients, and
// each new one may send each peer one request, in the same step or a later one.
type importPolls struct {
	waitingSince netsim.Time            // when the latest import began to wait for its replicas
	askedAt      map[string]netsim.Time // by peer
}

// allow records a request to a peer, and reports whether an import justifies it.
func (p *importPolls) allow(peer string, now netsim.Time) bool {
	isNew := p.waitingSince == now || p.waitingSince > p.askedAt[peer]
	harness.SetMapEntry(&p.askedAt, peer, now)
	return isNew
}

var _ = define(harness.MessagesRules, harness.Rule{
	Name: "message.is_asked_seldom", Spec: 8, At: harness.AtSend, Severity: harness.SeverityMinor,
	Description: "A node sends each peer a bounded number of heartbeats, requests for durability reports and " +
		"configurations per heartbeat interval and epoch.",
	Updates: harness.StateUpdates{harness.AtProbe: func(r *harness.Run, o *harness.Observation) {
		if slices.Contains(r.Output.Probes, core.ProbeConfirming) && o.Server.IsRestoring() {
			harness.ProcessState[importPolls](o.Server).waitingSince = r.World.Now()
		}
	}},
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		c, interval := harness.ProcessState[MessageCounts](s), r.World.Now()/netsim.Time(s.Settings.HeartbeatInterval)
		for send := range harness.PointersTo(r.Output.Sends) {
			if c.Sent == nil || c.interval != interval || c.epoch != send.Message.Epoch {
				*c = MessageCounts{interval, send.Message.Epoch, harness.Resize(c.Sent, len(r.Servers))}
				clear(c.Sent)
			}
			to := send.To
			if send.Message.Route != nil && s.Adopted != nil && s.Adopted.MemberOf(send.Message.To) >= 0 {
				to = s.Adopted.Members[s.Adopted.MemberOf(send.Message.To)].Address // rather than the relay
			}
			l := &c.Sent[r.ServerAt(to)]
			switch b := send.Message.Body.(type) {
			case *wire.Heartbeat:
				l.Heartbeats++
			case *wire.HealthChange:
				l.healthChanges++
			case *wire.DurabilityReport:
				if b.Asked && !harness.ProcessState[importPolls](s).allow(to, r.World.Now()) {
					l.reportRequests++
				}
			case *wire.Configuration:
				if s.Adopted != nil && s.Adopted.MemberOf(send.Message.To) >= 0 {
					l.configurations++
				}
			}
			if l.Heartbeats > 20 || l.healthChanges > 10 || l.reportRequests > 20 || l.configurations > 12 { // 2 to 3 times the usual rates under faults
				return fmt.Errorf("%s has sent %s too many messages within a heartbeat interval (heartbeats: %d, changes of health: %d, requests for reports: %d, configurations: %d)",
					r.Names[s.Index], to, l.Heartbeats, l.healthChanges, l.reportRequests, l.configurations)
			}
		}
		return nil
	},
})

var _ = define(harness.MessagesRules, harness.Rule{
	Name: "world.is_quiet", Spec: 8, At: harness.AtOverrun,
	Description: "A run stays within its event limit, so there is no message storm.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		if r.World.Events() > r.Cluster.MaxEvents {
			return fmt.Errorf("the run had %d events by %s, which indicates a message storm", r.World.Events(), harness.FormatSeconds(r.World.Now()))
		}
		return nil
	},
})

var _ = define(harness.MessagesRules, harness.Rule{
	Name: "message.tells_what_is_here", Spec: 8, At: harness.AtSend,
	Description: "A heartbeat reports only writes that its sender has applied.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		c := o.Server.Adopted
		if c == nil || c != o.Server.Former { // the heartbeat may predate the loss of slots in this step
			return nil
		}
		var last wire.Body
		for _, heartbeat := range harness.SentBodies[*wire.Heartbeat](r) {
			if last == wire.Body(heartbeat) {
				continue
			}
			last = heartbeat
			if o.Server.Machine.Applied().CoversAll(heartbeat.Have) { // the common case
				continue
			}
			claimed := heartbeat.Have.Clone().RemoveReplicas(func(replica causal.ReplicaID) bool { return c.Assignment(replica) == nil })
			if has := o.Server.Machine.Applied(); !has.CoversAll(claimed) {
				return fmt.Errorf("the heartbeat of %s reports the applied vector %s, but it has only applied %s", r.Names[o.Server.Index], harness.FormatCoverage(claimed), harness.FormatCoverage(has))
			}
		}
		return nil
	},
})
