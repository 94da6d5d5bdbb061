package kvsim

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Conditional has clients that write some keys under conditions only, which makes registers of them: each write takes the place of what
// its client has seen there, or is not made.
func Conditional() Scenario {
	s := conditional(Standard(), "conditional")
	s.Servers = 5 // shards of three and of two
	s.Workload.Conditional = 2
	s.Workload.Gets, s.Workload.Puts = netsim.Ratio{Num: 25, Den: 100}, netsim.Ratio{Num: 70, Den: 100}
	s.Workload.Hot, s.Workload.InStep = netsim.Ratio{Num: 70, Den: 100}, netsim.Ratio{Num: 3, Den: 4}
	// Others take over before a mandate has ended.
	s.Core.HeartbeatInterval, s.Core.SuspectAfter, s.Core.RetryInterval = 400*time.Millisecond, 1200*time.Millisecond, 2*time.Second
	s.Faults = netsim.Swarm{
		Count: 40, Longest: 6 * netsim.Second, Strongest: 2 * netsim.Second,
		Kinds: []netsim.FaultKind{
			netsim.Isolate, netsim.Block, netsim.Clog, netsim.Pause, netsim.Crash, netsim.Skew, netsim.Delay, netsim.Reorder, netsim.Duplicate,
		},
		Situations: probeNames([]core.Probe{core.ProbeMandateSought, core.ProbeConditionHandedOn, core.ProbeConditionUnmet, core.ProbePeerDown}),
		Triggered:  netsim.Ratio{Num: 1, Den: 2},
	}
	s.Lags.Longest = 10 * netsim.Second
	s.SlowDisk.Sync.Max = 100 * netsim.Millisecond // or nobody is elected in so short a time
	s.MaxEvents = 200_000
	s.Promises = slices.DeleteFunc(s.Promises, func(name string) bool { return name == string(core.ProbeProxyUncovered) })
	return s
}

// ConditionalMembership does the same while owners change and lose their memories.
func ConditionalMembership() Scenario {
	return withTurns(conditional(changing(), "conditional-membership"))
}

// ConditionalDisks has crashes at any write as well.
func ConditionalDisks() Scenario { return conditional(DisksMembership(), "conditional-disks") }

// conditional has the clients of a scenario write half of its keys, the hottest among them, under conditions.
func conditional(s Scenario, name string) Scenario {
	s = collecting(s, name)
	s.Workload.Conditional = s.Workload.Keys / 2
	s.Workload.Puts = netsim.Ratio{Num: 40, Den: 100}
	s.MaxEvents *= 2
	s.Promises = append([]string{
		string(core.ProbeConditionUnmet), string(core.ProbeConditionUnknown), string(core.ProbeConditionHandedOn), string(core.ProbeConditionAnew), string(core.ProbeMandateLost),
	}, s.Promises...)
	return s
}

// condition says what must hold for a planned write to be made.
type condition uint8

const (
	always condition = iota
	ifNone           // the key has no value
	ifSeen           // it has the value that the client saw there last, or none if it saw none
)

// conditionsInWords are what capsules call them.
func conditionsInWords() []string { return []string{"", "if-none", "if-seen"} }

func wantedCondition(word string) (condition, bool) {
	at := slices.Index(conditionsInWords(), word)
	return condition(max(at, 0)), at > 0
}

// isConditional tells whether a key is written under conditions only.
func (w *Workload) isConditional(key string) bool {
	return slices.Contains(w.keys()[:w.Conditional], key)
}

// conditionOf draws the condition of a write.
func (w *Workload) conditionOf(seed netsim.Seed, client, number int) condition {
	if draw := seed.Stream("condition", uint64(client), uint64(number)); draw.Below(4) == 0 {
		return ifNone
	}
	return ifSeen
}

// passes tells whether values of a key that is written under conditions are written for some seconds, as locks are: of every other one.
func (w *Workload) passes(key string) bool { return slices.Index(w.keys()[:w.Conditional], key)%2 == 1 }

