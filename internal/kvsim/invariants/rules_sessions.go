package invariants

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// sessionsRules check that a session never reads older data than it has seen, and that responses and tokens are
// correct.
const sessionsRules ruleGroup = "sessions"

var _ = sessionsRules.define(rule{
	name: "causal", spec: 2, at: atHistory,
	description: "The history of all sessions is causally consistent: read your writes, monotonic reads, monotonic " +
		"writes, writes follow reads, no cycles, and no reads of values that were never written.",
	check: func(r *run, _ *observation) error {
		operations, of := r.checkedHistory()
		history := checker.History{Operations: operations, Sessions: r.history.sessions, Exact: true}
		return r.failureAtClient(lab.CheckCausal(history, func(operation int) int { return int(of[operation]) + 1 }))
	},
})

var _ = sessionsRules.define(rule{
	name: "read.follows_its_token", spec: 2, at: atClientResponse, severity: severityNonFatal, needsHonestDisk: true,
	description: "A read returns the newest write of its key that its token covers, or a later one.",
	check: func(r *run, o *observation) error {
		plan := &r.plan[o.number]
		status := equivalentReadStatus(o.response.Status, o.response.Value)
		read := status == wire.StatusFound || status == wire.StatusNotFound
		if !read || !plan.Op.AppliesToKey() {
			return nil
		}
		newest := r.oracle.latestCoveredWrite(r.keyIndex(plan.Key), r.opStates[o.number].need.Vector)
		if newest == nil || newest.order.compare(writeOrder{o.response.Clock, o.response.Dot}) <= 0 {
			return nil
		}
		return fmt.Errorf("a read of %s with a token that covers %s returned the older %s", plan.Key, newest.order.dot, o.response.Dot)
	},
})

var _ = sessionsRules.define(rule{
	name: "token.is_readable", spec: 6, at: atClientResponse, severity: severityGuard,
	description: "The token in a response is a valid token of this cluster.",
	check:       func(r *run, o *observation) error { return r.opStates[o.number].tokenErr },
})

