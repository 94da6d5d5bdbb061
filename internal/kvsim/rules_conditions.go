package kvsim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Conditions: the conditional writes of a key are linearizable. One owner, the leaseholder, decides
// them, with the votes of a quorum.
const conditionsRules ruleGroup = "conditions"

var _ = conditionsRules.define(rule{
	name: "write.takes_the_place_it_names", spec: 34, scenario: "contended", at: atEnd, needsHonestDisk: true,
	says: "In the order of their times, each acknowledged conditional write replaces the value that it expected.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	check: func(r *run, _ *observation) error {
		for _, key := range r.keys[:r.scenario.Workload.Conditional] {
			if err := r.takesItsPlace(key); err != nil && !r.hasLostWriteInSlots(key) {
				return err
			}
		}
		return nil
	},
})

var _ = conditionsRules.define(rule{
	name: "linearizability", spec: 34, scenario: "contended", at: atEnd,
	says: "A key with conditional writes only is a linearizable register, by porcupine. So is every key in the " +
		"scenario single, and under --linearizability.",
	check: func(r *run, _ *observation) error {
		switch {
		case r.scenario.Linearizable:
			return r.failureAtClient(lab.CheckRegisters(r.registerAccesses(), r.clientNames(), r.scenario.End))
		case r.scenario.Workload.Conditional > 0 && !r.impact.diskLied:
			accesses := r.registers()
			for _, key := range r.keys[:r.scenario.Workload.Conditional] {
				if r.hasLostWriteInSlots(key) {
					accesses = slices.DeleteFunc(accesses, func(a lab.Access) bool { return a.Key == key })
				}
			}
			return r.failureAtClient(lab.CheckRegisters(accesses, r.clientNames(), r.scenario.End))
		}
		return nil
	},
})

var _ = conditionsRules.define(rule{
	name: "condition.agrees_with_its_answer", spec: 34, scenario: "contended+variety", at: atClientResponse | atLateResponse,
	says: "A condition is called unmet only beside a value that does not meet it. A write that finds no value has a " +
		"condition that allows this, and one that finds a value does not ask for none.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	check: func(r *run, o *observation) error {
		plan, expects, agrees := &r.plan[o.number], r.opStates[o.number].expects, true
		switch o.response.Status {
		case wire.StatusUnmet:
			agrees = plan.If != unconditional && !expects.Holds(string(o.response.Value))
		case wire.StatusCreated, wire.StatusNotFound:
			agrees = plan.If == unconditional || expects.Holds("")
		case wire.StatusReplaced, wire.StatusDeleted:
			agrees = plan.If == unconditional || expects.Holds(cmp.Or(expects.value, "one")) || expects.Holds("another")
		default:
		}
		if !agrees {
			return fmt.Errorf("%s is to take the place of %s, and is answered \"%s\" beside %s", plan.name(), expects, o.response.Status,
				formatValue(string(o.response.Value)))
		}
		return nil
	},
})

// registers are the keys that were written under conditions only, and for good, as what clients did to them. The reads of the audit come after all that,
// when the store has settled.
func (r *run) registers() (all []lab.Access) {
	for number := range r.opStates[:r.backups.first] {
		plan, f := &r.plan[number], &r.opStates[number]
		if !f.sent || !plan.Op.OnKey() || !r.scenario.Workload.isConditional(plan.Key) || r.scenario.Workload.isLock(plan.Key) || plan.Op == wire.OpGet && !r.isAudit(int32(number)) {
			continue
		}
		a := lab.Access{
			Key: plan.Key, Client: plan.Client, Operation: number + 1, Node: r.names[f.target],
			Invoked: f.invoked, Returned: f.returned,
		}
		switch {
		case f.outcome == refused || plan.Op == wire.OpGet && f.outcome != succeeded:
			continue
		case f.outcome != succeeded && r.scenario.Workload.Variety && r.oracle.dotOf[number] == (causal.Dot{}):
			continue // it was never made; under conditions that most values meet, such writes make the search too long
		case f.outcome == succeeded && (f.status == wire.StatusUnmet || !plan.Op.Writes() || f.status == wire.StatusNotFound):
			a.Value = f.observed
		default:
			a.Write, a.If, a.Condition, a.Unknown = true, true, f.expects, f.outcome != succeeded
			if plan.Op == wire.OpPut {
				a.Value = plan.Value
			}
		}
		all = append(all, a)
	}
	return all
}

