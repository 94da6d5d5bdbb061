package kvsim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Once: a write is made once however often it is sent, no change of a counter or a set is lost, and a lease has one holder.
const onceRules ruleGroup = "once"

var _ = onceRules.ofBooks(rule{
	name: "repetition.gets_the_first_answer", spec: 36,
	says: "All answers to a write with an id have the same status, values and expiry. All but the first say that they repeat it.",
	check: func(r *run, _ *observation) error {
		for _, a := range r.clientLog.txns {
			for i := 1; i < len(a.answers); i++ {
				first, t := &a.answers[0], &a.answers[i]
				same := t.Failed == first.Failed && slices.EqualFunc(t.Effects, first.Effects, func(e, f wire.Effect) bool {
					return e.Status == f.Status && e.Expires == f.Expires && bytes.Equal(e.Value, f.Value)
				})
				if (!same || !t.Repeated) && !r.mayForget(a, t) && !r.mayBeLost(a.usesQuorum()) {
					return r.blame(t.number, "is \"%s\", and the first answer to %s was \"%s\"", t, a.plan.name(), first)
				}
			}
		}
		return nil
	},
})

// mayForget tells whether a repetition may find no receipt. Its time may be over by a clock. That of a write without a
// quorum spreads with the write, so only the token of the first answer brings it.
func (r *run) mayForget(a *txn, t *txnResponse) bool {
	window := 5 * 60 * second
	if a.Alone {
		if window = 60 * second; a.sessions[slices.Index(a.requests, t.number)] != a.sessions[0] || a.answers[0].number != a.requests[0] {
			return true
		}
	}
	return r.oracle.clock-floorDivide(netsim.DefaultEpoch+int64(r.txnStartTime(a)), int64(milli)) > int64(window/milli) &&
		(r.opStates[t.number].returned-r.txnStartTime(a) > window || r.excused(idExpires, 0))
}

var _ = onceRules.ofBooks(rule{
	name: "addition.counts_once", spec: 36,
	says: "Every value of a counter or an account is a sum of additions that were asked for, each at most once, and none that " +
		"was refused. In the end it has all that have succeeded, and none that has failed.",
	check: func(r *run, _ *observation) error {
		b := &r.clientLog
		for s := range pointersTo(b.reads) {
			for _, key := range txnKeys {
				if value, ok := s.valueOf(key); ok && len(b.addends[key]) > 0 {
					if err := r.isRightSum(s.number, key, value); err != nil {
						return err
					}
				}
			}
		}
		return nil
	},
})

func (r *run) isRightSum(number int32, key, value string) error {
	in, exact := r.clientLog.txnsIncludedIn(key, value)
	if !exact {
		if r.mayBeLost(true) || r.clocksRanAhead() {
			return nil
		}
		return r.blame(number, "has %s at %s, which is no sum of different additions", formatSum(value), key)
	}
	for _, t := range r.clientLog.addends[key] {
		switch a, has := t.txn, slices.Contains(in, t.txn); {
		case has && r.wasRefused(a):
			return r.blame(number, "has %s in %s, which was refused", a.plan.name(), key)
		case has && a.failed() && (number < 0 || !a.mayVanish()) && !r.mayBeLost(true) && !r.clocksRanAhead():
			return r.blame(number, "has %s in %s, which has failed", a.plan.name(), key)
		case !has && number < 0 && a.succeeded() && !r.mayBeLost(a.usesQuorum()):
			return r.blame(number, "lacks %s in %s, which has succeeded", a.plan.name(), key)
		}
	}
	return nil
}

var _ = onceRules.ofBooks(rule{
	name: "addition.follows_all_before_it", spec: 38,
	says: "The sum in the answer to an addition has that addition. With a quorum it also has all additions with a quorum that " +
		"were answered before it began.",
	check: func(r *run, _ *observation) error {
		b := &r.clientLog
		for _, a := range b.txns {
			for i, change := range a.Changes {
				if !a.succeeded() || change.Action != wire.Add {
					continue
				}
				t := &a.answers[0]
				in, exact := b.txnsIncludedIn(change.Key, string(t.Effects[i].Value))
				for _, other := range b.addends[change.Key] {
					before := other.txn == a || a.usesQuorum() && other.txn.usesQuorum() && other.txn.succeeded() && r.txnResponseTime(other.txn) < r.txnStartTime(a)
					if before && (!exact || !slices.Contains(in, other.txn)) && !r.mayBeLost(true) && !r.clocksRanAhead() {
						return r.blame(t.number, "has %s at %s, a sum without %s, or with something twice", formatSum(string(t.Effects[i].Value)),
							change.Key, other.txn.plan.name())
					}
				}
			}
		}
		return nil
	},
})

