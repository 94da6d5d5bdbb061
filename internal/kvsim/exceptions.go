package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// SPEC §32 excepts a few things from what it promises of stops in turns. Each exception rests on something that happened in this run,
// and none lets a write end in doubt.

// noteDeletions takes two kinds of deletion for disorder. One leaves a server that is stopped as the only owner of its shard. The other
// ends the life of a server that is down, which hands nothing over, and may come back and take writes before it hears of that.
func (r *run) noteDeletions() {
	c := r.shadow.newest
	if !r.inOrder || !r.turned || c == nil || r.scenario.Administration.Clients == 0 {
		return
	}
	for i := range c.Assignments {
		a := &c.Assignments[i]
		alone := a.Stage == view.Serving && len(c.Shard(a.Shard).Serving) == 1
		if (alone || a.Dead) && slices.ContainsFunc(r.servers, func(s *server) bool { return s != nil && s.life == a.Life && (a.Dead || s.stopping.asked) }) {
			r.disorder()
		}
	}
}

// mayRefuse tells whether a server that was up all the time may answer that an operation was not done.
func (r *run) mayRefuse(number int32, status wire.Status) bool {
	f, plan := &r.fates[number], &r.plan[number]
	c := r.shadow.newest
	switch status {
	case wire.StatusForming, wire.StatusRefused: // it is being deleted
		member := c.MemberOf(f.life)
		return member < 0 || c.Members[member].Leaving
	case wire.StatusUncovered: // deletions are forgotten: the client begins with all keys
		return plan.Kind == ofChanges
	case wire.StatusMoved, wire.StatusNoShard: // the parts would be of two epochs: the client asks again
		return plan.Op == wire.OpList && r.changedSince(f.invoked)
	case wire.StatusNoMajority:
		owners := c.Shard(c.Layout.Owner(shard.SlotOf(plan.Key))).Members
		return r.rearranged >= f.invoked || len(owners) == 2 && slices.ContainsFunc(owners, func(i int) bool { return r.awaySince(c.Members[i].Address, f.invoked) })
	default:
		return false
	}
}

// noteRearranging notes the time while owners change in a store with administrators: until the configuration is at rest, all
// have it, and all members are there.
func (r *run) noteRearranging() {
	c := r.shadow.newest
	if !r.inOrder || c == nil || r.scenario.Workload.Conditional == 0 || r.scenario.Administration.Clients == 0 {
		return
	}
	r.rearranging = !c.Settled() || r.changedSince(r.world.Now()) || r.rearranging && !r.allCount(nil)
	if r.rearranging {
		r.rearranged = r.world.Now()
	}
}

// changedSince tells whether a server has got to another epoch since a time, or is still to get to the newest.
func (r *run) changedSince(since netsim.Time) bool {
	return slices.ContainsFunc(r.servers, func(s *server) bool {
		return s != nil && s.adopted != nil && r.world.Up(s.id()) && (s.adoptedAt >= since || s.adopted.Epoch < r.shadow.newest.Epoch)
	})
}

// awaySince tells whether others could not count on the server at an address, at some moment since a time.
func (r *run) awaySince(address string, since netsim.Time) bool {
	s := r.servers[r.serverAt(address)]
	return !r.counts(s) || s.stopping.readyAt >= since
}

// answererStops tells whether the part that a server has just got was made by a process that is to end.
func (r *run) answererStops(s *server) bool {
	if _, passed := r.receivedReply(); passed {
		return slices.ContainsFunc(r.servers, func(other *server) bool {
			return other != nil && other.life == r.received.From && other.stopping.asked
		}) || s.stopping.asked
	}
	return s.stopping.asked
}