// lockFor draws for how many seconds such a value is written; 0: for good.
func (w *Workload) lockFor(seed netsim.Seed, client, number int) uint32 {
	draw := seed.Stream("lock", uint64(client), uint64(number))
	return uint32(draw.Below(8))
}

// asksWith puts the condition of an operation into its request.
func (c *client) asksWith(number int32) {
	r := c.run
	plan, f := &r.plan[number], &r.fates[number]
	if plan.If == always {
		return
	}
	if plan.If == ifSeen {
		f.expects = c.seen[plan.Key]
	}
	when := core.Condition{Asked: true, Not: f.expects == ""}
	if f.expects != "" {
		when.Tags = []wire.Tag{wire.TagOf([]byte(f.expects))}
	}
	r.asks[number].request.If = when
}

// shown is the status of a read that shows the same as an answer: a write whose condition does not hold tells what the key has.
func shown(status wire.Status, value []byte) wire.Status {
	switch {
	case status != wire.StatusUnmet:
		return status
	case len(value) > 0:
		return wire.StatusFound
	default:
		return wire.StatusNotFound
	}
}

// sees notes what a client has learned of a key.
func (c *client) sees(number int32, response *core.Response) {
	plan, f := &c.run.plan[number], &c.run.fates[number]
	switch response.Status {
	case wire.StatusFound, wire.StatusUnmet:
		f.met = string(response.Value)
	case wire.StatusCreated, wire.StatusReplaced:
		f.met = plan.Value
	case wire.StatusNotFound, wire.StatusDeleted:
	default:
		return
	}
	if c.seen == nil {
		c.seen = make(map[string]string)
	}
	c.seen[plan.Key] = f.met
}

// mostAnew is how many writes nodes may make anew in a run, so that others can rely on the values that a mandate began with.
const mostAnew = 400

// planAnew leaves room in the plan for them. They are told like what comes from a backup: as writes of somebody who has seen nothing.
func (r *run) planAnew(plan []Operation) []Operation {
	if r.backups.anew = int32(len(plan)); r.scenario.Workload.Conditional == 0 {
		return plan
	}
	if r.backups.told == nil {
		r.backups.told = make(map[causal.Dot]bool)
	}
	return append(plan, make([]Operation, mostAnew)...)
}

// isAnew tells whether an operation is one of those.
func (r *run) isAnew(number int32) bool { return number >= r.backups.anew }

// writesAnew notes a write that a node has made by itself, and returns its number in the plan.
func (r *run) writesAnew(s *server, v *store.Version) int32 {
	b := &r.backups
	number := b.anew + min(b.made, mostAnew-1)
	b.made++
	o := Operation{Node: s.index, Number: int(b.made), Op: wire.OpPut, Key: v.Key, Value: string(v.Value), TTL: v.TTL, Time: v.Clock()}
	if v.Deleted {
		o.Op = wire.OpDelete
	}
	r.plan[number] = o
	return number
}

// anewChangesNothing: what a node writes anew, so that others can rely on it, is what the key has, and ends no later; but for a second,
// as times to live are whole ones.
func anewChangesNothing(r *run, o *observation) error {
	v := o.accepted.Anew
	if v == nil || v.Deleted {
		return nil
	}
	var was *write // that had this value last
	for _, dot := range r.shadow.byKey[r.keyIndex(v.Key)] {
		w := r.shadow.lookup(dot)
		if r.plan[w.operation].Op == wire.OpPut && r.plan[w.operation].Value == string(v.Value) && w.order.compare(o.minted.order) < 0 &&
			(was == nil || was.order.compare(w.order) < 0) {
			was = w
		}
	}
	switch {
	case was == nil:
		return fmt.Errorf("%s writes %s = %s anew, which nobody has written", r.names[o.server.index], v.Key, v.Value)
	case (v.TTL == 0) != (r.expires(was) == 0), v.TTL != 0 && v.Expires() > r.expires(was)+hlc.At(1000):
		return fmt.Errorf("%s writes %s anew, and it expires at %s then, instead of at %s", r.names[o.server.index], was.order.dot, v.Expires(), r.expires(was))
	}
	return nil
}

