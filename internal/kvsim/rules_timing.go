package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Timing: where nothing is in the way, the store is as fast as its links and disks. Where something is,
// a node gives up neither sooner nor later than its time-outs say.
const timingRules ruleGroup = "timing"

// hop is the longest that a message takes without a fault, with a sync before it.
func (r *run) hop() netsim.Time {
	hop := r.scenario.Network.Latency.Max + r.scenario.Network.Jitter + r.disk.Sync.Max + r.disk.Write.Max
	if r.scenario.VariesSettings {
		hop += batchDelay
	}
	return hop
}

// promptHops is how many hops a plain request takes at most, from its client and back.
const promptHops = 6

// longest is how long an operation may take with nothing in its way.
func (r *run) longest(o *Operation) netsim.Time {
	retry := netsim.Time(r.scenario.Core.RetryInterval)
	switch {
	case o.If != unconditional: // the lease may have to move
		return 4*promptHops*r.hop() + 2*retry
	case o.Op == wire.OpList: // a part may have one key
		return netsim.Time(2*promptHops+2*len(r.keys)) * r.hop()
	case o.Copies != core.CopiesOne: // a replica may be asked before the write has come, and is asked again
		return 2*promptHops*r.hop() + netsim.Time(r.scenario.Core.HeartbeatInterval)
	default:
		return promptHops * r.hop()
	}
}

var _ = timingRules.define(rule{
	name: "answer.is_prompt", spec: 7, at: atOperationEnd, severity: severityMinor,
	says: "With no fault near, a request takes a few messages and syncs. Only conditional writes and those with w= may wait for a timer.",
	check: func(r *run, o *observation) error {
		plan, f := &r.plan[o.number], &r.opStates[o.number]
		took, most := f.returned-f.invoked, r.longest(plan)
		// An unconfirmed write has timed out. The rule failure.has_a_cause checks whether it was allowed to.
		if f.outcome != succeeded || o.status() == wire.StatusUnconfirmed || plan.Waits || took <= most || r.excusedAt(slowAnswer, f.invoked, r.concerned(o.number)) {
			return nil
		}
		return unexcused(slowAnswer, "%s takes %s at %s, and its messages and syncs take %s at most", plan.name(), formatSeconds(took), r.names[f.server], formatSeconds(most))
	},
})

var _ = timingRules.define(rule{
	name: "watch.is_prompt", spec: 35, scenario: "watching", at: atOperationEnd, severity: severityMinor,
	says: "With no fault near, a subscriber that waits for a change hears of the next write within a few messages and syncs.",
	check: func(r *run, o *observation) error {
		plan, f := &r.plan[o.number], &r.opStates[o.number]
		if !plan.Waits {
			return nil
		}
		for dot, w := range r.oracle.allWrites {
			if late := f.returned - w.made; w.version == nil && w.made > f.invoked && late > r.longest(plan) && plan.selectsKey(w.key) && !r.excused(slowAnswer, f.invoked) && !r.deletesNothing(w) {
				return unexcused(slowAnswer, "%s waits for a change at %s, and for %s has not heard of %s, a write of %s", plan.name(), r.names[f.server], formatSeconds(late), dot, w.key)
			}
		}
		return nil
	},
})

// assured has the forwards of which a process has heard that they wait, by request.
type assured map[uint64]uint64

var _ = timingRules.define(rule{
	name: "wait.is_not_cut_short", spec: 9, at: atReply, severity: severityMinor,
	says: "A node that gives a request up by its own timer has waited for the time-out, or has just missed a member. " +
		"An owner's word that the request waits makes that time-out DependencyWait.",
	notes: stateUpdates{
		atReceiveReply: func(r *run, o *observation) {
			reply, ok := receivedBody[*wire.Reply](r)
			if ok && reply.Status == wire.StatusWaiting && r.received.To == o.server.life {
				request := r.forwards[forwardID{o.server.life, reply.Counter}].request
				if request > 0 && request <= uint64(len(r.opStates)) && r.opStates[request-1].counter == reply.Counter {
					setMapEntry(processState[assured](o.server), request, reply.Counter)
				}
			}
		},
	},
	check: func(r *run, o *observation) error {
		s, f, status := o.server, &r.opStates[o.number], o.response.Status
		if s.input.Kind != core.InputWake || s.stopping.asked || s.adopted == nil || s.adopted != s.former || s.input.Full ||
			!r.plan[o.number].Op.OnKey() || slices.Contains(r.output.Probes, core.ProbePeerDown) {
			return nil
		}
		least := min(s.settings.ForwardTimeout, s.settings.DependencyWait)
		switch {
		case r.plan[o.number].If != unconditional:
			return nil // it may find out at any time that no quorum is to be had
		case status == wire.StatusUnconfirmed && r.excused(cannotWait, r.world.Now()):
			return nil
		case status == wire.StatusUnsatisfied && !f.forwarded, status == wire.StatusUnknown && (*processState[assured](s))[uint64(o.number+1)] == max(1, f.counter):
			least = s.settings.DependencyWait
		case status != wire.StatusUnknown && status != wire.StatusNoAnswer && (status != wire.StatusUnconfirmed || r.scenario.VariesSettings):
			return nil
		}
		if waited := s.input.Mono - s.waits.waitingSince(o.number); waited < least {
			return fmt.Errorf("%s answers %s with \"%s\" after %s, and is to wait for %s", r.names[s.index], r.plan[o.number].name(), status,
				formatSeconds(netsim.Time(waited)), formatSeconds(netsim.Time(least)))
		}
		return nil
	},
})

