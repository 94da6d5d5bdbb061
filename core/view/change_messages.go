package view

import (
	"fmt"
	"slices"
)

// DescribeChanges returns log messages for operators that describe the changes from old to the later configuration
// next. They name the members that joined, returned after data loss or were deleted, and the progress of a reshard.
// Evictions, which deserve a warning, and changes that were undone in between are not mentioned.
func DescribeChanges(old, next *Configuration) (lines []string) {
	addf := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	for i := range next.Members {
		m := &next.Members[i]
		was := IncarnationID(0)
		if at := old.MemberAt(m.Address); at >= 0 {
			was = old.Members[at].Life
		}
		switch {
		case m.Life == was:
		case next.IsProxy(i):
			if old.MemberOf(m.Life) < 0 {
				addf("%s is running without its volume", m.Address)
			}
		case was == 0:
			addf("%s joined the cluster", m.Address)
		case m.Life == 0:
			addf("%s was deleted from the view, and invited again", m.Address)
		default:
			addf("%s lost its data and rejoined as a new incarnation", m.Address)
		}
	}
	for i := range old.Members {
		if m := &old.Members[i]; next.MemberAt(m.Address) < 0 && !next.WasEvicted(m.Life) && !old.IsProxy(i) {
			addf("%s was deleted from the view", m.Address)
		}
	}
	return slices.Concat(lines, describeGoals(old, next), describeReshard(old, next))
}

// describeGoals returns log messages about the replica count, and about removals that have begun or were canceled.
func describeGoals(old, next *Configuration) (lines []string) {
	if old.ReplicaCount != next.ReplicaCount {
		lines = append(lines, fmt.Sprintf("the cluster keeps %s of each shard", counted(next.ReplicaCount, "replica")))
	}
	for i := range next.Members {
		m := &next.Members[i]
		switch at := old.MemberOf(m.Life); {
		case at < 0 || old.Members[at].Draining == m.Draining || m.Leaving:
		case m.Draining:
			lines = append(lines, m.Address+" is draining")
		default:
			lines = append(lines, "the removal of "+m.Address+" was canceled")
		}
	}
	return lines
}

// describeReshard returns log messages about the progress of a reshard between the configurations old and next.
func describeReshard(old, next *Configuration) (lines []string) {
	addf := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	r := &next.Reshard
	same := old.Reshard.Started == r.Started
	if same && old.Reshard.Phase == r.Phase && old.isHandingOver() == next.isHandingOver() {
		return nil
	}
	name := fmt.Sprintf("reshard to %d shards, epoch %d", r.Count, next.Epoch)
	if r.Count == 1 {
		name = fmt.Sprintf("reshard to 1 shard, epoch %d", next.Epoch)
	}
	known := same && old.Reshard.Phase != Copying
	switch r.Phase {
	case NoReshard:
	case Copying:
		addf("%s: started; previous shard count %d, %d slots to move", name, len(old.Shards), r.Moves)
	case Aborted:
		addf("%s: rolled back; the shard count remains %d", name, len(next.Shards))
	case Switched:
		if !known {
			addf("%s: switched to the new owners", name)
		}
		if !next.isHandingOver() {
			addf("%s: done; the former owners have handed over their data", name)
		}
	}
	return lines
}

// isHandingOver reports whether the last reshard has switched to its new layout, but the former owners are still
// handing over their data.
func (c *Configuration) isHandingOver() bool {
	return c.Reshard.Phase == Switched && len(c.Reshard.Require) > 0 && slices.ContainsFunc(c.Assignments, func(a Assignment) bool {
		return a.Stage == Closed && a.Replica < c.Reshard.Require[0]
	})
}
