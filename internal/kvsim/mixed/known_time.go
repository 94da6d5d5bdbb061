package mixed

import (
	"slices"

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

// observeClocks must be called after each step.
func (r *run) observeClocks(s *harness.Server) {
	heard := harness.ProcessState[heardClocks](s)
	if heard.knowsTime || s.Adopted == nil {
		return
	}
	if _, isNotice := harness.ReceivedBody[*wire.Notice](r.Run); isNotice {
		if sender := r.Known.ServerOf(r.Received.From); sender >= 0 {
			heard.senders |= netsim.Nodes(netsim.NodeID(sender))
		}
		heard.knowsTime = r.Received.Times.Latest != 0
	}
	if heard.knowsTime || 2*(heard.senders.Len()+1) >= len(s.Adopted.Members) {
		heard.knowsTime = true
		return
	}
	for range harness.SentBodies[*wire.LogAppend](r.Run) {
		r.timeUnknown = append(r.timeUnknown, r.World.Now())
		break
	}
}

// lackedTime computes oracle.Call.LacksTime.
func (r *run) lackedTime(call *oracle.Call) bool {
	i, _ := slices.BinarySearch(r.timeUnknown, netsim.Time(call.Invoked))
	return i < len(r.timeUnknown) && r.timeUnknown[i] <= netsim.Time(call.Returned)
}