// arrivals are when a process got the forwards of plain writes that carry their time, by request.
type arrivals map[uint64]netsim.Time

var _ = timingRules.define(rule{
	name: "forward.runs_in_time", spec: 9, at: atNewWrite,
	says: "An owner does not make a forwarded write that has waited there for more than RetryInterval, if the forward " +
		"has told its time.",
	notes: stateUpdates{atReceiveForward: func(r *run, o *observation) {
		f, ok := receivedBody[*wire.Forward](r)
		if !ok || !f.Op.Writes() {
			return
		}
		came, request := processState[arrivals](o.server), r.planNumberOfRequest(r.received.From, f.Request)
		if f.Sent == 0 || f.If.Asked {
			setMapEntry(came, request, -1) // for good: it is not known which of the forwards of a request runs
		} else if (*came)[request] >= 0 {
			setMapEntry(came, request, r.world.Now())
		}
	}},
	check: func(r *run, o *observation) error {
		came := (*processState[arrivals](o.server))[uint64(o.accepted.Request)]
		if waited := r.world.Now() - came; came > 0 && waited > netsim.Time(o.server.settings.RetryInterval+pauseThreshold) {
			return fmt.Errorf("%s makes the forwarded write %s, which has waited there for %s", r.names[o.server.index], r.plan[o.newWrite.operation].name(), formatSeconds(waited))
		}
		return nil
	},
})

// hearing is what a process has heard of the other servers.
type hearing struct {
	up    uint64          // a bit for each member, before the step
	beats [64]netsim.Time // by server: when its last heartbeat came
}

var _ = timingRules.define(rule{
	name: "view.follows_what_is_heard", spec: 4, at: atProbe, severity: severityMinor,
	says: "A node takes a member for down only after it has listened for SuspectAfter, and no heartbeat of that member has come.",
	notes: stateUpdates{atInput: func(r *run, o *observation) {
		s, h := o.server, &o.server.hot.hearing
		if s.adopted == nil {
			return
		}
		var up uint64
		for i := range s.adopted.Members {
			if s.machine.Up(i) {
				up |= 1 << i
			}
		}
		h.up = up
		if _, beat := receivedBody[*wire.Heartbeat](r); beat && r.received.To == s.life {
			if i := s.adopted.MemberOf(r.received.From); i >= 0 && up&(1<<i) != 0 {
				h.beats[r.serverAt(s.adopted.Members[i].Address)] = r.world.Now()
			}
		}
	}},
	check: func(r *run, o *observation) error {
		s, h := o.server, &o.server.hot.hearing
		if !slices.Contains(r.output.Probes, core.ProbePeerDown) || s.adopted == nil || s.adopted != s.former {
			return nil
		}
		suspectAfter := netsim.Time(s.settings.SuspectAfter)
		for i := range s.adopted.Members {
			m := &s.adopted.Members[i]
			at := r.serverAt(m.Address)
			switch silent := r.world.Now() - h.beats[at]; {
			case h.up&(1<<i) == 0 || s.machine.Up(i) || saysItStops(r, m.Life):
			case s.times.gap > suspectAfter:
				return fmt.Errorf("%s has stood still for %s, and takes %s for down before it has listened", r.names[s.index], formatSeconds(s.times.gap), m.Address)
			case silent < suspectAfter && h.beats[at] != 0:
				return fmt.Errorf("%s takes %s for down, whose heartbeat came %s ago", r.names[s.index], m.Address, formatSeconds(silent))
			}
		}
		return nil
	},
})

// saysItStops tells whether the message of a step is a notice of a life, which may say that.
func saysItStops(r *run, life view.IncarnationID) bool {
	_, notice := receivedBody[*wire.Notice](r)
	return notice && r.received.From == life
}

// tidyAfter is how long a healed store may keep what it needs no more.
const tidyAfter = 10 * second

var _ = timingRules.define(rule{
	name: "settled.memory_is_freed", spec: 29, at: atSettled, severity: severityMinor, needsHonestDisk: true,
	says: "A settled store has dropped its old tombstones, unless it is to keep them, and holds no value that has long expired.",
	check: func(r *run, _ *observation) (err error) {
		if r.hasLostQuorumOrShard() || r.isConfigChangeStuck() || r.impact.changed > r.world.Now()-tidyAfter {
			return nil
		}
		for i, s := range r.servers {
			if !r.isMember(i) {
				continue
			}
			s.machine.Versions(func(v *store.Version) bool {
				switch w := r.oracle.lookupWrite(v.Dot); {
				case w == nil || w.made > r.world.Now()-tidyAfter:
				case v.TTL != 0 && v.Expires().Millis() > s.input.Wall-tidyAfter.Duration().Milliseconds():
				case v.TTL != 0 && !v.Deleted:
					err = fmt.Errorf("%s still holds the value of %s, which has expired long ago", r.names[i], v.Key)
				case v.Deleted && !r.scenario.Core.KeepTombstones:
					err = fmt.Errorf("%s still keeps the tombstone %s of %s", r.names[i], v.Dot, v.Key)
				}
				return err == nil
			})
		}
		return err
	},
})