// takesItsPlace goes through the writes of a key that is written under conditions only, in the order that decides which one stays: each
// that its client knows to hold has taken the place of the value that it was to replace, or that had expired.
func (r *run) takesItsPlace(key string) error {
	dots := slices.Clone(r.oracle.byKey[r.keyIndex(key)])
	slices.SortFunc(dots, func(a, b causal.Dot) int { return r.oracle.lookupWrite(a).order.compare(r.oracle.lookupWrite(b).order) })
	var last *writeRecord // nil: nothing was there, or nobody knows what held
	sure := true
	for _, dot := range dots {
		w := r.oracle.lookupWrite(dot)
		f := &r.opStates[w.operation]
		holds := f.outcome == succeeded && f.dot == dot
		if holds && sure {
			there := ""
			if last != nil {
				there = r.plan[last.operation].Value
			}
			switch ends := r.endsBetween(last, w); {
			case ends != yes && f.expects.Holds(there), ends != no && f.expects.Holds(""):
			case f.expects.Holds(there):
				return fmt.Errorf("%s took the place of %s, which had expired", r.plan[w.operation].name(), formatValue(there))
			case ends == yes:
				return fmt.Errorf("%s was to take the place of %s, and %s had expired", r.plan[w.operation].name(), f.expects, formatValue(there))
			default:
				return fmt.Errorf("%s was to take the place of %s, and took that of %s", r.plan[w.operation].name(), f.expects, formatValue(there))
			}
		}
		last, sure = w, holds
	}
	return nil
}

// likelihood is what can be said of the end of a key.
type likelihood uint8

const (
	no likelihood = iota
	perhaps
	yes
)

// endsBetween tells whether a write had expired when another one was made. By a second or so a node may go by another time than it writes.
func (r *run) endsBetween(earlier, later *writeRecord) likelihood {
	if earlier == nil || r.expiryTime(earlier) == 0 {
		return no
	}
	switch left := r.expiryTime(earlier).Millis() - later.order.clock.Millis(); {
	case left > 1000:
		return no
	case left < -1000:
		return yes
	default:
		return perhaps
	}
}

// tenure is the span of the times of the writes under one lease.
type tenure struct {
	owners      uint64
	ballot      mandate.Ballot
	first, last hlc.Time
}

var _ = conditionsRules.define(rule{
	name: "write.is_later_than_earlier_mandates", spec: 34, scenario: "contended", at: atNewWrite, needsHonestDisk: true,
	says: "A write under a later lease beats all writes under earlier leases, also those of a leaseholder that has " +
		"not noticed the end of its lease.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	check: func(r *run, o *observation) error {
		owners, ballot := o.server.machine.LeaderLease()
		number := int32(o.accepted.Request) - 1
		if ballot == (mandate.Ballot{}) || o.accepted.Anew == nil && (number < 0 || r.plan[number].If == unconditional) {
			return nil
		}
		tenures, date, own := runState[[]tenure](r), o.newWrite.order.clock, -1
		for i := range *tenures {
			switch other := &(*tenures)[i]; {
			case other.owners != owners:
			case other.ballot == ballot:
				own = i
			case other.ballot.Replica == ballot.Replica: // what is left of its own writes it knows; a crash may have taken some
			case other.ballot.Compare(ballot) < 0 && date <= other.last, other.ballot.Compare(ballot) > 0 && date >= other.first:
				return fmt.Errorf("%s dates a conditional write %s, and its lease is that of %s; under the one of %s, writes are dated %s to %s",
					r.names[o.server.index], date, ballot.Time, other.ballot.Time, other.first, other.last)
			}
		}
		if own < 0 {
			*tenures = append(*tenures, tenure{owners, ballot, date, date})
		} else {
			t := &(*tenures)[own]
			t.first, t.last = min(t.first, date), max(t.last, date)
		}
		return nil
	},
})

