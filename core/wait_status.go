package core

import (
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// WaitStatus describes what a request is waiting for, as of the last Step. The zero value means that it is not waiting.
type WaitStatus struct {
	Why   string     // a human-readable clause
	Write causal.Dot // the missing write; zero if the request waits for something else
}

// WaitsFor returns what a local client's request is waiting for.
func (m *Machine) WaitsFor(id RequestID) WaitStatus {
	if c := m.waiting.byRequestID[id]; c != nil {
		w := WaitStatus{Why: m.router.describeWait(c)}
		if c.state == callParked {
			w.Write = c.missing
		}
		return w
	}
	for _, p := range m.administration.requests {
		switch {
		case p.request != id:
		case p.decided:
			return WaitStatus{Why: "the membership change or reshard is committed and in progress"}
		default:
			return WaitStatus{Why: "the membership change or reshard is not committed yet"}
		}
	}
	return WaitStatus{}
}

// IsRequestQueued reports whether a local client's request waits only for a later step, because the last one has resumed
// as many requests as Limits.ResumedBytes allows.
func (m *Machine) IsRequestQueued(id RequestID) bool {
	c := m.waiting.byRequestID[id]
	return c != nil && m.waiting.ready.contains(c) && m.router.resumedBytes >= m.config.Limits.ResumedBytes
}

// IsRequestLoading reports whether a local client's request waits for cold values at this node.
func (m *Machine) IsRequestLoading(id RequestID) bool {
	c := m.waiting.byRequestID[id]
	return c != nil && c.load.IsLoading()
}

func (rt *callRouter) describeWait(c *call) string {
	asked := rt.describeForwardTargets(c)
	switch {
	case c.state == callAwaitingReplicas:
		n := rt.confirmer.countReplicas(c, &c.result)
		return fmt.Sprintf("the write is applied, and %d of the %s required have confirmed it", n.have, formatCount(n.want, "replica"))
	case c.load.IsLoading():
		return "a value is being loaded from disk"
	case c.contest != nil:
		return "the key is contended, and the request is queued"
	case c.made():
		return "the write is logged, but a quorum has not committed it yet"
	case c.state == callAwaitingVotes:
		return "the request is waiting for the shard's log: for a leader, a quorum or a locked key"
	case c.state == callForwarded:
		return "the request was forwarded to " + asked
	case rt.waiting.ready.contains(c):
		return "the request is queued behind others whose wait has ended"
	case c.missing != causal.Dot{}:
		text := rt.describeWrite(c.missing) + " has not arrived"
		if asked != "" {
			text += "; the request was also forwarded to " + asked
		}
		return text
	case max(c.epoch, c.context.Epoch) > rt.configuration.Epoch:
		return fmt.Sprintf("the request needs epoch %d, but this node is at epoch %d",
			max(c.epoch, c.context.Epoch), rt.configuration.Epoch)
	case rt.awaitingClocks:
		return "this node has just started, and needs the clocks of the other members to know which keys have expired"
	default:
		return "this node must first catch up on the writes that it missed"
	}
}

// describeForwardTargets lists the members that c has been forwarded to.
func (pl *placement) describeForwardTargets(c *call) string {
	var addresses []string
	for _, a := range c.attempts {
		if i := pl.configuration.MemberOf(a.target); i >= 0 {
			addresses = append(addresses, pl.addressOf(i))
		}
	}
	return strings.Join(addresses, " or ")
}

// describeWrite describes a write, and its author if that is a shard's log or still a member.
func (pl *placement) describeWrite(dot causal.Dot) string {
	text := "write " + dot.String()
	if l := pl.configuration.Log(dot.Replica); l != nil {
		text += " of the log of shard " + l.Shard.String()
	} else if a := pl.configuration.Assignment(dot.Replica); a != nil {
		if i := pl.configuration.MemberOf(a.Life); i >= 0 {
			text += " of " + pl.addressOf(i)
		}
	}
	return text
}
