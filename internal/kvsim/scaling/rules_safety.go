package scaling

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// replicaCount returns the number of copies that the operators expect in a configuration.
func replicaCount(r *harness.Run, c *view.Configuration) int {
	if r.Cluster.Core.ReplicaCount == 0 {
		return r.Cluster.ReplicaCount
	}
	return c.ReplicaCount
}

// changeOf returns the change that an entry requests, or the zero value.
func changeOf(entry view.Entry) view.Change { return reconfigurationOf(entry).Change }

func reconfigurationOf(entry view.Entry) view.Reconfigure {
	request, _ := entry.(view.Request)
	reconfigure, _ := request.Operation.(view.Reconfigure)
	return reconfigure
}

// mustBeSafe reports whether an entry is real, has an effect, is not forced, and finds a replica count.
func mustBeSafe(r *harness.Run, o *harness.Observation) bool {
	return o.Server != nil && o.Before.Epoch != o.After.Epoch && !changeOf(o.Entry).Force && replicaCount(r, o.Before) > 0
}

// pollStarts holds, for each epoch, the earliest time at which a leader can have begun the poll for a step.
type pollStarts map[uint64]pollStart

type pollStart struct {
	at       netsim.Time
	proposed bool
}

func recordEpoch(r *harness.Run, o *harness.Observation) {
	for epoch := o.Before.Epoch + 1; epoch <= r.Known.Newest.Epoch; epoch++ {
		harness.SetMapEntry(harness.RunState[pollStarts](r), epoch, pollStart{at: r.World.Now()})
	}
}

// recordProposal advances the start of an epoch's poll at its first proposal, since a poll is open for SuspectAfter.
func recordProposal(r *harness.Run, o *harness.Observation) {
	s := o.Server
	starts := harness.RunState[pollStarts](r)
	for index := s.Log.Applied + 1; s.Leads && index <= s.Log.Last; index++ {
		var epoch uint64
		switch entry, _ := s.Machine.LogEntry(index); entry := entry.(type) {
		case view.Advance:
			epoch = entry.Epoch
		case view.Evict:
			epoch = entry.Epoch
		}
		if start, ok := (*starts)[epoch]; ok && !start.proposed {
			opened := r.World.Now() - netsim.Time(s.Settings.SuspectAfter+s.Settings.HeartbeatInterval)
			(*starts)[epoch] = pollStart{at: max(start.at, opened), proposed: true}
		}
	}
}

// A node may fail while an entry is on its way, so only the failures before its cause count: the request of an operator,
// or the leader's poll.
var keepsQuorums = harness.Rule{
	Name: "step.keeps_quorums", At: harness.AtEntry,
	Description: "No unforced request and no step of the planner leaves a shard or the configuration log without the running " +
		"majority that it had, counting all members that had failed before the request or the poll.",
	Updates: harness.StateUpdates{harness.AtNewestConfig: recordEpoch, harness.AtRecord: recordProposal},
	Check: func(r *harness.Run, o *harness.Observation) error {
		if !mustBeSafe(r, o) || causeTime(r, o) == 0 {
			return nil
		}
		isAbsent := absentSince(r, causeTime(r, o))
		for i := range o.After.Shards {
			if hasMajority(owners(o.Before, i), isAbsent) && !hasMajority(owners(o.After, i), isAbsent) {
				return fmt.Errorf("log entry %d ends the quorum of shard %d: too many owners were down", o.After.Index, i+1)
			}
		}
		endsNow := canDecide(o.Before, o.Server, isAbsent) && !canDecide(o.After, o.Server, isAbsent)
		endsLater := hasMajority(voters(o.Before, o.Server, isAbsent), isAbsent) &&
			!hasMajority(voters(o.After, o.Server, isAbsent), isAbsent)
		if endsNow || endsLater {
			return fmt.Errorf("log entry %d ends the quorum of the configuration log: too many voters were down", o.After.Index)
		}
		return nil
	},
}

// causeTime returns the earliest time at which a node can have decided on an entry, or zero if the entry only reports a fact.
func causeTime(r *harness.Run, o *harness.Observation) (first netsim.Time) {
	switch entry := o.Entry.(type) {
	case view.Advance, view.Evict:
		return (*harness.RunState[pollStarts](r))[o.Before.Epoch].at
	case view.Request:
		for _, call := range r.AdminCalls {
			isOpen := call.Life == entry.By && call.Index == 0 && call.Outcome != harness.Refused
			matches := changeOf(entry).Kind == view.NoChange || slices.Equal(call.Change().Addresses, changeOf(entry).Addresses)
			if isOpen && matches && (first == 0 || call.Invoked < first) {
				first = call.Invoked
			}
		}
	}
	return first
}

