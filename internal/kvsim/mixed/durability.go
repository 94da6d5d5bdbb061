package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The harness knows which writes are lost. This file decides whether the guarantees allowed that, so that the oracle
// still reports a write that was acknowledged with too few copies.

// lostAt returns the time from which the write of call i may be missing, or zero if it must not be. A plain write may
// be lost with the disks that held it, if its write concern required no more. A write that went through a shard log may
// be lost only with more than half of the log's voters. In both cases the harness must have found it lost.
func (r *run) lostAt(i int) netsim.Time {
	call := &r.log.Calls[i]
	plain := !call.IsCommand() && call.Commit != oracle.Committed
	invoked := netsim.Time(call.Invoked)
	var gone []view.IncarnationID
	for n, l := range r.Losses {
		if call.Changes == nil || l.At < invoked && !r.Known.HasWrittenSince(l.Life, invoked) {
			continue
		}
		gone = append(gone, l.Life)
		losesLog := destroysLogMajority(r.configurationBefore(l), r.Losses[:n+1], call)
		losesPlain := plain && len(gone) >= r.promisedDisks(origin) && r.wasOwner(gone, call)
		if !losesLog && (!losesPlain || r.survivesRemovals(i, r.Losses[:n+1])) {
			continue
		}
		isLost := func(of *harness.ReplicaRecord) bool {
			return losesLog || losesPlain && slices.Contains(gone, of.Life) // the writer may have handed its slots over
		}
		if !call.Status.Definite() || r.HasLostWriteOf(r.log.Attempts[i].Request.ID, r.log.Attempts[i].Response, isLost) {
			return max(l.At, invoked)
		}
	}
	return 0
}

// survivesRemovals reports whether a majority has confirmed the plain write of call i, and all losses are unforced removals.
func (r *run) survivesRemovals(i int, losses []harness.Loss) bool {
	isConfirmed := r.log.Attempts[i].Request.Copies != core.CopiesLocal && r.promisedDisks(&r.log.Calls[i]) > 1
	return isConfirmed && !slices.ContainsFunc(losses, func(l harness.Loss) bool { return !l.Removed })
}

// lostKeys returns the value of call.LostKeys. A transaction within one shard survives or is lost with its record.
func (r *run) lostKeys(call *oracle.Call) (keys []string) {
	if !call.Replayed || len(r.Losses) == 0 || !r.spansShards(call) {
		return nil
	}
	invoked := netsim.Time(r.log.FirstAttempt(call).Invoked)
	for _, change := range call.Changes {
		part := &oracle.Call{Changes: []oracle.Change{change}}
		for n, l := range r.Losses {
			isLater := l.At >= invoked || r.Known.HasWrittenSince(l.Life, invoked)
			if isLater && destroysLogMajority(r.configurationBefore(l), r.Losses[:n+1], part) {
				keys = append(keys, change.Key)
				break
			}
		}
	}
	return keys
}

// spansShards reports whether the keys that call writes have ever been in different shards.
func (r *run) spansShards(call *oracle.Call) bool {
	for _, l := range r.layouts {
		for _, change := range call.Changes {
			if l.Layout.Owner(shard.SlotOf(change.Key)) != l.Layout.Owner(shard.SlotOf(call.Changes[0].Key)) {
				return true
			}
		}
	}
	return false
}

// destroysLogMajority reports whether the last of losses was a voter of a log of c for a key that call writes, so that
// more than half of that log's voters are gone. Unmount faults together with the loss of a minority do not count, and
// neither do unforced removals alone.
func destroysLogMajority(c *view.Configuration, losses []harness.Loss, call *oracle.Call) bool {
	return c != nil && slices.ContainsFunc(c.Logs, func(log view.ShardLog) bool {
		var destroyed, unmounted, removed int
		for _, l := range losses {
			switch {
			case !slices.Contains(log.Voters, l.Life):
			case l.Unmounted:
				unmounted++
			case l.Removed:
				removed++
			default:
				destroyed++
			}
		}
		gone := destroyed + removed
		isMajorityGone := destroyed+unmounted > 0 && 2*gone >= len(log.Voters) && 2*(gone+unmounted) > len(log.Voters)
		return isMajorityGone && slices.Contains(log.Voters, losses[len(losses)-1].Life) && writesToSlots(call, &log.Slots)
	})
}

// repeatsDestroyedCommand reports whether call has the idempotency key of a completed command, and may have run again
// because most disks of that command's shard were destroyed since. The oracle allows that only for unknown outcomes.
func (r *run) repeatsDestroyedCommand(call *oracle.Call) bool {
	if call.ID == "" || call.Replayed || call.Status == oracle.Rejected {
		return false
	}
	at := slices.IndexFunc(r.log.Calls, func(c oracle.Call) bool {
		return c.ID == call.ID && c.Status.Definite() && c.Returned < call.Invoked
	})
	for n := 0; at >= 0 && n < len(r.Losses); n++ {
		first := &r.log.Calls[at]
		lost := r.Losses[n].At
		isBetween := first.Invoked <= lost.Duration() && lost.Duration() <= call.Returned
		if isBetween && destroysLogMajority(r.configurationBefore(r.Losses[n]), r.Losses[:n+1], first) {
			return true
		}
	}
	return false
}

func writesToSlots(call *oracle.Call, slots *shard.Set) bool {
	return slices.ContainsFunc(call.Changes, func(c oracle.Change) bool { return slots.Has(shard.SlotOf(c.Key)) })
}

// wasOwner reports whether any of the incarnations has ever been responsible for a key that call writes.
func (r *run) wasOwner(lives []view.IncarnationID, call *oracle.Call) bool {
	for _, l := range r.layouts {
		for i := range l.Assignments {
			a := &l.Assignments[i]
			if slices.Contains(lives, a.Life) && writesToSlots(call, &a.Slots) {
				return true
			}
		}
	}
	return false
}

// promisedDisks returns the minimum number of disks that must hold the plain write of call i once it is acknowledged.
func (r *run) promisedDisks(i int) int {
	call, a := &r.log.Calls[i], &r.log.Attempts[i]
	c := r.layoutAt(netsim.Time(call.Returned)).Configuration
	if c == nil || a.Request.Copies == core.CopiesOne || call.Status != oracle.OK || a.Response.Unconfirmed {
		return 1
	}
	owners := r.Nodes
	for _, change := range call.Changes {
		counted := c.Shard(c.Layout.Owner(shard.SlotOf(change.Key))).Serving
		if a.Request.Copies == core.CopiesLocal {
			counted = r.inRegionOf(a.Node, c, counted)
		}
		owners = min(owners, len(counted))
	}
	return owners/2 + 1
}

// inRegionOf returns the members that are in the same region as node.
func (r *run) inRegionOf(node int, c *view.Configuration, members []int) []int {
	return slices.DeleteFunc(slices.Clone(members), func(m int) bool {
		return r.Regions > 0 && r.regionOf(slices.Index(r.Names, c.Members[m].Address)) != r.regionOf(node)
	})
}
