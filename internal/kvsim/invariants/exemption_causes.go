package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file records the events that limit an exemption to particular writes or responses.

// observeCauses records the causes of exemptions that a server's latest step shows.
func (r *run) observeCauses(s *server) {
	if s.adopted != nil && slices.Contains(r.output.Probes, core.ProbeExpired) && s.hearsFromNoPeer() {
		r.recordEarlyExpiries(s)
	}
	if s.adopted != s.former && s.adopted != nil && slices.ContainsFunc(s.adopted.Shards, func(s view.Shard) bool { return len(s.Serving) < 2 }) {
		r.impact.hadSoleOwner = true
	}
	if r.scenario.VariesSettings && s.leads {
		if voters := slices.Concat(s.log.Voters, []consensus.ID{0}, s.log.Learners); !slices.Equal(voters, r.impact.voters) {
			r.impact.voters, r.impact.votersChanged = voters, r.world.Now()
		}
	}
	if slices.Contains(r.output.Probes, core.ProbeForwardTooOld) {
		r.impact.tooOld = r.world.Now()
	}
}

// mayHaveIgnoredForward reports whether a node with a small deduplication window may have ignored a forwarded request
// that was sent since the given time.
func (r *run) mayHaveIgnoredForward(since netsim.Time) bool {
	return r.scenario.VariesSettings && r.impact.tooOld >= max(1, since) && r.exempt(lowLimits, since)
}

// earlyExpiry is a write that a server has expired early, while it was cut off from all members.
type earlyExpiry struct {
	key    string
	dot    causal.Dot
	server netsim.NodeID
	due    int64 // the correct expiry time, in milliseconds
}

// rightTime returns the time of a correct wall clock, in milliseconds.
func (r *run) rightTime() int64 {
	return (netsim.DefaultEpoch + int64(r.world.Now())) / int64(milli)
}

// recordEarlyExpiries records the writes that a server has expired before their time.
func (r *run) recordEarlyExpiries(s *server) {
	for _, key := range r.keys {
		v := s.machine.Lookup(key)
		if v == nil || !v.Deleted || v.TTL == 0 {
			continue
		}
		at := v.Expires().Millis()
		e := earlyExpiry{key, v.Dot, s.id(), at}
		if r.rightTime() < at && at <= s.input.Wall && !slices.Contains(r.impact.early, e) {
			r.impact.early = append(r.impact.early, e)
		}
	}
}

// mayHaveLostWrites reports whether the run has destroyed a disk, or removed a member without a handover.
func (r *run) mayHaveLostWrites() bool { return r.impact.expelled || r.exempt(lostForGood, 0) }

// observeRemovals records the members that the newest configuration has removed, and whether a fault has kept one of
// them from handing over.
func (r *run) observeRemovals(before *view.Configuration) {
	for m := range pointersTo(before.Members) {
		if m.Life == 0 || !r.oracle.newest.HasEnded(m.Life) {
			continue
		}
		server := r.serverAt(m.Address)
		if r.oracle.newest.MemberAt(m.Address) < 0 {
			r.impact.removed |= netsim.Nodes(server)
		}
		if requested := r.removalRequestedAt(m.Address); requested != 0 && len(before.AssignmentsOf(m.Life)) > 0 && r.exempt(removedWithoutHandover, requested) {
			r.impact.expelled = true
		}
	}
}

// removalRequestedAt returns when an operator first requested the removal of the current member at an address, or zero.
func (r *run) removalRequestedAt(address string) (first netsim.Time) {
	for number := range r.opStates[:r.audits] {
		f := &r.opStates[number]
		over := f.outcome == refused && f.status != wire.StatusRolledBack || f.outcome == succeeded && f.returned < r.world.Now()-r.recoveryPeriod()
		if r.plan[number].Op == wire.OpRemove && f.delivered && f.member == address && !over && (first == 0 || f.invoked < first) {
			first = f.invoked
		}
	}
	return first
}
