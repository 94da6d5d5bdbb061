package kvsim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Members: nodes join, lose their disks and leave, and all writes count that a member still holds.
const membersRules ruleGroup = "members"

// quest is whom a server has been told of, while it belongs to no store.
type quest struct {
	left  []string    // members that it has not asked since
	since netsim.Time // when it was told
	most  netsim.Time // how long it may take to ask them
}

var _ = membersRules.define(rule{
	name: "search.asks_all_members", spec: 19, at: atUnready,
	says:  "A node that learns that it is no member goes on to ask all members, whatever its VIEW names.",
	notes: stateUpdates{atAdopt: func(_ *run, o *observation) { *processState[quest](o.server) = quest{} }},
	check: func(r *run, o *observation) error {
		s, now := o.server, r.world.Now()
		if s.adopted != nil {
			return nil
		}
		q := processState[quest](s)
		for send := range sentBodies[*wire.Hello](r) {
			q.left = slices.DeleteFunc(q.left, func(address string) bool { return address == send.To })
		}
		beat := netsim.Time(s.settings.HeartbeatInterval)
		if o.server.input.Full || s.times.gap > 2*beat {
			q.since = now
		}
		if len(q.left) > 0 {
			if now-q.since > q.most {
				return fmt.Errorf("%s looks for its store, and has not asked %s for %s, of whom it was told", r.names[s.index], q.left[0], formatSeconds(now-q.since))
			}
			return nil
		}
		if c := r.toldOf(); c != nil {
			for i := range c.Members {
				if c.Members[i].Address != r.names[s.index] {
					q.left = append(q.left, c.Members[i].Address)
				}
			}
			q.since, q.most = now, 3*beat
			if slices.Contains(r.output.Probes, core.ProbeStartedOver) { // it asks at once, and before anybody tells it more
				q.most = beat / 2
			}
		}
		return nil
	},
})

// toldOf is the configuration by which a server learns in a step that it is no member; nil if it does not.
func (r *run) toldOf() *view.Configuration {
	learns := slices.Contains(r.output.Probes, core.ProbeStartedOver) || slices.Contains(r.output.Probes, core.ProbeExcluded) ||
		slices.ContainsFunc(r.output.Sends, func(s core.Send) bool { _, ok := s.Message.Body.(*wire.Enter); return ok })
	if r.received == nil || !learns {
		return nil
	}
	var encoded []byte
	switch b := r.received.Body.(type) {
	case *wire.Welcome:
		encoded = b.Store
	case *wire.Configuration:
		encoded = b.Encoded
	default:
		return nil
	}
	reader := codec.NewReader(encoded)
	return view.ReadConfiguration(&reader)
}

var _ = membersRules.define(rule{
	name: "place.is_taken_once", spec: 19, scenario: "membership", at: atProbe,
	says: "A life whose disk has forgotten the store does not take its place there again.",
	check: func(r *run, o *observation) error {
		s := o.server
		if s.adopted != nil && slices.Contains(r.output.Probes, core.ProbeJoined) && s.adopted.HasReported(s.life) {
			return fmt.Errorf("%s takes the place of its life in the store with nothing on its disk, and has told of it before", r.names[s.index])
		}
		return nil
	},
})

var _ = membersRules.define(rule{
	name: "leaver.is_waited_for", spec: 19, scenario: "membership", at: atProbe,
	says: "A leaving member that falls silent is expelled only after a time-out.",
	check: func(r *run, o *observation) error {
		c, s := o.server.adopted, o.server
		if c == nil || !slices.Contains(r.output.Probes, core.ProbeLeaverSilent) {
			return nil
		}
		longest := time.Duration(-1)
		for i := range c.Members {
			if c.Members[i].Leaving {
				longest = max(longest, s.machine.Silent(i))
			}
		}
		if longest < 0 || longest >= s.settings.ForwardTimeout {
			return nil
		}
		return fmt.Errorf("%s has a member deleted that is to hand over what it holds, and was silent for %s only", r.names[s.index], formatSeconds(netsim.Time(longest)))
	},
})