var _ = conditionsRules.define(rule{
	name: "write.anew_changes_nothing", spec: 34, scenario: "contended", at: atImport, needsHonestDisk: true,
	says: "A value that a new leaseholder rewrites is the value of the key, and expires at most a second later.",
	check: func(r *run, o *observation) error {
		v := o.accepted.Anew
		if v == nil || v.Deleted {
			return nil
		}
		var was *writeRecord // that had this value last
		for _, dot := range r.oracle.byKey[r.keyIndex(v.Key)] {
			w := r.oracle.lookupWrite(dot)
			if r.plan[w.operation].Op == wire.OpPut && r.plan[w.operation].Value == string(v.Value) && w.order.compare(o.newWrite.order) < 0 &&
				(was == nil || was.order.compare(w.order) < 0) {
				was = w
			}
		}
		switch {
		case was == nil:
			return fmt.Errorf("%s writes %s = %s anew, which nobody has written", r.names[o.server.index], v.Key, v.Value)
		case (v.TTL == 0) != (r.expiryTime(was) == 0), v.TTL != 0 && v.Expires() > r.expiryTime(was)+hlc.At(1000):
			return fmt.Errorf("%s writes %s anew, and it expires at %s then, instead of at %s", r.names[o.server.index], was.order.dot, v.Expires(), r.expiryTime(was))
		}
		return nil
	},
})

// ballots is what a process has heard of the lease that it asked for last.
type ballots struct {
	ballot   mandate.Ballot
	asked    uint64                        // number of its last question
	answered map[view.IncarnationID]uint64 // the last question that a voter has answered
	refused  map[view.IncarnationID]bool   // voters for a later ballot
	before   map[int32]uint64              // by operation: the last question before it came
	held     []heldBack                    // results that began to wait for replicas
}

// heldBack is when a result began to wait for replicas, and how many owners its shard had then.
type heldBack struct {
	at     netsim.Time
	owners int
}

// ownersFor is how many owners the shard of a server had when it decided on an operation.
func (b *ballots) ownersFor(r *run, s *server, number int32) int {
	owners := s.owners()
	for _, h := range b.held {
		if r.plan[number].Copies != core.CopiesOne && h.at >= r.opStates[number].invoked {
			owners = min(owners, h.owners)
		}
	}
	return owners
}

// follow notes what a step takes and sends.
func (b *ballots) follow(r *run) {
	if said, ok := receivedBody[*wire.LeaderLease](r); ok && said.Answer && b.answered != nil {
		if said.Ballot == b.ballot {
			b.answered[r.received.From] = max(b.answered[r.received.From], said.Round)
		} else if said.Ballot.Compare(b.ballot) > 0 {
			b.refused[r.received.From] = true
		}
	}
	for _, question := range sentBodies[*wire.LeaderLease](r) {
		if question.Answer || question.Ballot == (mandate.Ballot{}) {
			continue
		}
		if b.asked = question.Round; b.ballot != question.Ballot {
			b.ballot, b.answered, b.refused = question.Ballot, make(map[view.IncarnationID]uint64), make(map[view.IncarnationID]bool)
		}
	}
}

// owners is how many nodes own what a server does.
func (s *server) owners() int {
	if s.adopted == nil || s.adopted.Shard(s.machine.Shard()) == nil {
		return 0
	}
	return len(s.adopted.Shard(s.machine.Shard()).Serving)
}

var _ = conditionsRules.define(rule{
	name: "condition.is_judged_with_fresh_votes", spec: 34, scenario: "contended", at: atReply,
	says: "A leaseholder answers that a condition does not hold only after a quorum has confirmed its lease since " +
		"the request came.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	notes: stateUpdates{
		atStep: func(r *run, o *observation) { processState[ballots](o.server).follow(r) },
		atProbe: func(r *run, o *observation) {
			if b := processState[ballots](o.server); slices.Contains(r.output.Probes, core.ProbeConfirming) {
				b.held = append(b.held, heldBack{r.world.Now(), o.server.owners()})
			}
		},
		atNewIncarnation: func(_ *run, o *observation) { *processState[ballots](o.server) = ballots{} },
		atRequest: func(_ *run, o *observation) {
			b := processState[ballots](o.server)
			setMapEntry(&b.before, o.number, b.asked)
		},
	},
	check: func(r *run, o *observation) error {
		s, f, plan := o.server, &r.opStates[o.number], &r.plan[o.number]
		status := o.response.Status
		if plan.If == unconditional || f.forwarded || f.proxied || status != wire.StatusUnmet && status != wire.StatusNotFound {
			return nil
		}
		b, fresh := processState[ballots](s), 1
		for _, round := range b.answered {
			if round > b.before[o.number] {
				fresh++
			}
		}
		if owners := b.ownersFor(r, s, o.number); 2*fresh <= owners {
			return fmt.Errorf("%s answers %s with \"%s\", and of %d owners only %d have confirmed its lease since it was asked",
				r.names[s.index], plan.name(), status, owners, fresh)
		}
		return nil
	},
})