// absentSince returns a function that reports whether a member has been unable to send any message from a time until now.
func absentSince(r *harness.Run, since netsim.Time) func(view.Member) bool {
	var absent netsim.NodeSet
	for _, f := range r.World.Faults() {
		stops := slices.Contains([]netsim.FaultKind{netsim.Crash, netsim.Tear, netsim.Wipe, netsim.Kill, netsim.Pause}, f.Effect.Kind)
		isolates := f.Effect.Kind == netsim.Isolate && f.Effect.Peers == 0 && f.Effect.Class == ""
		if (stops || isolates) && f.Began < since && f.Ended == 0 {
			absent |= f.Effect.Nodes
		}
	}
	return func(m view.Member) bool {
		isLost := slices.ContainsFunc(r.Losses, func(l harness.Loss) bool { return l.Life == m.Life && l.At < since })
		s := r.Servers[r.ServerAt(m.Address)]
		hasExited := !r.World.Up(s.ID()) && s.LastStepAt() < since
		return isLost || hasExited || absent.Has(r.ServerAt(m.Address))
	}
}

func hasMajority(group []view.Member, isAbsent func(view.Member) bool) bool {
	return 2*len(slices.DeleteFunc(slices.Clone(group), isAbsent)) > len(group)
}

// owners returns the owners of the shard with an index.
func owners(c *view.Configuration, index int) (members []view.Member) {
	for _, i := range c.Shards[index].Serving {
		members = append(members, c.Members[i])
	}
	return members
}

// canDecide reports whether a majority of the voters that s knows are members of c, and present.
func canDecide(c *view.Configuration, s *harness.Server, isAbsent func(view.Member) bool) bool {
	present := 0
	for _, m := range c.Members {
		if slices.Contains(s.Log.Voters, consensus.ID(m.Life)) && !isAbsent(m) {
			present++
		}
	}
	return 2*present > len(s.Log.Voters)
}

// voters returns the members that keep the vote which they have according to s, or are present and so can get one.
func voters(c *view.Configuration, s *harness.Server, isAbsent func(view.Member) bool) []view.Member {
	return slices.DeleteFunc(slices.Clone(c.Members), func(m view.Member) bool {
		return m.Life == 0 || m.Leaving || isAbsent(m) && !slices.Contains(s.Log.Voters, consensus.ID(m.Life))
	})
}

// overdueMembers holds the members that have been unreachable for ReplaceAfter during a request to remove them. They
// no longer count as copies.
type overdueMembers map[view.IncarnationID]bool

func recordOverdueMembers(r *harness.Run, o *harness.Observation) {
	s := o.Server
	if s.Adopted == nil || s.Settings.ReplaceAfter == 0 {
		return
	}
	since := r.World.Now() - netsim.Time(s.Settings.ReplaceAfter)
	for m := range harness.PointersTo(s.Adopted.Members) {
		isNamed := slices.ContainsFunc(s.Waits.Open, func(w harness.WaitingRequest) bool {
			return slices.Contains(w.Call.Change().Addresses, m.Address)
		})
		if m.Life == 0 || !isNamed && !(m.Draining && s.Leads) {
			continue
		}
		if other := r.Servers[r.ServerAt(m.Address)]; other.Life != m.Life || r.WasDisruptedThroughout(other, since) {
			harness.SetMapEntry(harness.RunState[overdueMembers](r), m.Life, true)
		}
	}
}

var keepsCopies = harness.Rule{
	Name: "step.keeps_copies", At: harness.AtEntry,
	Description: "A shard falls below the replica count only by force, by the loss of a disk, or by losing a member that has " +
		"been down for --replace-after.",
	Updates: harness.StateUpdates{harness.AtRecord | harness.AtBusy: recordOverdueMembers},
	Check: func(r *harness.Run, o *harness.Observation) error {
		if _, evicts := o.Entry.(view.Evict); evicts || !mustBeSafe(r, o) { // see evictsForGain
			return nil
		}
		if advance, _ := o.Entry.(view.Advance); advance.Step.Kind == view.StepRelease {
			return checkRelease(r, o, advance.Step)
		}
		isWrittenOff := func(m view.Member) bool {
			_, replaces := o.Entry.(view.Enter)
			return o.After.HasEnded(m.Life) && (replaces || (*harness.RunState[overdueMembers](r))[m.Life])
		}
		switches := o.Before.Reshard.Phase == view.Copying && o.After.Reshard.Phase == view.Switched
		for i, s := range o.After.Shards {
			want := replicaCount(r, o.Before)
			if switches { // the count may have risen since reshard.has_enough_nodes checked the start
				want = min(want, len(o.Before.Reshard.Require)/len(o.After.Shards))
			} else {
				want = min(want, len(slices.DeleteFunc(owners(o.Before, i), isWrittenOff)))
			}
			if len(s.Serving) < want {
				return fmt.Errorf("log entry %d leaves shard %s with %s, although the replica count is %d",
					o.After.Index, s.ID, words.Counted(len(s.Serving), "owner"), replicaCount(r, o.Before))
			}
		}
		return nil
	},
}

