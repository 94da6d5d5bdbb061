package kvsim

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Sessions: a client never goes back in time, and answers and tokens say what is so.
const sessionsRules ruleGroup = "sessions"

var _ = sessionsRules.define(rule{
	name: "causal", spec: 2, at: atHistory,
	says: "The history of all sessions is causally consistent: read your writes, monotonic reads, monotonic writes, " +
		"writes follow reads, no cycle, no read out of thin air.",
	check: func(r *run, _ *observation) error {
		operations, of := r.checkedHistory()
		history := checker.History{Operations: operations, Sessions: r.history.sessions, Exact: true}
		return r.failureAtClient(lab.CheckCausal(history, func(operation int) int { return int(of[operation]) + 1 }))
	},
})

var _ = sessionsRules.define(rule{
	name: "read.follows_its_token", spec: 2, at: atClientResponse, severity: severityNonFatal, needsHonestDisk: true,
	says: "A read returns at least the newest write that its token covers.",
	check: func(r *run, o *observation) error {
		plan := &r.plan[o.number]
		status := equivalentReadStatus(o.response.Status, o.response.Value)
		read := status == wire.StatusFound || status == wire.StatusNotFound
		if !read || !plan.Op.OnKey() {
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
	name: "answer.has_what_it_depends_on", spec: 7, at: atReply, severity: severityNonFatal,
	says: "The answering node has all writes that the request depends on in the slot of the key, under any layout.",
	check: func(r *run, o *observation) error {
		s, f, plan := o.server, &r.opStates[o.number], &r.plan[o.number]
		late := plan.Copies != core.CopiesOne && plan.Op.Writes() // it was made before others had it, and the node may own the key no more
		if late || !plan.Op.OnKey() || !o.response.Status.Succeeded() || f.forwarded || f.proxied || s.adopted != s.former || s.adopted == nil || r.isImport(o.number) {
			return nil
		}
		slot := shard.SlotOf(plan.Key)
		have := s.machine.Applied().At(slot)
		for _, dot := range f.need.Vector {
			a := assignmentOf(s.adopted, dot.Replica)
			if a == nil || !a.Slots.Has(slot) {
				continue
			}
			if counts := min(dot.Seq, a.Final(slot)); have.Get(dot.Replica) < counts {
				return fmt.Errorf("%s answers to %s, which depends on %s, and has %s of that replica id", r.names[s.index], plan.name(),
					causal.Dot{Replica: dot.Replica, Seq: counts}, words.Counted(int(have.Get(dot.Replica)), "write"))
			}
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "token.is_readable", spec: 6, at: atClientResponse, severity: severityGuard,
	says:  "The token of an answer is a token of this store.",
	check: func(r *run, o *observation) error { return r.opStates[o.number].tokenErr },
})

var _ = sessionsRules.define(rule{
	name: "answer.accepts_honest_tokens", spec: 6, at: atClientResponse,
	says: "The store never refuses a token that it has issued.",
	check: func(r *run, o *observation) error {
		if o.response.Status == wire.StatusBadToken && !r.plan[o.number].Sends.isInvalid() {
			return errors.New("an honest token is refused: " + o.response.Reason)
		}
		return nil
	},
})

// forgeries is how tokens are recognized, if a test puts something else in the place of the codec.
type forgeries struct{ knows func(string) bool }

var _ = sessionsRules.define(rule{
	name: "token.is_refused_when_forged", spec: 6, at: atClientResponse,
	says: "A damaged token is refused. One answer in 32 is tried.",
	check: func(r *run, o *observation) error {
		draw, ok := r.forges(o.number)
		if !ok {
			return nil
		}
		knows := r.oracle.tokens.Knows
		if instead := runState[forgeries](r).knows; instead != nil {
			knows = instead
		}
		text := []byte(r.opStates[o.number].token)
		for range 4 {
			forged := appendCorrupted(&draw, nil, text)
			last := min(len(forged), len(text)) - 1 // of the last letter some bits say nothing
			if same := len(forged) == len(text) && string(forged[:last]) == string(text[:last]); !same && knows(string(forged)) {
				return fmt.Errorf("%s is taken for a token of the store, and none has made it: that was %s", forged, text)
			}
		}
		return nil
	},
})

// forges draws whether the token of an answer is looked at, and what is wrong with it then.
func (r *run) forges(number int32) (draw netsim.Stream, ok bool) {
	draw = r.seed.Stream("forged", uint64(number))
	return draw, r.opStates[number].token != "" && draw.Below(corruptEvery) == 0
}

var _ = sessionsRules.define(rule{
	name: "answer.tells_the_truth", spec: 2, at: atClientResponse, needsHonestDisk: true,
	says: "The version that an answer names exists, and has the key, the value and the time that the answer says.",
	check: func(r *run, o *observation) error {
		plan, response := &r.plan[o.number], o.response
		status := equivalentReadStatus(response.Status, response.Value)
		if !status.Succeeded() || !plan.Op.OnKey() {
			return nil
		}
		if response.Dot == (causal.Dot{}) {
			if status == wire.StatusNotFound {
				return nil
			}
			return fmt.Errorf("the answer to %s, %s, names no version", plan.name(), response.Status)
		}
		w := r.oracle.lookupWrite(response.Dot)
		switch {
		case w == nil:
			return fmt.Errorf("the answer to %s names %s, which nobody wrote or which a crash took back", plan.name(), response.Dot)
		case w.key != plan.Key:
			return fmt.Errorf("the answer about %s names %s, a write of %s", plan.Key, response.Dot, w.key)
		case w.order.clock != response.Clock && w.order.clock != 0: // zero: it was replaced in the step that made it
			return fmt.Errorf("the write %s is stamped %s, the answer says %s", response.Dot, w.order.clock, response.Clock)
		}
		written := &r.plan[w.operation]
		switch status {
		case wire.StatusFound:
			if written.Op != wire.OpPut || !bytes.Equal([]byte(written.Value), response.Value) {
				return fmt.Errorf("the write %s was of %s, the answer is of %s", response.Dot, formatValue(written.Value), formatValue(string(response.Value)))
			}
		case wire.StatusNotFound:
			if written.Op != wire.OpDelete && written.TTL == 0 {
				return fmt.Errorf("the answer says that the write %s deleted the key, but it was of %s", response.Dot, formatValue(written.Value))
			}
		default:
			if w.operation != o.number {
				return fmt.Errorf("the answer to %s names %s, which %s wrote", plan.name(), response.Dot, written.name())
			}
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "answer.refused_did_not_run", spec: 2, at: atClientResponse | atLateResponse, needsHonestDisk: true,
	says: "A refused request has not become a write, even if the refusal reaches its client too late.",
	check: func(r *run, o *observation) error {
		if dot := r.oracle.dotOf[o.number]; outcomeOf(o.response.Status) == refused && dot != (causal.Dot{}) {
			return fmt.Errorf("%s is answered \"%s\", but it became the write %s", r.plan[o.number].name(), o.response.Status, dot)
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "refusal.is_final", spec: 2, at: atNewWrite, needsHonestDisk: true,
	says: "A refused request does not become a write later.",
	check: func(r *run, o *observation) error {
		if f := &r.opStates[o.accepted.Request-1]; f.outcome == refused || f.denied {
			return fmt.Errorf("%s was refused and becomes the write %s all the same", r.plan[o.accepted.Request-1].name(), o.accepted.Dot)
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "token.is_request_and_version", spec: 6, at: atClientResponse, needsHonestDisk: true,
	says: "The token of an answer is the token of the request, merged with the context of the version.",
	check: func(r *run, o *observation) error {
		if !o.response.Status.RevealsState() || !r.plan[o.number].Op.OnKey() {
			return nil
		}
		want := r.opStates[o.number].need
		want.Vector = append(r.buffers.vector[:0], want.Vector...)
		w := r.oracle.lookupWrite(o.response.Dot)
		switch {
		case w != nil && r.opStates[o.number].tombstoneDropped && o.token.Epoch < w.context.Epoch && w.context.Epoch > 1 && !r.oracle.isWriteLost(o.response.Dot):
			return fmt.Errorf("the answer finds nothing where a tombstone of epoch %d was, and its token means epoch %d", w.context.Epoch, o.token.Epoch)
		case r.opStates[o.number].tombstoneDropped || w == nil && !r.scenario.Core.KeepTombstones: // nothing is there, and it may be that something was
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
		want.Vector = r.oracle.newest.Trim(want.Vector, want.Epoch)
		r.buffers.vector = want.Vector
		if got := o.token; got.Epoch != want.Epoch || got.Clock != want.Clock || !slices.Equal(got.Vector, want.Vector) {
			return fmt.Errorf("the token of the answer means epoch %d, %s, %s; request and version make epoch %d, %s, %s",
				got.Epoch, got.Clock, got.Vector, want.Epoch, want.Clock, want.Vector)
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "clock.above_its_past", spec: 7, at: atNewWrite, needsHonestDisk: true,
	says: "A write is dated later than every write that it follows.",
	check: func(r *run, o *observation) error {
		dot, context := o.newWrite.order.dot, &o.newWrite.context
		if context.IsZero() {
			return nil // overwritten within its own step and not sent anywhere
		}
		need := &r.opStates[o.accepted.Request-1].need
		if context.Clock <= need.Clock {
			return fmt.Errorf("the write %s is stamped %s, not above its token's %s", dot, context.Clock, need.Clock)
		}
		for _, past := range need.Vector {
			if !context.Vector.Covers(past) && !r.oracle.newest.Retired(past.Replica, context.Epoch) {
				return fmt.Errorf("the write %s is said to follow %s, the token of its request covers %s", dot, context.Vector, need.Vector)
			}
		}
		for _, past := range context.Vector {
			if past == dot {
				continue
			}
			w := r.oracle.lookupWrite(past)
			if w == nil {
				return fmt.Errorf("the write %s is said to follow %s, which nobody wrote", dot, past)
			}
			if context.Clock <= w.order.clock {
				return fmt.Errorf("%s is stamped %s, not above %s, which it follows and which is stamped %s",
					dot, context.Clock, past, w.order.clock)
			}
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "write.replaces_what_was_there", spec: 7, at: atNewWrite | atImport, needsHonestDisk: true,
	says: "A node's own write beats the version that the node held.",
	check: func(r *run, o *observation) error {
		dot := o.accepted.Dot
		v := o.server.machine.Lookup(o.newWrite.key)
		switch {
		case v == nil:
			return fmt.Errorf("%s writes %s as %s, but holds nothing there", r.names[o.server.index], o.newWrite.key, dot)
		case v.Dot.Replica == dot.Replica && v.Dot.Seq >= dot.Seq, v.Dot.Replica != dot.Replica && !o.server.have.At(shard.SlotOf(v.Key)).Covers(v.Dot):
			return nil
		}
		return fmt.Errorf("%s writes %s as %s, but goes on with %s", r.names[o.server.index], o.newWrite.key, dot, v.Dot)
	},
})

// overwritten is what a server held of a key before the event that asked it to write the key.
type overwritten struct {
	event          uint64
	key            string
	there, expires bool
}

var _ = sessionsRules.define(rule{
	name: "write.says_what_it_replaced", spec: 2, at: atNewWrite,
	says: "The answer to a write says whether the key had a value.",
	notes: stateUpdates{atInput: func(r *run, o *observation) {
		op, key := o.server.input.Request.Op, o.server.input.Request.Key
		if f, ok := receivedBody[*wire.Forward](r); ok {
			op, key = f.Op, f.Key
		}
		if op.Writes() {
			v := o.server.machine.Lookup(key)
			*runState[overwritten](r) = overwritten{r.world.Events(), key, v != nil && !v.Deleted, v != nil && v.TTL != 0}
		}
	}},
	check: func(r *run, o *observation) error {
		was := runState[overwritten](r)
		if o.accepted.Anew != nil || was.event != r.world.Events() || was.key != o.newWrite.key || was.expires || len(r.output.Accepted) > 1 {
			return nil
		}
		status, _ := r.responseAboutWrite(o.accepted.Dot)
		if status == wire.StatusCreated && was.there || status == wire.StatusReplaced && !was.there {
			return fmt.Errorf("%s writes %s, and says \"%s\", which is not so", r.names[o.server.index], o.newWrite.key, status)
		}
		return nil
	},
})

// quorums are how many replicas have confirmed each write, by operation.
type quorums map[int32]int

var _ = sessionsRules.define(rule{
	name: "write.has_the_copies_it_wants", spec: 7, scenario: "confirming", at: atReply, needsHonestDisk: true,
	says: "A write with w= is on that many disks when it is answered. So is the deletion that such a DELETE finds.",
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
			!r.somebodyHas(w, func(s *server) bool { return s != nil }) {
			return fmt.Errorf("%s is answered as confirmed, and was lost with its writer", plan.name())
		}
		replicas := c.Shard(c.Layout.Owner(w.slot)).Members
		have, want := 0, len(replicas)
		for _, i := range replicas {
			life := c.Members[i].Life
			s := r.servers[r.oracle.serverOf(life)]
			switch own := r.oracle.replica(response.Dot.Replica); {
			case s == o.server: // the answer waits for it
				have++
			case s == nil || s.life != life || s.isWiped():
				have++ // it may have had it, and has lost it since
			case own.life == life, s.isWriteOnDisk(w.slot, response.Dot), c.Assignment(response.Dot.Replica) == nil:
				have++
			}
		}
		if plan.Copies == core.CopiesMajority {
			want = want/2 + 1
		}
		if !deletedBefore {
			setMapEntry(runState[quorums](r), o.number, want)
		}
		if have < want {
			return fmt.Errorf("%s is answered as confirmed by %s, and only %d can have it on disk", plan.name(), words.Counted(want, "replica"), have)
		}
		return nil
	},
})

var _ = sessionsRules.define(rule{
	name: "write.is_confirmed_when_all_have_it", spec: 7, scenario: "crowded", at: atReply,
	says: "No write of a retired replica id is called unconfirmed: all owners have it.",
	check: func(r *run, o *observation) error {
		c, of := o.server.adopted, r.oracle.replica(o.response.Dot.Replica)
		if o.response.Status != wire.StatusUnconfirmed || c == nil || of == nil || c.HasEnded(of.life) ||
			r.plan[o.number].If != unconditional && r.opStates[o.number].forwarded { // its node cannot know which owner has made it
			return nil
		}
		if id := o.response.Dot.Replica; id >= c.NextReplica || c.Assignment(id) != nil {
			return nil // it writes still, or this node has not heard of it yet
		}
		return fmt.Errorf("%s says of %s that too few replicas have it, and all have: %s", r.names[o.server.index], r.plan[o.number].name(), o.response.Reason)
	},
})

var _ = sessionsRules.define(rule{
	name: "write.outlives_fewer_losses", spec: 7, scenario: "confirming", at: atSettled, needsHonestDisk: true, atRest: true,
	says: "A write survives as long as fewer nodes lose their disks than replicas have confirmed it.",
	check: func(r *run, _ *observation) error {
		losses := r.impact.wipes + r.world.Killed().Len()
		if r.oracle.newest != nil {
			losses = max(losses, len(r.oracle.newest.Ended))
		}
		for number := range r.opStates[:r.audits] {
			f, copies := &r.opStates[number], (*runState[quorums](r))[int32(number)]
			if w := r.oracle.lookupWrite(f.dot); w != nil && copies > losses && r.oracle.isDeclaredLost(f.dot, w) {
				return fmt.Errorf("%s was confirmed by %s, and is lost after %s", r.plan[number].name(),
					words.Counted(copies, "replica"), words.Counted(losses, "loss"))
			}
		}
		return nil
	},
})