// registers are the keys that were written under conditions only, and for good, as what clients did to them. The reads of the audit come after all that,
// when the store has settled.
func (r *run) registers() (all []lab.Access) {
	for number := range r.fates[:r.backups.first] {
		plan, f := &r.plan[number], &r.fates[number]
		if !f.asked || !plan.Op.OnKey() || !r.scenario.Workload.isConditional(plan.Key) || r.scenario.Workload.passes(plan.Key) || plan.Op == wire.OpGet && !r.isAudit(int32(number)) {
			continue
		}
		a := lab.Access{
			Key: plan.Key, Client: plan.Client, Operation: number + 1, Node: r.names[f.asks],
			Invoked: f.invoked, Returned: f.returned,
		}
		switch {
		case f.ending == refused || plan.Op == wire.OpGet && f.ending != succeeded:
			continue
		case f.ending == succeeded && (f.status == wire.StatusUnmet || !plan.Op.Writes() || f.status == wire.StatusNotFound):
			a.Value = f.met
		default:
			a.Write, a.If, a.Expects, a.Unknown = true, true, f.expects, f.ending != succeeded
			if plan.Op == wire.OpPut {
				a.Value = plan.Value
			}
		}
		all = append(all, a)
	}
	return all
}

// forgetsRegisters tells whether a conditional write is lost that its client was told of: more than half of those who had it have lost their
// memories.
func (r *run) forgetsRegisters() bool {
	return slices.ContainsFunc(r.fates, func(f fate) bool {
		return f.dot != (causal.Dot{}) && f.ending == succeeded && r.shadow.erased(f.dot)
	})
}

// checkConditional judges that each key which was written under conditions only is linearizable.
func (r *run) checkConditional() *lab.Failure {
	if r.betrayed || r.ruin() != "" || r.forgetsRegisters() {
		return nil
	}
	for _, key := range r.keys[:r.scenario.Workload.Conditional] {
		if err := r.takesItsPlace(key); err != nil {
			r.fail("write.takes_the_place_it_names", err.Error())
			return r.failure
		}
	}
	f := lab.CheckRegisters(r.registers(), r.clientNames(), r.scenario.End)
	if f != nil && f.Operation > 0 {
		f.Where = r.names[r.clientNode(r.plan[f.Operation-1].Client)]
	}
	return f
}

// takesItsPlace goes through the writes of a key that is written under conditions only, in the order that decides which one stays: each
// that its client knows to hold has taken the place of the value that it was to replace, or that had expired.
func (r *run) takesItsPlace(key string) error {
	dots := slices.Clone(r.shadow.byKey[r.keyIndex(key)])
	slices.SortFunc(dots, func(a, b causal.Dot) int { return r.shadow.lookup(a).order.compare(r.shadow.lookup(b).order) })
	var last *write // nil: nothing was there, or nobody knows what held
	sure := true
	for _, dot := range dots {
		w := r.shadow.lookup(dot)
		f := &r.fates[w.operation]
		holds := f.ending == succeeded && f.dot == dot
		if holds && sure {
			there := ""
			if last != nil {
				there = r.plan[last.operation].Value
			}
			if ends := r.endsBetween(last, w); there != f.expects && (ends == no || f.expects != "") {
				return fmt.Errorf("%s was to take the place of %s, and took that of %s", r.plan[w.operation].name(), valueInWords(f.expects), valueInWords(there))
			} else if ends == yes && f.expects != "" {
				return fmt.Errorf("%s took the place of %s, which had expired", r.plan[w.operation].name(), valueInWords(there))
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
func (r *run) endsBetween(earlier, later *write) likelihood {
	if earlier == nil || r.expires(earlier) == 0 {
		return no
	}
	switch left := r.expires(earlier).Millis() - later.order.clock.Millis(); {
	case left > 1000:
		return no
	case left < -1000:
		return yes
	default:
		return perhaps
	}
}
