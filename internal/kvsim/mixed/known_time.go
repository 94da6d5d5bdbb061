package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
)

// A shard can have a quorum while most members are down. If its nodes have restarted, they cannot know which keys have
// expired. This file finds those periods from the messages that the processes have received.

// heardClocks records the notices that a process has received.
type heardClocks struct {
	senders   netsim.NodeSet
	knowsTime bool // it has had the clocks of half of the members, or the bounds of a node that had them
}

// leaderStep is a step in which a process has acted as a shard leader.
type leaderStep struct {
	at    netsim.Time
	slots *shard.Set // of its shard
}

// observeClocks must be called after each step.
func (r *run) observeClocks(s *harness.Server) {
	heard := harness.ProcessState[heardClocks](s)
	if heard.knowsTime || s.Adopted == nil {
		return
	}
	// A notice without a send time has an unknown age, and gives no reading of its sender's clock (SPEC §17).
	if notice, ok := harness.ReceivedBody[*wire.Notice](r.Run); ok && notice.Sent != 0 {
		if sender := r.Known.ServerOf(r.Received.From); sender >= 0 {
			heard.senders |= netsim.Nodes(netsim.NodeID(sender))
		}
		heard.knowsTime = r.Received.Times.Latest != 0
	}
	if heard.knowsTime || 2*(heard.senders.Len()+1) >= len(s.Adopted.Members) {
		heard.knowsTime = true
		return
	}
	for _, sent := range harness.SentBodies[*wire.LogAppend](r.Run) {
		if log := s.Adopted.Assignment(sent.Log); log != nil {
			r.timeUnknown = append(r.timeUnknown, leaderStep{at: r.World.Now(), slots: &log.Slots})
		}
	}
}

// keysWithoutTime computes oracle.Call.KeysWithoutTime.
func (r *run) keysWithoutTime(call *oracle.Call) []string {
	var slots shard.Set
	for _, step := range r.timeUnknown {
		if netsim.Time(call.Invoked) <= step.at && step.at <= netsim.Time(call.Returned) {
			slots = slots.Union(step.slots)
		}
	}
	if slots.IsEmpty() {
		return nil
	}
	keys := slices.Clone(call.Keys)
	for i := range call.Changes {
		keys = append(keys, call.Changes[i].Key)
	}
	return slices.DeleteFunc(keys, func(key string) bool { return !slots.Has(shard.SlotOf(key)) })
}