var _ = membersRules.define(rule{
	name: "owner.is_not_the_last", spec: 19, scenario: "membership", at: atEntry,
	says: "A deletion never takes the last member of a shard, its last owner, or its last owner that is up.",
	check: func(_ *run, o *observation) error {
		request, _ := o.entry.(view.Request)
		remove, ok := request.Operation.(view.Remove)
		at := o.before.MemberAt(remove.Address)
		if !ok || at < 0 || o.before.Members[at].Life == 0 || o.before.Members[at].Leaving {
			return nil
		}
		life := o.before.Members[at].Life
		if still := o.after.MemberOf(life); still >= 0 && !o.after.Members[still].Leaving {
			return nil
		}
		inForce := func(a *view.Assignment) bool { return a.Stage != view.Closed && !a.Target }
		down := func(life view.IncarnationID) bool { return slices.Contains(remove.Down, life) }
		var own *view.Assignment
		for i := range o.before.Assignments {
			if a := &o.before.Assignments[i]; a.Life == life && inForce(a) {
				own = a
			}
		}
		if own == nil {
			return nil
		}
		for a := range pointersTo(o.before.Assignments) {
			if a.Life != life && a.Shard == own.Shard && inForce(a) && (own.Stage != view.Serving || a.Stage == view.Serving && (down(life) || !down(a.Life))) {
				return nil
			}
		}
		return fmt.Errorf("entry %d deletes %s, which leaves shard %s to nobody", o.after.Index, remove.Address, own.Shard)
	},
})

// leaverPatience is how long a deletion may take while nothing happens but that nodes are away: they have to be silent for
// a while, and the others to get what the leaving one holds.
const leaverPatience = 15 * netsim.Second

// leavers are since when members are to leave, by address.
type leavers map[string]netsim.Time

var _ = membersRules.define(rule{
	name: "deletion.waits_for_nobody_absent", spec: 19, scenario: "replaced", at: atHeal,
	says: "A deletion is over within 15 s though a member is absent, if the others hold everything.",
	only: func(s *Scenario) bool { return s.ReplacesMembers },
	notes: stateUpdates{atNewestConfig: func(r *run, _ *observation) {
		kept, c := runState[leavers](r), r.oracle.newest
		before := *kept
		*kept = nil
		for i := range c.Members {
			if m := &c.Members[i]; m.Leaving {
				setMapEntry(kept, m.Address, cmp.Or(before[m.Address], r.world.Now()))
			}
		}
	}},
	check: func(r *run, _ *observation) error {
		since, c := r.scenario.ChaosEnd-leaverPatience, r.oracle.newest
		absent, calm := r.unreachableNodesSince(since)
		if !calm || c == nil || !r.hasQuorumWithout(absent) {
			return nil
		}
		serves := func(member int) bool { return !absent.Has(r.serverAt(c.Members[member].Address)) }
		for server, name := range r.names[:len(r.servers)] {
			if at := (*runState[leavers](r))[name]; at != 0 && at < since && !absent.Has(netsim.NodeID(server)) && slices.ContainsFunc(c.Shards[0].Serving, serves) {
				return fmt.Errorf("%s was deleted at %s and is still a member at %s, though others serve its shard", name, formatSeconds(at), formatSeconds(r.world.Now()))
			}
		}
		return nil
	},
})

var _ = membersRules.define(rule{
	name: "final.is_told_by_who_knows", spec: 20, scenario: "membership", at: atEntry,
	says: "A final comes from the life of its replica id. If that life is over, it comes from all members that may " +
		"hold its writes.",
	check: func(_ *run, o *observation) error {
		for a := range pointersTo(o.after.Assignments) {
			was := assignmentOf(o.before, a.Replica)
			switch {
			case !a.Fixed || was == nil || was.Fixed && was.Dead == a.Dead && was.Round == a.Round:
				continue // nothing new
			case len(a.Finals) == 0 && (was.Fixed && len(was.Finals) == 0 || was.Stage != view.Serving && was.Stage != view.Closed):
				continue // it never wrote
			}
			var err error
			if a.Dead {
				err = checkLastSeqOfDeadReplica(o, a)
			} else {
				err = checkLastSeqOfLiveReplica(o, a)
			}
			if err != nil {
				return fmt.Errorf("entry %d settles what replica id %d wrote: %w", o.after.Index, a.Replica, err)
			}
		}
		return nil
	},
})

var _ = membersRules.define(rule{
	name: "final.opens_at_a_death", spec: 20, scenario: "membership", at: atEntry,
	says: "A death reopens the finals of earlier deaths in the same slots: the dead member may have been the only " +
		"holder of a write.",
	check: func(_ *run, o *observation) error {
		for lost := range pointersTo(o.before.Assignments) {
			if o.before.HasEnded(lost.Life) || !o.after.HasEnded(lost.Life) {
				continue
			}
			for a := range pointersTo(o.after.Assignments) {
				was := assignmentOf(o.before, a.Replica)
				if a.Dead && a.Slots.Intersects(&lost.Slots) && a.Round != o.after.Epoch && !(was != nil && was.Fixed && len(was.Finals) == 0) {
					return fmt.Errorf("entry %d ends life %s, and nobody is asked what is left of replica id %d", o.after.Index, lost.Life, a.Replica)
				}
			}
		}
		return nil
	},
})