var _ = conditionsRules.define(rule{
	name: "mandate.is_kept", spec: 34, scenario: "contended", at: atReceiveWork,
	says: "A leaseholder does not give up a write that it has made while a quorum may still vote for it.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	check: func(r *run, o *observation) error {
		s := o.server
		said, ok := receivedBody[*wire.LeaderLease](r)
		lost := slices.Index(r.output.Probes, core.ProbeMandateLost)
		if !ok || !said.Answer || lost < 0 || !slices.Contains(r.output.Probes[lost:], core.ProbeConditionUnknown) {
			return nil
		}
		if owners, refused := s.owners(), len(processState[ballots](s).refused); 2*(owners-refused) > owners {
			return fmt.Errorf("%s gives up what it has made under its lease, and only %d of %d owners vote for somebody else", r.names[s.index], refused, owners)
		}
		return nil
	},
})

// electorate is an owner among others.
type electorate struct {
	owners uint64
	life   view.IncarnationID
}

// voters is what servers had when they became owners.
type voters struct {
	had   map[electorate]causal.Coverage // on disk
	since map[electorate]netsim.Time     // when that was, unless they founded the store
}

// heardHoldings is when a process last heard what another life holds, by its own life and that one.
type heardHoldings map[[2]view.IncarnationID]netsim.Time

var _ = conditionsRules.define(rule{
	name: "vote.is_of_who_has_everything", spec: 34, scenario: "contended", at: atSendWork, needsHonestDisk: true,
	says: "A voter has all writes that the other owners had when they became owners, and has heard from them what " +
		"these are.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	notes: stateUpdates{
		atAdopt: func(r *run, o *observation) {
			s, v := o.server, runState[voters](r)
			owners, _ := s.machine.LeaderLease()
			at := electorate{owners, s.life}
			if _, known := v.had[at]; owners != 0 && !known {
				setMapEntry(&v.had, at, s.synced.Clone())
				all := s.adopted.Assignments // founders that are the only owners ever need not ask, in whatever epoch they wake up
				if len(all)+1 != int(s.adopted.NextReplica) || slices.ContainsFunc(all, func(a view.Assignment) bool { return a.Born > 1 }) {
					setMapEntry(&v.since, at, r.world.Now())
				}
			}
		},
		atReceiveWork: func(r *run, o *observation) {
			s, m := o.server, r.received
			if _, ok := m.Body.(*wire.DurabilityReport); ok && s.adopted != nil && m.Epoch == s.adopted.Epoch && m.To == s.life {
				setMapEntry(processState[heardHoldings](s), [2]view.IncarnationID{s.life, m.From}, r.world.Now())
			}
		},
	},
	check: func(r *run, o *observation) error {
		s, c := o.server, o.server.adopted
		for _, vote := range sentBodies[*wire.LeaderLease](r) {
			if !vote.Answer || c == nil || c.Shard(s.machine.Shard()) == nil {
				continue
			}
			if owners, _ := s.machine.LeaderLease(); vote.Owners != owners {
				continue // it repeats a vote among former owners
			}
			home := c.Shard(s.machine.Shard())
			since, isNew := runState[voters](r).since[electorate{vote.Owners, s.life}]
			for _, member := range home.Serving {
				life := c.Members[member].Life
				if isNew && since > s.hot.comeback.at && life != s.life && (*processState[heardHoldings](s))[[2]view.IncarnationID{s.life, life}] < since {
					return fmt.Errorf("%s votes on who decides, and %s has not told what it holds since both are owners", r.names[s.index], c.Members[member].Address)
				}
				for _, p := range runState[voters](r).had[electorate{vote.Owners, life}] {
					common := p.Slots.Intersect(&home.Slots)
					slot, some := common.First()
					if !some {
						continue
					}
					if dot, lacks := c.Missing(slot, s.machine.Applied().At(slot), p.Vector); lacks {
						return fmt.Errorf("%s votes on who decides, and lacks the write %s, which %s had when it became an owner",
							r.names[s.index], dot, c.Members[member].Address)
					}
				}
			}
		}
		return nil
	},
})

