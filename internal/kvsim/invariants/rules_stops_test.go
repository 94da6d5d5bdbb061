package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectAfterRun("stop.loses_nothing", func(_ *testing.T, r *run) {
	r.rolling.orderly = true
	loseSeenWrite(r)
})

// loseSeenWrite makes a write that a client has seen newer than the versions on all nodes, so that it appears lost.
func loseSeenWrite(r *run) {
	for _, w := range r.oracle.allWrites {
		if w.told {
			w.order.clock = 1 << 62
			return
		}
	}
}

var _ = injectAfterRun("stop.is_heard", func(_ *testing.T, r *run) { r.servers[0].stopping.since = r.world.Now() })

// failDuringRestart returns an injector that changes the outcome of a read at a ready node during a rolling restart.
func failDuringRestart(outcome opOutcome, inject injector) injector {
	return func(r *run, o *observation) func() {
		if o.hook != atOperationEnd || !r.rolling.orderly || !runState[restartObligations](r).mustServe[o.number] || o.server.stopping.asked || r.plan[o.number].Op != wire.OpGet {
			return nil
		}
		return undoAll(replace(&r.opStates[o.number].outcome, outcome), inject(r, o))
	}
}

var _ = injectAfterRun("stop.leaves_nothing_behind", func(_ *testing.T, r *run) { loseSeenWrite(r) })

var _ = injectDuringRun("stop.disturbs_nobody", failDuringRestart(unknown, replaceStatus(wire.StatusUnknown)), failDuringRestart(refused, replaceStatus(wire.StatusShardDown)),
	failDuringRestart(timedOut, func(r *run, o *observation) func() {
		f := &r.opStates[o.number]
		return replace(&f.returned, f.invoked+6*netsim.Second)
	}))

var _ = injectDuringRun("ready.has_what_it_missed", addMissedWrite)

// addMissedWrite makes a ready server appear to have missed a write that a peer had.
func addMissedWrite(r *run, o *observation) func() {
	s := o.server
	if s.machine.Configuration() == nil || s.machine.NotReadyReason() != "" {
		return nil
	}
	for _, other := range r.servers {
		if other == nil || other == s || other.machine.Shard() != s.machine.Shard() || !s.machine.IsMemberUp(s.machine.Configuration().MemberOf(other.life)) {
			continue
		}
		have := other.machine.Applied().Clone()
		for i := range have {
			have[i].Vector = have[i].Vector.Raise(causal.Dot{Replica: other.machine.Replica(), Seq: 1 << 40})
		}
		return undoAll(replace(&s.hot.catchUp.missed, []peerSnapshot{{peer: other, have: have}}), replace(&r.rolling.orderly, true), replace(&s.times.peerChanged, 0))
	}
	return nil
}

var _ = injectDuringRun("ready.counts_on_votes", removeAllMembers)

// removeAllMembers empties a ready node's configuration, so that none of its voters is a member.
func removeAllMembers(_ *run, o *observation) func() {
	if o.server.adopted == nil || o.server.machine.NotReadyReason() != "" {
		return nil
	}
	return replace(&o.server.adopted, &view.Configuration{})
}

var _ = injectAfterRun("settled.nodes_say_what_is_so", addUnreplicatedWrite)

// TestOrder checks which fault schedules count as an orderly rolling restart: those that stop one node at a time while
// all others are ready.
func TestOrder(t *testing.T) {
	for faults, orderly := range map[string]bool{
		"at 20s for 1s stop n1":                                                                  true,
		"at 20s for 1s replace n1":                                                               true,
		"when node.ready at n2 then after 15s replace n2 for 1s":                                 true,
		"at 20s for 1s replace n1\nat 20s for 20s delay 50ms all":                                true,
		"at 20s for 1s replace n1,n4":                                                            false,
		"at 20s for 5s replace n1\nat 22s for 1s replace n4":                                     false,
		"at 20s for 1s replace n1\nat 19s for 5s isolate n4":                                     false,
		"at 20s for 1s replace n1\nat 40s for 5s wipe n4":                                        false,
		"at 20s for 1s replace n1\nat 19s for 5s crash n4":                                       false,
		"at 20s for 1s replace n1\nat 19s for 5s pause n1":                                       false, // the node misses the shutdown request and is killed
		"at 20s for 1s replace n1\nat 19s for 5s slow-sync 5s n1\nat 19s for 500ms skew +1ms n1": true,
	} {
		if r, result := runWritesWithFaults(t, faults); r.rolling.orderly != orderly {
			t.Errorf("%q: orderly is %t: %v", faults, r.rolling.orderly, result.Failure)
		}
	}
}

var _ = injectAfterRun("stop.ends_in_time", func(_ *testing.T, r *run) {
	r.servers[0].stopping = shutdownState{asked: true, since: r.world.Now() - maxShutdownTime, endedAt: r.world.Now()}
})
