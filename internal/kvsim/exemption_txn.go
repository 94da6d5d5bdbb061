package kvsim

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// What the rules let pass of deeds. docs/store/transactions.md names each of these limits.

var (
	contention   = ground{"a write that has waited for a locked key", func(r *run, since netsim.Time) bool { return r.impact.locked >= max(1, since) }}
	openDecision = ground{"a request that has waited for an intent, in a store with a shard of two owners, or with new owners", func(r *run, since netsim.Time) bool {
		return max(r.impact.held, r.impact.locked) >= max(1, since) && (runState[service](r).rearranged >= since ||
			slices.ContainsFunc(r.oracle.newest.Shards, func(s view.Shard) bool { return len(s.Members) == 2 }))
	}}
)

var (
	keyIsLocked = excuses(excuse{
		name: "key-is-locked", grounds: []ground{contention}, fades: milli,
		says: "A write with a quorum is refused, or outlasts its client: other writes of several keys hold its keys.",
	})
	decisionIsOpen = excuses(excuse{
		name: "decision-is-open", grounds: []ground{openDecision}, fades: milli,
		says: "A request fails while nodes stop in turns: it has met an intent, and a shard has no quorum to end that.",
	})
	ownersChangeSlowly = excuses(excuse{
		name: "steps-outlast-new-owners", faults: slowing, slight: true,
		says: "A write with an id stays in doubt on slightly slow links: its owners change, and their lease takes longer than its repetitions.",
	})
	releaseUntold = excuses(excuse{
		name: "release-is-not-told", faults: accidents,
		says: "A node refuses its first write with an id or of several keys, and blames an earlier release: a member is heard, and does not answer.",
	})
	idExpires = excuses(excuse{
		name: "id-expires-early", faults: ofClocks, forGood: true,
		says: "A repetition is made anew: a clock was so far ahead that the store had forgotten the id.",
	})
)

// hopsOfDeed is how many messages with a sync a write of several keys takes at most: two attempts, and a lease for each step.
const hopsOfDeed = 40

// fewWaiting is a limit of waiting requests that the steps of a few deeds reach.
const fewWaiting = 10

// takesItsSteps tells whether a deed has ended without a result because of its own steps, or the locks of others.
func (r *run) takesItsSteps(o *observation) bool {
	f := &r.opStates[o.number]
	if r.plan[o.number].Op != wire.OpChange {
		return false
	}
	stepWasIgnored := func() bool { return fewCounters.holds(r, f.invoked) && r.excused(inDoubt, f.invoked) }
	switch o.status() {
	case 0:
		return f.returned-f.invoked < hopsOfDeed*r.hop() || r.excused(keyIsLocked, f.invoked) || r.excused(slowAnswer, f.invoked)
	case wire.StatusUnknown:
		return changing.holds(r, f.invoked) && r.excused(ownersChangeSlowly, f.invoked)
	case wire.StatusBusy:
		return r.excused(keyIsLocked, f.invoked) || stepWasIgnored()
	case wire.StatusUnconfirmed: // its steps crowd a node that has room for a few
		return stepWasIgnored() || (r.scenario.VariesSettings || r.scenario.Core.MaxWaiting <= fewWaiting) && r.excused(overloaded, f.invoked)
	case wire.StatusNoMajority: // the clock of the leaseholder is behind, or a short lease has ended during the wait for a lock
		return strings.HasPrefix(o.response.Reason, "An earlier lease") && r.excused(clockLooksWrong, f.invoked) ||
			r.scenario.VariesSettings && r.excused(keyIsLocked, f.invoked)
	default:
		return false
	}
}

// awaitedQuorum tells whether a request has waited in vain for the end of a write of several keys.
func (r *run) awaitedQuorum(number int32, status wire.Status) bool {
	if plan := &r.plan[number]; !plan.isTxn() && plan.Op != wire.OpList {
		return false
	}
	waited := status == wire.StatusNoAnswer || status == wire.StatusUnsatisfied || status == wire.StatusBusy
	return waited && r.excused(decisionIsOpen, r.opStates[number].invoked)
}

// releaseIsUntold tells whether a fault may have kept a member from telling its release.
func (r *run) releaseIsUntold(status wire.Status) bool {
	return status == wire.StatusTooOld && r.excused(releaseUntold, r.world.Now())
}

// clocksRanAhead tells whether any receipt may have expired early.
func (r *run) clocksRanAhead() bool {
	return r.oracle.clock-r.rightTime() > int64(2*60*second/milli) && r.excused(idExpires, 0)
}

// fewOwners says that a shard has had one owner only.
type fewOwners bool

// mayBeLost tells whether lost disks excuse what has become of an act. One that a quorum has outlives any one loss.
func (r *run) mayBeLost(decided bool) bool {
	losses := max(r.impact.wipes+r.world.Killed().Len(), len(r.oracle.newest.Ended))
	return (!decided || losses > 1 || bool(*runState[fewOwners](r))) && r.oracle.hasLostWrites() && r.bereaved()
}