var _ = onceRules.ofBooks(rule{
	name: "bound.holds", spec: 38,
	says: "No view has a key below the bound that all takings from it have asked for. A bound fails only on a sum that it would pass.",
	check: func(r *run, _ *observation) error {
		b := &r.clientLog
		for _, key := range txnKeys {
			if slices.ContainsFunc(b.addends[key], func(t addend) bool { return t.amount < 0 && !t.txn.plan.Txn.Bounded }) {
				continue
			}
			for s := range pointersTo(b.reads) {
				if value, _ := s.valueOf(key); parseCounter(value) < overdraftLimit {
					return r.blame(s.number, "has %s at %s, which is below its bound", formatSum(value), key)
				}
			}
		}
		for _, a := range b.txns {
			if a.failed() && a.plan.Txn.Bounded {
				t := &a.answers[0]
				if change := &a.Changes[t.Failed]; change.Bounds == nil || parseCounter(string(t.Effects[0].Value))+change.Amount >= overdraftLimit {
					return r.blame(t.number, "is \"%s\", though the bound of %s holds", t, change.Key)
				}
			}
		}
		return nil
	},
})

var _ = onceRules.ofBooks(rule{
	name: "set.loses_no_change", spec: 38,
	says: "In the end a set has each element whose insertion has succeeded and that nobody has taken out. It has none that was " +
		"refused, or that its own session has taken out.",
	check: func(r *run, _ *observation) error {
		b := &r.clientLog
		value, ok := b.settledValue(setKeys[0])
		var elements []json.RawMessage
		if !ok {
			return nil
		}
		if value != "" && json.Unmarshal([]byte(value), &elements) != nil {
			return r.blame(-1, "has %s at %s, which is no set", value, setKeys[0])
		}
		for _, a := range b.txns {
			if a.plan.Txn.Kind != txnInsert {
				continue
			}
			has := slices.ContainsFunc(elements, func(e json.RawMessage) bool { return string(e) == a.plan.Value })
			at := slices.IndexFunc(b.txns, func(other *txn) bool { return other.undoes == a && !r.wasRefused(other) })
			switch {
			case has && r.wasRefused(a):
				return r.blame(-1, "has %s in %s, which was refused", a.plan.Value, setKeys[0])
			case at < 0:
				if !has && a.succeeded() && !r.mayBeLost(a.usesQuorum()) {
					return r.blame(-1, "lacks %s in %s, which nobody has taken out", a.plan.Value, setKeys[0])
				}
			case has && a.succeeded() && b.txns[at].succeeded() && a.sessions[0] == slices.Max(b.txns[at].sessions) &&
				!r.mayBeLost(a.usesQuorum() && b.txns[at].usesQuorum()) && !r.clocksRanAhead():
				return r.blame(-1, "has %s in %s, which %s has taken out", a.plan.Value, setKeys[0], b.txns[at].plan.name())
			}
		}
		return nil
	},
})

var _ = onceRules.ofBooks(rule{
	name: "value.is_replaced_once", spec: 36,
	says: "Of the writes that are to replace one value, at most one succeeds. No write fails on its own value, and the value " +
		"of a write that has failed does not last.",
	check: func(r *run, _ *observation) error {
		replaced := make(map[string]*txn)
		last, _ := r.clientLog.settledValue(registerKeys[0])
		for _, a := range r.clientLog.txns {
			if !a.plan.Txn.IfSeen || len(a.answers) == 0 {
				continue
			}
			t, value := &a.answers[0], a.plan.Value
			var err error
			switch other := replaced[a.expects]; {
			case a.failed() && value != "" && (string(t.Effects[0].Value) == value || last == value):
				err = r.blame(t.number, "is \"%s\", and the write was made", t)
			case a.failed() || a.expects == "":
			case other != nil:
				err = r.blame(t.number, "says that it has replaced %s, and so has %s", a.expects, other.plan.name())
			default:
				replaced[a.expects] = a
			}
			if err != nil && !r.mayBeLost(true) && !r.clocksRanAhead() {
				return err
			}
		}
		return nil
	},
})