// works tells whether a server is a member with room, whose configuration the step has not changed.
func (s *server) works() bool {
	if s.adopted == nil || s.adopted != s.former {
		return false
	}
	self := s.adopted.MemberOf(s.life)
	return self >= 0 && !s.machine.Full(self)
}

// sender is the member whose message a working server has taken in this step, -1 for none.
func (s *server) sender() int {
	m := s.run.received
	if m == nil || !s.works() || m.Cluster != s.adopted.Cluster || m.To != s.life {
		return -1
	}
	return s.adopted.MemberOf(m.From)
}

// candidacy is what a process has said and heard of the next lease.
type candidacy struct {
	ballot    mandate.Ballot              // that it has asked for last
	announced time.Duration               // when it announced itself since then, or zero
	yielded   map[view.IncarnationID]bool // the lives that have answered since then
	overruled view.IncarnationID          // an owner that this step has not waited for
}

// silentOwner is another owner that could have answered, and has not; zero for none.
func (c *candidacy) silentOwner(r *run, s *server) view.IncarnationID {
	if !s.works() || s.machine.Shard() == 0 {
		return 0
	}
	for _, i := range s.adopted.Shard(s.machine.Shard()).Serving {
		life := s.adopted.Members[i].Life
		if life != s.life && s.machine.Up(i) && !s.machine.Full(i) && !c.yielded[life] && (r.received == nil || r.received.From != life) {
			return life
		}
	}
	return 0
}

// abdication has the ballot under which a process is to decide nothing more.
type abdication struct {
	ended mandate.Ballot // before this step
	ends  mandate.Ballot // after it
}

// note follows the votes that a step takes and asks for.
func (c *candidacy) note(r *run, s *server) {
	if said, ok := receivedBody[*wire.LeaderLease](r); ok && said.Answer {
		setMapEntry(&c.yielded, r.received.From, true)
	}
	c.overruled = 0
	for _, asks := range sentBodies[*wire.LeaderLease](r) {
		switch {
		case asks.Answer || asks.Ballot == c.ballot && asks.Ballot.Replica != 0:
		case asks.Ballot.Replica == 0:
			c.announced = cmp.Or(c.announced, s.input.Mono)
		default:
			if c.announced == 0 || s.input.Mono-c.announced < s.settings.RetryInterval {
				c.overruled = c.silentOwner(r, s)
			}
			c.ballot, c.announced = asks.Ballot, 0
			clear(c.yielded)
		}
	}
}

// note looks whether a step has taken an announcement, or the request to stop.
func (t *abdication) note(r *run, s *server) {
	t.ended = t.ends
	said, ok := receivedBody[*wire.LeaderLease](r)
	if !ok && s.input.Kind != core.InputStop {
		return
	}
	if owners, ballot := s.machine.LeaderLease(); !ok || !said.Answer && said.Ballot.Replica == 0 && said.Owners == owners && s.sender() >= 0 {
		t.ends = ballot
	}
}

var _ = conditionsRules.define(rule{
	name: "mandate.is_handed_over", spec: 34, scenario: "contended", at: atSendWork | atNewWrite, severity: severityMinor,
	says: "A candidate asks for votes when the other owners have answered its announcement, or after RetryInterval. " +
		"A leaseholder decides nothing more once it has heard an announcement, or is told to stop.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	notes: stateUpdates{atStep: func(r *run, o *observation) {
		processState[candidacy](o.server).note(r, o.server)
		processState[abdication](o.server).note(r, o.server)
	}},
	check: func(r *run, o *observation) error {
		s := o.server
		if life := processState[candidacy](s).overruled; life != 0 {
			return fmt.Errorf("%s asks for votes, and has not waited for life %s to make way", r.names[s.index], life)
		}
		if o.hook != atNewWrite || r.plan[o.newWrite.operation].If == unconditional {
			return nil
		}
		if _, ballot := s.machine.LeaderLease(); ballot == processState[abdication](s).ended && ballot.Replica == o.accepted.Dot.Replica {
			return fmt.Errorf("%s makes %s under a lease that it is to hand over", r.names[s.index], r.plan[o.newWrite.operation].name())
		}
		return nil
	},
})
