package harness

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/view"
)

// After a disaster, the operator follows docs/store/recovery.md: remove the dead nodes (see planRepairs), wait, and look
// at the cluster's status. A cluster that reports no problem gets all final checks. Otherwise, and only if the losses
// exceeded the guarantees, the operator stops it, and package disaster recovers a new one from its disks.

// abandon ends the run, since the operator gives the cluster up.
func (r *Run) abandon(why string) {
	if r.Impact.Abandoned == "" {
		r.Impact.Abandoned = why + ", so the operator stopped the cluster at " + FormatSeconds(r.World.Now()) + " to recover it from the remaining disks"
		r.Exempt(beyondRepair, 0)
	}
	r.World.Stop()
}

// statusProblem returns a problem that the status of the cluster shows to an operator, or "".
func (r *Run) statusProblem() string {
	c := r.Known.Newest
	if c == nil {
		return "no cluster has formed"
	}
	for m := range PointersTo(c.Members) {
		if problem := r.memberProblem(m); problem != "" {
			return m.Address + " " + problem
		}
	}
	for a := range c.Writers {
		if a.Stage != view.Serving || a.Target {
			return fmt.Sprintf("shard %s cannot finish a change of owners", a.Shard)
		}
	}
	for s := range PointersTo(c.Shards) {
		if len(s.Serving) == 0 {
			return fmt.Sprintf("no node serves shard %s", s.ID)
		}
	}
	return ""
}

// memberProblem describes what is wrong with a member, or returns "".
func (r *Run) memberProblem(m *view.Member) string {
	s := r.Servers[r.ServerAt(m.Address)]
	switch {
	case r.IsDead(s.Index):
		return "is dead and cannot be removed"
	case m.Life != s.Life:
		return "cannot join"
	case m.Leaving:
		return "cannot finish leaving"
	case s.Adopted == nil || s.Adopted.Epoch != r.Known.Newest.Epoch || s.Machine.NotReadyReason() != "":
		return "is not ready"
	case s.Machine.Stats().ToRestore != 0:
		return "cannot finish its restore"
	default:
		return ""
	}
}
