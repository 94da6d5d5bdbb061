package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file records the events that limit an exemption to particular writes or responses.

// observeCauses records the causes of exemptions that a server's latest step shows.
func (r *Run) observeCauses(s *Server) {
	hasSoleOwner := func(s view.Shard) bool { return len(s.Serving) < 2 }
	if s.Adopted != s.Former && s.Adopted != nil && slices.ContainsFunc(s.Adopted.Shards, hasSoleOwner) {
		r.Impact.HadSoleOwner = true
		r.Impact.hadSoleMember = r.Impact.hadSoleMember || CountJoined(s.Adopted) < 2
	}
	if r.Cluster.VariesSettings && s.Leads {
		var buf [2 * consensus.MaxVoters]consensus.ID
		if voters := append(append(append(buf[:0], s.Log.Voters...), 0), s.Log.Learners...); !slices.Equal(voters, r.Impact.voters) {
			r.Impact.voters = slices.Clone(voters)
			r.Impact.VotersChanged = r.World.Now()
		}
	}
	if slices.Contains(r.Output.Probes, core.ProbeForwardTooOld) {
		r.Impact.tooOld = r.World.Now()
	}
	if r.Cluster.VariesSettings && slices.Contains(r.Output.Probes, core.ProbeOverloaded) {
		r.Impact.overloaded = r.World.Now()
	}
}

// HasHitLowLimit reports whether a node with very low limits has ignored or rejected a request since the given time.
func (r *Run) HasHitLowLimit(since netsim.Time) bool {
	return r.MayHaveIgnoredForward(since) || r.Impact.overloaded >= max(1, since) && r.Exempt(LowLimits, since)
}

// MayHaveIgnoredForward reports whether a node with a small deduplication window may have ignored a forwarded request
// that was sent since the given time.
func (r *Run) MayHaveIgnoredForward(since netsim.Time) bool {
	return r.Cluster.VariesSettings && r.Impact.tooOld >= max(1, since) && r.Exempt(LowLimits, since)
}

// RightTime returns the time of a correct wall clock, in milliseconds.
func (r *Run) RightTime() int64 {
	return (netsim.DefaultEpoch + int64(r.World.Now())) / int64(milli)
}

// MayHaveLostWrites reports whether the run has destroyed a disk, or removed a member without a handover.
func (r *Run) MayHaveLostWrites() bool { return r.Impact.Expelled || r.Exempt(LostForGood, 0) }

// observeRemovals records the members that the newest configuration has removed, and whether a fault has kept one of
// them from handing over.
func (r *Run) observeRemovals(before *view.Configuration) {
	for m := range PointersTo(before.Members) {
		if m.Life == 0 || !r.Known.Newest.HasEnded(m.Life) {
			continue
		}
		server := r.ServerAt(m.Address)
		if r.Known.Newest.MemberAt(m.Address) < 0 {
			r.Impact.Removed |= netsim.Nodes(server)
		}
		if before.IsProxy(before.MemberOf(m.Life)) {
			r.Impact.volumes.endedProxies++
			continue // it holds no writes
		}
		r.observeReplacedVolume(m.Life)
		requested := r.removalRequestedAt(m)
		if r.Known.Newest.WasEvicted(m.Life) {
			requested = 1 // the entry may commit long after the faults; the rules for evictions check them
		}
		if requested != 0 && len(before.AssignmentsOf(m.Life)) > 0 && r.Exempt(RemovedWithoutHandover, requested) {
			r.Impact.Expelled = true
			r.recordLoss(m.Life, r.World.Now())
		}
	}
}

// removalRequestedAt returns when an operator first requested the removal of a member, or zero.
func (r *Run) removalRequestedAt(m *view.Member) (first netsim.Time) {
	for _, f := range r.AdminCalls {
		finished := f.Request.Op == wire.OpRemove && f.Outcome == Succeeded && f.Returned < r.World.Now()-r.RecoveryPeriod()
		outdated := f.Request.Op == wire.OpReconfigure && f.Index != 0 && (f.Index < m.Joined || !m.Draining && !m.Leaving)
		over := finished || outdated || f.Outcome == Refused && f.Status != wire.StatusRolledBack
		if slices.Contains(f.Change().Addresses, m.Address) && !over && (first == 0 || f.Invoked < first) {
			first = f.Invoked
		}
	}
	return first
}

// HearsFromNoPeer reports whether a server considers all other members down, or has waited for them after joining and
// heard from none.
func (s *Server) HearsFromNoPeer() bool {
	m := s.Machine
	memberFor := s.Elapsed(s.Times.Entered).Duration()
	for i := range m.Configuration().Members {
		life := m.Configuration().Members[i].Life
		isUpPeer := life != 0 && life != m.Incarnation() && m.IsMemberUp(i)
		if isUpPeer && (m.MemberSilentFor(i) < memberFor || memberFor < s.Settings.HeartbeatInterval/2) {
			return false
		}
	}
	return true
}
