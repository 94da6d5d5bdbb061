package kvsim

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = wrecks("stop.loses_nothing", func(_ *testing.T, r *run) {
	r.rolling.orderly = true
	loseOne(r)
})

// loseOne makes a write that clients know of later than all that anybody has.
func loseOne(r *run) {
	for _, w := range r.oracle.allWrites {
		if w.told {
			w.order.clock = 1 << 62
			return
		}
	}
}

var _ = wrecks("stop.is_heard", func(_ *testing.T, r *run) { r.servers[0].stopping.since = r.world.Now() })

// endsInOrder has an operation end otherwise, at a ready node of a run that is in order.
func endsInOrder(how opOutcome, more breach) breach {
	return func(r *run, o *observation) func() {
		if o.hook != atOperationEnd || !r.rolling.orderly || !runState[service](r).owed[o.number] || o.server.stopping.asked || r.plan[o.number].Op != wire.OpGet {
			return nil
		}
		return all(replace(&r.opStates[o.number].outcome, how), more(r, o))
	}
}

var _ = wrecks("stop.leaves_nothing_behind", func(_ *testing.T, r *run) { loseOne(r) })

var _ = breaks("stop.disturbs_nobody", endsInOrder(unknown, answersWith(wire.StatusUnknown)), endsInOrder(refused, answersWith(wire.StatusShardDown)),
	endsInOrder(timedOut, func(r *run, o *observation) func() {
		f := &r.opStates[o.number]
		return replace(&f.returned, f.invoked+6*netsim.Second)
	}))

var _ = breaks("ready.has_what_it_missed", missedMore)

// missedMore has a ready server have missed a write that another one had.
func missedMore(r *run, o *observation) func() {
	s := o.server
	if s.machine.Configuration() == nil || s.machine.NotReadyReason() != "" {
		return nil
	}
	for _, other := range r.servers {
		if other == nil || other == s || other.machine.Shard() != s.machine.Shard() || !s.machine.Up(s.machine.Configuration().MemberOf(other.life)) {
			continue
		}
		have := other.machine.Applied().Clone()
		for i := range have {
			have[i].Vector = have[i].Vector.Raise(causal.Dot{Replica: other.machine.Replica(), Seq: 1 << 40})
		}
		return all(replace(&s.hot.comeback.missed, []held{{by: other, have: have}}), replace(&r.rolling.orderly, true), replace(&s.times.peerChanged, 0))
	}
	return nil
}

var _ = breaks("ready.counts_on_votes", countsOnNobody)

// countsOnNobody has all voters be gone of whom a ready node knows.
func countsOnNobody(_ *run, o *observation) func() {
	if o.server.adopted == nil || o.server.machine.NotReadyReason() != "" {
		return nil
	}
	return replace(&o.server.adopted, &view.Configuration{})
}

var _ = wrecks("settled.nodes_say_what_is_so", unheardWrite)

// TestOrder: who stops one node at a time, when all others are ready, is forgiven nothing.
func TestOrder(t *testing.T) {
	for faults, inOrder := range map[string]bool{
		"at 20s for 1s stop n1":                                                                  true,
		"at 20s for 1s replace n1":                                                               true,
		"when node.ready at n2 then after 15s replace n2 for 1s":                                 true,
		"at 20s for 1s replace n1\nat 20s for 20s delay 50ms all":                                true,
		"at 20s for 1s replace n1,n4":                                                            false,
		"at 20s for 5s replace n1\nat 22s for 1s replace n4":                                     false,
		"at 20s for 1s replace n1\nat 19s for 5s isolate n4":                                     false,
		"at 20s for 1s replace n1\nat 40s for 5s wipe n4":                                        false,
		"at 20s for 1s replace n1\nat 19s for 5s crash n4":                                       false,
		"at 20s for 1s replace n1\nat 19s for 5s pause n1":                                       false, // killed, as it did not hear
		"at 20s for 1s replace n1\nat 19s for 5s slow-sync 5s n1\nat 19s for 500ms skew +1ms n1": true,
	} {
		if r, result := stopsOf(t, faults); r.rolling.orderly != inOrder {
			t.Errorf("%q: in order is %t: %v", faults, r.rolling.orderly, result.Failure)
		}
	}
}
