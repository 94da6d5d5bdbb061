package harness

import (
	"slices"
)

// After a disaster, the operator follows docs/store/recovery.md: remove the dead nodes (see planRepairs), wait, and look
// at the cluster's status. If that calls for a recovery, and the losses have exceeded the guarantees, the operator stops
// the cluster, and package disaster recovers a new one from its disks. Otherwise all final checks apply.

// abandon ends the run, since the operator gives the cluster up.
func (r *Run) abandon(why string) {
	if r.Impact.Abandoned == "" {
		r.Impact.Abandoned = why + ", so the operator stopped the cluster at " + FormatSeconds(r.World.Now()) +
			" to recover it from the remaining disks"
		r.Exempt(beyondRepair, 0)
	}
	r.World.Stop()
}

// hasExceededGuarantees reports whether a loss has exceeded the guarantees, and the cluster has not overcome it.
func (r *Run) hasExceededGuarantees() bool {
	return r.Impact.MayNeedRecovery && (r.needsInitialMembers() || r.assessLoss(0, true) == mayNeedRecovery)
}

// reasonToRecover returns a problem in the status of the cluster whose remedy is a recovery, or "". The cluster must
// overcome all other problems by itself.
func (r *Run) reasonToRecover() string {
	c := r.Known.Newest
	if c == nil {
		return "no cluster has formed"
	}
	for _, m := range c.Members {
		if r.isMemberDead(m) {
			return m.Address + " is dead and cannot be removed"
		}
	}
	if r.Cluster.hasParts() && c.AwaitsRestore() {
		return "a part of the snapshot is missing"
	}
	if r.reportsLostQuorum() {
		return "too many voters have lost their data"
	}
	return ""
}

// reportsLostQuorum reports whether the configuration log has no leader, and cannot get one by the account of the
// remaining members.
func (r *Run) reportsLostQuorum() bool {
	members := slices.DeleteFunc(slices.Clone(r.Servers), func(s *Server) bool {
		// The operator cannot see the newest configuration if only lost disks had it.
		isMember := !r.IsDead(s.Index) && s.Adopted != nil && s.Adopted.MemberOf(s.Life) >= 0
		return !isMember || len(s.Log.Voters) == 0
	})
	if slices.ContainsFunc(members, func(s *Server) bool { return s.Leads }) {
		return false
	}
	// A node cannot know that a silent voter is dead. Half of the voters can continue only if their log is settled.
	isUnsettled := func(s *Server) bool { return s.Log.Lost || !s.Log.Settled }
	return len(members) == 0 || r.World.Killed() != 0 || slices.ContainsFunc(members, isUnsettled)
}