// checkRelease returns an error if an owner gives up a replica that the shard needs. Owners that are down may be lost.
func checkRelease(r *harness.Run, o *harness.Observation, step view.Step) error {
	isAbsent := absentSince(r, causeTime(r, o))
	running := func(c *view.Configuration) int { return len(slices.DeleteFunc(owners(c, int(step.Shard)-1), isAbsent)) }
	if left := running(o.After); left < min(running(o.Before), o.Before.ReplicaCount) {
		return fmt.Errorf("log entry %d leaves shard %s with %s, although the replica count is %d",
			o.After.Index, step.Shard, words.Counted(left, "running owner"), o.Before.ReplicaCount)
	}
	return nil
}

// shortages records the latest epoch in which a node has been short of memory or disk space, or has been so recently
// that the others may not know better.
type shortages struct {
	last  netsim.Time
	epoch uint64
}

func recordShortage(r *harness.Run, o *harness.Observation) {
	seen := harness.RunState[shortages](r)
	if input := &o.Server.Input; input.Memory != core.MemoryFree || input.Disk != core.DiskFree || input.Full {
		seen.last = r.World.Now()
	}
	if seen.last != 0 && r.World.Now()-seen.last < r.RecoveryPeriod() && r.Known.Newest != nil {
		seen.epoch = r.Known.Newest.Epoch
	}
}

var evictsForGain = harness.Rule{
	Name: "evicted.for_a_gain", At: harness.AtEntry,
	Description: "With a replica count, a member is evicted only if others have taken over its replica, or if a node is short " +
		"of memory or disk space.",
	Updates: harness.StateUpdates{harness.AtStep: recordShortage},
	Check: func(r *harness.Run, o *harness.Observation) error {
		evict, ok := o.Entry.(view.Evict)
		if !ok || !mustBeSafe(r, o) || harness.RunState[shortages](r).epoch >= evict.Epoch {
			return nil
		}
		m := &o.Before.Members[o.Before.MemberOf(evict.Life)]
		isReplaced := m.Shard == 0 || len(o.After.Shard(m.Shard).Serving) >= replicaCount(r, o.Before)
		if !isReplaced || len(o.Before.AssignmentsOf(m.Life)) == 0 {
			return fmt.Errorf("log entry %d evicts %s, although no member has taken over or needs space", o.After.Index, m.Address)
		}
		return nil
	},
}

var leavesEnough = harness.Rule{
	Name: "removal.leaves_enough", At: harness.AtEntry,
	Description: "The unforced removal of an owner is accepted only if the other members can fill its shard, or if it has " +
		"been down for --replace-after.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if !mustBeSafe(r, o) || o.After.Target != nil { // keepsCopies checks the shards of a reshard
			return nil
		}
		c := o.After
		isRemoved := func(m view.Member) bool {
			return m.Draining && !o.Before.Members[o.Before.MemberAt(m.Address)].Draining
		}
		// The removal of a member that is down may overtake earlier ones, whose members then keep their replicas.
		overtakes := len(reconfigurationOf(o.Entry).Seen.Unavailable) > 0
		remaining := make([]int, 1+len(c.Shards)) // by shard id
		available := 0                            // spares, and the surplus of shards
		for _, m := range c.Members {
			if m.Life == 0 || m.Leaving || isRemoved(m) || m.Draining && !overtakes {
				continue
			}
			remaining[m.Shard]++
			if m.Shard == 0 || remaining[m.Shard] > c.ReplicaCount {
				available++
			}
		}
		for i := range c.Shards {
			for _, m := range owners(c, i) {
				left := remaining[m.Shard] + available
				if isRemoved(m) && left < c.ReplicaCount && !(*harness.RunState[overdueMembers](r))[m.Life] {
					return fmt.Errorf("log entry %d accepts the removal of %s, which leaves %s for shard %s instead of %d",
						c.Index, m.Address, words.Counted(left, "member"), m.Shard, c.ReplicaCount)
				}
			}
		}
		return nil
	},
}
