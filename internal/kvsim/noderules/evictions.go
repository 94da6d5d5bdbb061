package noderules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// An entry can commit any time after it was appended, so these rules check an eviction when the leader appends it. They
// rely on the faults and on the messages that the network has delivered, not on the nodes' own state.

const evictionScenario = "standard+" + harness.AutoReplace

func replacesMembers(s *harness.Cluster) bool { return s.Core.ReplaceAfter > 0 }

// AppendedEviction is the eviction that a process has appended to its log as the leader in the current step, if any.
type AppendedEviction struct {
	view.Evict
	Under *view.Configuration // nil if there is none

	last  uint64 // the last index of the log after the previous step
	leads bool   // after the previous step
}

func findAppendedEviction(_ *harness.Run, o *harness.Observation) {
	s, a := o.Server, harness.ProcessState[AppendedEviction](o.Server)
	before := *a
	*a = AppendedEviction{last: s.Log.Last, leads: s.Leads}
	for index := before.last + 1; before.leads && s.Leads && index <= s.Log.Last; index++ {
		entry, _ := s.Machine.LogEntry(index)
		if evict, ok := entry.(view.Evict); ok {
			if a.Evict, a.Under = evict, s.Adopted; s.Adopted.Epoch != evict.Epoch {
				a.Under = s.Former
			}
		}
	}
}

// Deliveries records the messages that have reached each server, by sender.
type Deliveries map[deliveryLink]Delivery

type deliveryLink struct {
	from view.IncarnationID
	to   int
}

// Delivery describes the messages from one incarnation to one server.
type Delivery struct {
	Last       harness.Moment // at the receiver
	EndOfPause netsim.Time    // of the last pause that was as long as the receiver's ReplaceAfter
	Replaced   bool           // the receiver has got the join request of a successor
}

func recordDelivery(r *harness.Run, o *harness.Observation) {
	if r.Received == nil {
		return
	}
	all := harness.RunState[Deliveries](r)
	link := deliveryLink{r.Received.From, o.Server.Index}
	now := r.World.Now()
	d := (*all)[link]
	if o.Server.Elapsed(d.Last) >= netsim.Time(o.Server.Settings.ReplaceAfter) {
		d.EndOfPause = now
	}
	d.Last = o.Server.Now()
	harness.SetMapEntry(all, link, d)
	if enter, ok := harness.ReceivedBody[*wire.Enter](r); ok {
		link.from = enter.Instead
		d = (*all)[link]
		d.Replaced = true
		harness.SetMapEntry(all, link, d)
	}
}

var _ = define(harness.MembersRules, harness.Rule{
	Name: "evicted.was_unreachable", Spec: 12, Scenario: evictionScenario, At: harness.AtStep, Only: replacesMembers,
	Description: "A member is evicted only if a majority of the members has received nothing from it, each for the time " +
		"of its own setting, and faults explain that.",
	Updates: harness.StateUpdates{harness.AtStep: func(r *harness.Run, o *harness.Observation) {
		findAppendedEviction(r, o)
		recordDelivery(r, o)
	}},
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, a, now := o.Server, harness.ProcessState[AppendedEviction](o.Server), r.World.Now()
		if a.Under == nil {
			return nil
		}
		evicted, members, missing := r.Servers[r.Known.ServerOf(a.Life)], 0, 0
		for m := range harness.PointersTo(a.Under.Members) {
			if m.Life == 0 {
				continue
			}
			members++
			witness := r.Servers[r.ServerAt(m.Address)]
			d, patience := (*harness.RunState[Deliveries](r))[deliveryLink{a.Life, witness.Index}], netsim.Time(witness.Settings.ReplaceAfter)
			missedDuringPoll := now-d.EndOfPause <= netsim.Time(s.Settings.SuspectAfter)
			if witness != evicted && patience > 0 && (witness.Elapsed(d.Last) >= patience || missedDuringPoll) {
				missing++
			}
		}
		if 2*missing <= members {
			return fmt.Errorf("%s evicts %s, although only %d of %d members have missed it for long enough", r.Names[s.Index], r.Names[evicted.Index], missing, members)
		}
		if evicted.Life == a.Life && evicted.Adopted != nil && !r.WasDisruptedThroughout(evicted, now-netsim.Time(s.Settings.ReplaceAfter)) {
			return fmt.Errorf("%s evicts %s, which has recently been running without any fault", r.Names[s.Index], r.Names[evicted.Index])
		}
		return nil
	},
})

var _ = define(harness.MembersRules, harness.Rule{
	Name: "evicted.can_be_spared", Spec: 12, Scenario: evictionScenario, At: harness.AtStep, Only: replacesMembers,
	Description: "An eviction leaves two running owners for each slot of the member, and a running quorum for each of its " +
		"shard logs. It waits for a reshard or a restore, and never takes a part of a backup with it.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		a := harness.ProcessState[AppendedEviction](o.Server)
		if a.Under == nil {
			return nil
		}
		c := a.Under
		isRunning := func(member int) bool { // as late as the poll began
			other := r.Servers[r.ServerAt(c.Members[member].Address)]
			return r.World.Now()-other.LastStepAt() <= 2*netsim.Time(o.Server.Settings.SuspectAfter)
		}
		hasPart := c.PartStage(a.Life) != view.PartUnknown && c.PartStage(a.Life) != view.PartImported
		if !harness.CanSpare(c, a.Life, isRunning, true) || c.Reshard.Phase == view.Copying || c.AwaitsRestore() || hasPart {
			return fmt.Errorf("%s evicts %s, although the cluster still needs its data or its vote", r.Names[o.Server.Index], r.Names[r.Known.ServerOf(a.Life)])
		}
		return nil
	},
})

var _ = define(harness.MembersRules, harness.Rule{
	Name: "evicted.has_no_vote", Spec: 12, Scenario: evictionScenario, At: harness.AtStep, Only: replacesMembers,
	Description: "A member that is not known to be dead is evicted only after it has lost its vote in the configuration log.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		a := harness.ProcessState[AppendedEviction](o.Server)
		if a.Under == nil || !slices.Contains(o.Server.Log.Voters, consensus.ID(a.Life)) {
			return nil
		}
		// The join request of a successor marks a voter as dead, and the log no longer counts on its vote (SPEC §11).
		isDead := (*harness.RunState[Deliveries](r))[deliveryLink{a.Life, o.Server.Index}].Replaced
		evicted := r.Servers[r.Known.ServerOf(a.Life)]
		if evicted.Life == a.Life && !isDead {
			return fmt.Errorf("%s evicts %s, which is still a voter of the configuration log", r.Names[o.Server.Index], r.Names[evicted.Index])
		}
		return nil
	},
})

// The rule settled.configurations_agree requires the eviction itself, since no operator removes a dead member that the
// cluster can spare.
var _ = define(harness.MembersRules, harness.Rule{
	Name: "settled.evicted_are_replaced", Spec: 12, Scenario: evictionScenario, At: harness.AtSettled, Only: replacesMembers,
	Description: "An evicted node that runs has started over, unless it has a backup to import.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		c := r.Known.Newest
		if c == nil {
			return nil
		}
		for _, s := range r.Servers {
			if !r.IsDead(s.Index) && c.WasEvicted(s.Life) && s.Machine.Stats().ToRestore == 0 {
				return fmt.Errorf("%s was evicted and runs again, but has not started over as a spare", r.Names[s.Index])
			}
		}
		return nil
	},
})