var _ = sessionsRules.define(rule{
	name: "answer.accepts_honest_tokens", spec: 6, at: atClientResponse,
	description: "The cluster never rejects a token that it has issued.",
	check: func(r *run, o *observation) error {
		if o.response.Status == wire.StatusBadToken && !r.plan[o.number].Sends.isInvalid() {
			return errors.New("a valid token was rejected: " + o.response.Reason)
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "answer.tells_the_truth", spec: 2, at: atClientResponse, needsHonestDisk: true,
	description: "The version that a response names exists, and has the key, value and timestamp that the response " +
		"reports.",
	check: func(r *run, o *observation) error {
		plan, response := &r.plan[o.number], o.response
		status := equivalentReadStatus(response.Status, response.Value)
		if !status.Succeeded() || !plan.Op.AppliesToKey() {
			return nil
		}
		if response.Dot == (causal.Dot{}) {
			if status == wire.StatusNotFound {
				return nil
			}
			return fmt.Errorf("the response to %s has the status %s but names no version", plan.name(), response.Status)
		}
		w := r.oracle.lookupWrite(response.Dot)
		switch {
		case w == nil:
			return fmt.Errorf("the response to %s names the write %s, which was never made or was lost in a crash", plan.name(), response.Dot)
		case w.key != plan.Key:
			return fmt.Errorf("the response for %s names %s, which is a write of %s", plan.Key, response.Dot, w.key)
		case w.order.clock != response.Clock && w.order.clock != 0: // zero if it was overwritten in the step that made it
			return fmt.Errorf("the write %s has the timestamp %s, but the response reports %s", response.Dot, w.order.clock, response.Clock)
		}
		written := &r.plan[w.operation]
		switch status {
		case wire.StatusFound:
			if written.Op != wire.OpPut || !bytes.Equal([]byte(written.Value), response.Value) {
				return fmt.Errorf("the write %s has the value %s, but the response has %s", response.Dot, formatValue(written.Value), formatValue(string(response.Value)))
			}
		case wire.StatusNotFound:
			if written.Op != wire.OpDelete && written.TTL == 0 {
				return fmt.Errorf("the response reports that the write %s deleted the key, but it wrote the value %s", response.Dot, formatValue(written.Value))
			}
		default:
			if w.operation != o.number {
				return fmt.Errorf("the response to %s names the write %s, which belongs to %s", plan.name(), response.Dot, written.name())
			}
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "answer.refused_did_not_run", spec: 2, at: atClientResponse | atLateResponse, needsHonestDisk: true,
	description: "A rejected request has made no write, even if the rejection reaches its client too late.",
	check: func(r *run, o *observation) error {
		if dot := r.oracle.dotOf[o.number]; outcomeOf(o.response.Status) == refused && dot != (causal.Dot{}) {
			return fmt.Errorf("%s was rejected with \"%s\", but was executed as the write %s", r.plan[o.number].name(), o.response.Status, dot)
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "refusal.is_final", spec: 2, at: atEffect, needsHonestDisk: true,
	description: "A rejected request is not executed later.",
	check: func(r *run, o *observation) error {
		if f := &r.opStates[o.newWrite.operation]; f.outcome == refused || f.denied {
			return fmt.Errorf("%s was rejected, but was later executed as the write %s", r.plan[o.newWrite.operation].name(), o.newWrite.order.dot)
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "token.is_request_and_version", spec: 6, at: atClientResponse, needsHonestDisk: true,
	description: "The token of a response is the request's token merged with the causal context of the returned " +
		"version.",
	check: func(r *run, o *observation) error {
		if !o.response.Status.RevealsState() || !r.plan[o.number].Op.AppliesToKey() {
			return nil
		}
		want := r.opStates[o.number].need
		want.Vector = append(r.buffers.vector[:0], want.Vector...)
		w := r.oracle.lookupWrite(o.response.Dot)
		switch {
		case w != nil && r.opStates[o.number].tombstoneDropped && o.token.Epoch < w.context.Epoch && w.context.Epoch > 1 && !r.oracle.isWriteLost(o.response.Dot):
			return fmt.Errorf("the response found no key because a tombstone of epoch %d was collected, but its token has epoch %d", w.context.Epoch, o.token.Epoch)
		case r.opStates[o.number].tombstoneDropped || w == nil && !r.scenario.Core.KeepTombstones: // the key is absent, but its tombstone may have been collected
			want.Epoch = max(want.Epoch, min(o.token.Epoch, r.oracle.newest.Epoch))
		case w != nil:
			if w.context.IsZero() {
				return nil // overwritten within its own step and not sent anywhere
			}
			want.Merge(w.context)
			if r.isExpiredResponse(o.response) {
				want.Clock = max(want.Clock, r.expiryTime(w))
			}
		}
		want.Vector = r.oracle.newest.RemoveRetiredReplicas(want.Vector, want.Epoch)
		r.buffers.vector = want.Vector
		if got := o.token; got.Epoch != want.Epoch || got.Clock != want.Clock || !slices.Equal(got.Vector, want.Vector) {
			return fmt.Errorf("the response's token has epoch %d, time %s and vector %s, but the request and the version imply epoch %d, time %s and vector %s",
				got.Epoch, got.Clock, got.Vector, want.Epoch, want.Clock, want.Vector)
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "clock.above_its_past", spec: 7, at: atNewWrite, needsHonestDisk: true,
	description: "A write has a higher timestamp than every write on which it causally depends.",
	check: func(r *run, o *observation) error {
		dot, context := o.newWrite.order.dot, &o.newWrite.context
		if context.IsZero() {
			return nil // overwritten within its own step and not sent anywhere
		}
		need := &r.opStates[o.accepted.Request-1].need
		if context.Clock <= need.Clock {
			return fmt.Errorf("the write %s has the timestamp %s, which is not above its token's %s", dot, context.Clock, need.Clock)
		}
		for _, past := range need.Vector {
			if !context.Vector.Covers(past) && !r.oracle.newest.Retired(past.Replica, context.Epoch) {
				return fmt.Errorf("the write %s has the causal context %s, which does not include its token's %s", dot, context.Vector, need.Vector)
			}
		}
		for _, past := range context.Vector {
			if past == dot {
				continue
			}
			clock, ok := r.oracle.timestampOfDependency(past)
			if !ok {
				return fmt.Errorf("the write %s depends on %s, which was never written", dot, past)
			}
			if context.Clock <= clock {
				return fmt.Errorf("the write %s has the timestamp %s, but depends on %s, which has the timestamp %s", dot, context.Clock, past, clock)
			}
		}
		return nil
	},
})

// confirmedCopies holds the number of replicas that have confirmed each write, by operation.
type confirmedCopies map[int32]int

var _ = sessionsRules.define(rule{
	name: "write.has_the_copies_it_wants", spec: 7, scenario: "confirming", at: atReply, needsHonestDisk: true,
	description: "A write with w= is on that many disks when it is acknowledged. So is the earlier deletion that " +
		"such a DELETE finds.",
	check: func(r *run, o *observation) error {
		plan, response := &r.plan[o.number], o.response
		deletedBefore := response.Status == wire.StatusNotFound && plan.If == unconditional && !r.opStates[o.number].tombstoneDropped && !r.isExpiredResponse(response)
		if plan.Copies == core.CopiesOne || !deletedBefore && (response.Status < wire.StatusCreated || response.Status > wire.StatusDeleted) {
			return nil
		}
		w, c := r.oracle.lookupWrite(response.Dot), o.server.machine.Configuration()
		if w == nil || c == nil {
			return nil
		}
		if r.oracle.isDeclaredLost(response.Dot, w) && c.Assignment(response.Dot.Replica) == nil && r.impact.wipes+r.world.Killed().Len() < 2 && len(c.Ended) < 2 &&
			!r.anyServerHas(w, func(s *server) bool { return s != nil }) {
			return fmt.Errorf("%s was acknowledged as replicated, but was lost with the node that wrote it", plan.name())
		}
		replicas := c.Shard(c.Layout.Owner(w.slot)).Members
		have, want := 0, len(replicas)
		for _, i := range replicas {
			life := c.Members[i].Life
			s := r.servers[r.oracle.serverOf(life)]
			switch own := r.oracle.replica(response.Dot.Replica); {
			case s == o.server: // the response waits for this node's sync
				have++
			case s == nil || s.life != life || s.isWiped():
				have++ // it may have had the write before it lost its data
			case own.life == life, s.isWriteOnDisk(w.slot, response.Dot), c.Assignment(response.Dot.Replica) == nil:
				have++
			}
		}
		if plan.Copies == core.CopiesMajority {
			want = want/2 + 1
		}
		if !deletedBefore {
			setMapEntry(runState[confirmedCopies](r), o.number, want)
		}
		if have < want {
			return fmt.Errorf("%s was acknowledged as confirmed by %s, but at most %d can have it on disk", plan.name(), words.Counted(want, "replica"), have)
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "write.outlives_fewer_losses", spec: 7, scenario: "confirming", at: atSettled, needsHonestDisk: true,
	description: "A write survives as long as fewer nodes lose their disks than have confirmed it.",
	check: func(r *run, _ *observation) error {
		losses := r.impact.wipes + r.world.Killed().Len()
		if r.oracle.newest != nil {
			losses = max(losses, len(r.oracle.newest.Ended))
		}
		for number := range r.opStates[:r.audits] {
			f, copies := &r.opStates[number], (*runState[confirmedCopies](r))[int32(number)]
			if w := r.oracle.lookupWrite(f.dot); w != nil && copies > losses && r.oracle.isDeclaredLost(f.dot, w) {
				return fmt.Errorf("%s was confirmed by %s, but is lost after only %s", r.plan[number].name(),
					words.Counted(copies, "replica"), words.Counted(losses, "loss"))
			}
		}
		return nil
	},
})