// leases are the acts that have taken a lease.
func (b *clientLog) leases() []*txn {
	return slices.DeleteFunc(slices.Clone(b.txns), func(a *txn) bool { return a.plan.Txn.Kind != txnAcquire || !a.succeeded() })
}

// number is that of the lease that an act has taken.
func (a *txn) number() uint64 { return parseFencingToken(string(a.answers[0].Effects[0].Value)) }

var _ = onceRules.ofBooks(rule{
	name: "lease.has_one_holder", spec: 38,
	says: "No two holders of a lease get the same number, and a later holder gets a greater one. A lease that nobody has released " +
		"is taken again only after its time.",
	check: func(r *run, _ *observation) error {
		leases := r.clientLog.leases()
		for _, a := range leases {
			number := a.number()
			released := slices.ContainsFunc(r.clientLog.txns, func(other *txn) bool { return other.plan.Txn.Kind == txnRelease && other.lease == number })
			for _, next := range leases {
				var err error
				switch t, its := &next.answers[0], next.number(); {
				case next == a:
				case its == number, its < number && r.txnResponseTime(a) < r.txnStartTime(next):
					err = r.blame(t.number, "has the number %d, and %s has got %d before", its, a.plan.name(), number)
				case its > number && !released && t.clock < r.clientLog.endOfLease(a):
					err = r.blame(t.number, "takes the lease at %s, and that of %s lasts until %s", t.clock, a.plan.name(), r.clientLog.endOfLease(a))
				}
				if err != nil && !r.mayBeLost(true) {
					return err
				}
			}
		}
		return nil
	},
})

// endOfLease is the latest time that the holder of a lease was promised.
func (b *clientLog) endOfLease(taken *txn) hlc.Time {
	end, number := taken.answers[0].Effects[0].Expires, taken.number()
	for _, a := range b.txns {
		if a.plan.Txn.Kind == txnRenew && a.lease == number && a.succeeded() {
			end = max(end, a.answers[0].Effects[0].Expires)
		}
	}
	return end
}

var _ = onceRules.ofBooks(rule{
	name: "lease.fences_earlier_holders", spec: 38,
	says: "A write that demands a lease never succeeds once a later holder has taken the lease, or has written under it.",
	check: func(r *run, _ *observation) error {
		b, leases := &r.clientLog, r.clientLog.leases()
		for _, a := range b.txns {
			if a.lease == 0 || !a.succeeded() {
				continue
			}
			t := &a.answers[0]
			for _, later := range leases {
				if r.txnResponseTime(later) < r.txnStartTime(a) && later.number() > a.lease && !r.mayBeLost(true) {
					return r.blame(t.number, "says that it has the lease %d, and %s has taken %d before", a.lease, later.plan.name(), later.number())
				}
			}
			if a.plan.Txn.Kind != txnFencedAdd {
				continue
			}
			before, exact := b.txnsIncludedIn(a.Changes[1].Key, string(t.Effects[1].Value))
			for _, other := range before {
				if exact && other.lease > a.lease && !r.mayBeLost(true) {
					return r.blame(t.number, "writes under the lease %d, after %s has written under %d", a.lease, other.plan.name(), other.lease)
				}
			}
		}
		return nil
	},
})

var _ = onceRules.define(rule{
	name: "doubt.outlasts_the_repetitions", spec: 36, scenario: "changes", at: atReply, severity: severityMinor, only: hasTxns,
	says: "A member calls the outcome of a write with an id unknown only after it has tried for two ForwardTimeouts, or when it stops.",
	check: func(r *run, o *observation) error {
		s, f, a := o.server, &r.opStates[o.number], r.clientLog.txnOf[o.number]
		if a == nil || a.ID == "" || o.response.Status != wire.StatusUnknown || f.outcome != pending || s.stopping.asked || s.machine.NotServingReason() != "" {
			return nil
		}
		if waited := s.input.Mono - s.waits.waitingSince(o.number); waited < 2*s.settings.ForwardTimeout {
			return fmt.Errorf("%s calls the outcome of %s unknown after %s", r.names[s.index], r.plan[o.number].name(), formatSeconds(netsim.Time(waited)))
		}
		return nil
	},
})
