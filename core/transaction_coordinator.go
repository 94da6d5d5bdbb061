package core

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A write of several keys first puts an intent on each key. Then one more write commits it, and names all intents in its
// context. Last, each key gets its value, under the time and the context of the commit. So whoever has seen one key follows
// all intents, and waits for what is named like any reader. SPEC §37 has the rules.

// joint is a write of several keys at the node that its client has asked.
type joint struct {
	*coordinatedWrite
	tries    int
	try      hidden.Attempt // the current one
	prepared []callResult   // of its intents, by change; the zero value: not asked
	fence    hlc.Time       // up to which attempts are known to be in vain
}

func newJoint(w *coordinatedWrite) *joint { return &joint{coordinatedWrite: w} }

// attempt puts intents on all keys. The first attempt does that at once, and gives way to any lock. Later ones wait for locks,
// and take them in the order of the keys, so that no two wait for each other.
func (j *joint) attempt() {
	ch := j.changer
	if j.gone || j.abandoned {
		j.respondToClient(callResult{status: wire.StatusUnsatisfied})
		return
	}
	j.tries++
	j.try = hidden.Attempt{
		Time: max(hlc.At(j.wall), ch.clock.Highest(), j.seen.Clock, j.fence, j.try.Time) + 1, Nonce: j.random.Uint64() | 1, Life: j.identity.Life,
	}
	id := hidden.IDOf(j.Changes[0].Key, j.ID)
	if j.ID == "" {
		binary.BigEndian.PutUint64(id[:], j.try.Nonce)
	}
	j.try.Decision = hidden.DecisionKey(j.Changes[0].Key, id)
	if j.Alone {
		if j.try.Arbiter = ch.arbiterOf(shard.SlotOf(j.try.Decision)); j.try.Arbiter == 0 {
			j.respondToClient(callResult{status: wire.StatusShardDown})
			return
		}
	}
	j.prepared = make([]callResult, len(j.Changes))
	order := make([]int, len(j.Changes))
	for i := range order {
		order[i] = i
	}
	if j.tries > 1 && !j.Alone {
		slices.SortFunc(order, func(a, b int) int { return strings.Compare(j.Changes[a].Key, j.Changes[b].Key) })
		j.prepareInTurn(order)
		return
	}
	left := len(order)
	for _, i := range order {
		j.prepare(i, false, func() {
			if left--; left == 0 {
				j.judge()
			}
		})
	}
}

// arbiterOf picks a replica of a slot that can write; zero: none is up.
func (pl *placement) arbiterOf(slot shard.Slot) causal.ReplicaID {
	owner, _ := pl.pickOwner(&call{op: wire.OpStep, slot: slot, shard: pl.configuration.Layout.Owner(slot)}, 0)
	if pl.servesSlot(slot) && !pl.readOnly {
		owner = pl.self
	}
	if owner < 0 {
		return 0
	}
	return pl.configuration.Members[owner].Replica
}

func (j *joint) prepare(i int, waits bool, then func()) {
	context := j.follows
	context.Clock = max(context.Clock, j.try.Time)
	if j.Alone { // an owner has to know the arbiter
		context.Epoch = max(context.Epoch, j.changer.epoch())
	}
	step := &hidden.Step{Kind: hidden.Prepare, Change: j.Changes[i], Attempt: j.try, Waits: waits}
	j.sendRequest(internalRequest{key: step.Change.Key, step: step, context: context, decided: !j.Alone}, func(r callResult) {
		j.prepared[i] = r
		then()
	})
}

func (pl *placement) epoch() uint64 {
	if pl.configuration == nil {
		return 0
	}
	return pl.configuration.Epoch
}

func (j *joint) prepareInTurn(order []int) {
	j.prepare(order[0], true, func() {
		if len(order) == 1 || !j.prepared[order[0]].isWrite() || j.gone {
			j.judge()
			return
		}
		j.prepareInTurn(order[1:])
	})
}

// judge goes on once no intent is under way.
func (j *joint) judge() {
	failed := slices.IndexFunc(j.prepared, func(r callResult) bool { return r.status == wire.StatusUnmet })
	refused := slices.IndexFunc(j.prepared, func(r callResult) bool { return r.status != 0 && !r.isWrite() })
	switch {
	case failed >= 0:
		j.undo()
		j.fail(failed)
	case refused >= 0:
		j.giveWay(j.prepared[refused])
	case j.gone:
		j.giveWay(callResult{status: wire.StatusUnsatisfied})
	default:
		proposal := hidden.Decision{Verdict: hidden.Committed, Attempt: j.try, Print: j.print}
		var outcome wire.Outcome
		for i := range j.Changes {
			proposal.Keys = append(proposal.Keys, j.Changes[i].Key)
			outcome.Effects = append(outcome.Effects, effectOf(&j.prepared[i]))
		}
		proposal.Outcome = wire.AppendOutcome(nil, &outcome)
		j.propose(&proposal, nil)
	}
}

func effectOf(r *callResult) wire.Effect {
	if outcome, _ := wire.ReadOutcome(r.value); len(outcome.Effects) > 0 {
		return outcome.Effects[0]
	}
	return wire.Effect{}
}

// undo deletes the intents of an attempt that will never commit. Owners find those that are still under way.
func (j *joint) undo() {
	for i := range j.prepared {
		if r := &j.prepared[i]; r.isWrite() || r.status == wire.StatusUnknown {
			j.settle(j.Changes[i].Key, j.try, 0, r.context.Unpack(), CopiesOne, func(callResult) {})
		}
	}
}

// giveWay ends an attempt that was refused, and makes another one if that may go better.
func (j *joint) giveWay(r callResult) {
	j.undo()
	again := r.status == wire.StatusBusy || r.status == wire.StatusUnknown || r.status == wire.StatusForming
	if r.status == wire.StatusNoMajority && !j.Alone && !j.NeedsQuorum() {
		j.probe(ProbeJointAlone)
		j.Alone, again = true, true
	}
	switch {
	case again && j.tries == 1 && j.mono < j.until:
		j.probe(ProbeJointAgain)
		j.attempt()
	case again && j.scheduleRetry(j.attempt):
	case r.status == wire.StatusUnknown: // an intent is no write
		j.respondToClient(callResult{status: wire.StatusBusy, reason: "A replica of one of the transaction's keys did not respond in time" + nothingWritten})
	default:
		j.respondToClient(r)
	}
}

// fail answers that a change could not be made. With an id that has to be the decision: an earlier request may have committed,
// and a late one must not.
func (j *joint) fail(i int) {
	outcome := wire.Outcome{Failed: i, Effects: []wire.Effect{effectOf(&j.prepared[i])}}
	whole := wire.AppendOutcome(nil, &outcome)
	if j.prepared = nil; j.ID == "" {
		j.respondWithOutcome(callResult{value: whole})
		return
	}
	proposal := hidden.Decision{Verdict: hidden.Failed, Attempt: j.try, Print: j.print, Outcome: whole}
	if proposal.Large = len(outcome.Effects[0].Value) > hidden.MaxShown; proposal.Large {
		outcome.Effects[0].Value = nil
		proposal.Outcome = wire.AppendOutcome(nil, &outcome)
	}
	j.propose(&proposal, whole)
}

// propose asks for the decision until it is known. whole is the outcome of a failure, with its value however large.
func (j *joint) propose(proposal *hidden.Decision, whole []byte) {
	j.decide(proposal, j.seen, func(d *hidden.Decision, r callResult) {
		j.doubt = j.doubt || r.status == wire.StatusUnknown
		switch {
		case d == nil && !j.doubt:
			j.giveWay(r)
		case d == nil && j.scheduleRetry(func() { j.propose(proposal, whole) }):
			j.probe(ProbeWriteRepeated)
		case d == nil:
			j.respondToClient(callResult{status: wire.StatusUnknown})
		case d.Verdict == hidden.Undecided:
			j.probe(ProbeJointFenced)
			j.fence, j.doubt = d.Fence, false
			j.giveWay(callResult{status: wire.StatusBusy, reason: "The transaction took too long and was aborted" + nothingWritten})
		case d.Commits(&j.try):
			j.complete(d, r, j.resultOf(d, r, false))
		case d.Attempt.Nonce == j.try.Nonce:
			j.respondWithOutcome(callResult{value: whole})
		default:
			j.undo()
			j.repeat(d, r)
		}
	})
}

// complete writes the keys of a commit. The answer waits for that, so that readers without a token find them too; but not for
// long, unless the client has asked for more replicas than the commit has.
func (j *joint) complete(d *hidden.Decision, commit, answer callResult) {
	needed := j.copies == CopiesAll || j.Alone && j.copies == CopiesMajority
	var impatient *delayedFunc
	if !needed {
		impatient = j.schedule(j.config.RetryInterval, func() { j.respondWithOutcome(answer) })
	}
	j.settleAll(d, commit.context.Unpack(), j.copies, func(done bool) {
		if j.unschedule(impatient); needed && !done {
			answer.status = wire.StatusUnconfirmed
			answer.reason = "The write took effect, but fewer replicas than requested have confirmed it. It may still reach the others"
		}
		j.respondWithOutcome(answer)
	})
}

// repeat gives the answer of an earlier request with the same id.
func (j *joint) repeat(d *hidden.Decision, r callResult) {
	if d.Print != j.print {
		j.respondToClient(callResult{status: wire.StatusReused, reason: reused})
		return
	}
	j.probe(ProbeWriteReplayed)
	answer := j.resultOf(d, r, true)
	switch outcome, _ := wire.ReadOutcome(answer.value); {
	case d.Verdict == hidden.Committed: // the node of that request may be gone
		j.complete(d, r, answer)
	case d.Large && outcome.Failed < len(j.Changes):
		j.sendRequest(internalRequest{key: j.Changes[outcome.Failed].Key, context: j.seen}, func(now callResult) {
			outcome.Effects[0].Value = now.value
			answer.value = wire.AppendOutcome(nil, &outcome)
			j.respondWithOutcome(answer)
		})
	default:
		j.respondWithOutcome(answer)
	}
}

// resultOf is the answer that a decision stands for.
func (j *joint) resultOf(d *hidden.Decision, r callResult, repeated bool) callResult {
	outcome, _ := wire.ReadOutcome(d.Outcome)
	outcome.Repeated = repeated
	for i := range min(len(outcome.Effects), len(j.Changes)) {
		if ttl := j.Changes[i].TTL; ttl != 0 && d.Verdict == hidden.Committed {
			outcome.Effects[i].Expires = d.Context.Clock + hlc.At(int64(ttl)*1000)
		}
	}
	return callResult{value: wire.AppendOutcome(nil, &outcome), dot: r.dot, clock: d.Context.Clock}
}

// decide asks for the decision on a proposal. then gets nil if the answer tells none.
func (e *internalTask) decide(proposal *hidden.Decision, context causal.Context, then func(*hidden.Decision, callResult)) {
	step := &hidden.Step{Kind: hidden.Decide, Proposal: *proposal}
	e.sendRequest(internalRequest{key: proposal.Attempt.Decision, step: step, context: context, decided: proposal.Attempt.Arbiter == 0}, func(r callResult) {
		if !r.status.Succeeded() {
			then(nil, r)
			return
		}
		d := hidden.DecisionOf(r.value)
		then(&d, r)
	})
}

// settle ends the intent of an attempt on a key: by the commit at a time, or without one if that is zero.
func (e *internalTask) settle(key string, a hidden.Attempt, at hlc.Time, context causal.Context, copies WriteConcern, then func(callResult)) {
	step := &hidden.Step{Kind: hidden.Settle, Attempt: a, At: at}
	e.sendRequest(internalRequest{key: key, step: step, context: context, copies: copies}, func(r callResult) {
		if r.status.RevealsState() || !e.scheduleRetry(func() { e.settle(key, a, at, context, copies, then) }) {
			then(r)
		}
	})
}

// settleAll writes all keys of a commit, which the context covers, and then lets the decision expire. then learns whether all keys
// have enough replicas. An intent that a quorum has needs its decision until a quorum has its end. What is left of the decision
// follows all these ends, so a replica that still has an intent then waits for them.
func (e *internalTask) settleAll(d *hidden.Decision, context causal.Context, copies WriteConcern, then func(done bool)) {
	if d.Attempt.Arbiter == 0 {
		copies = max(copies, CopiesMajority)
	}
	left, done, ends := len(d.Keys), true, context.Clone()
	for _, key := range d.Keys {
		e.settle(key, d.Attempt, d.Context.Clock, context, copies, func(r callResult) {
			if done = done && r.status.Succeeded(); done {
				r.context.MergeInto(&ends)
			}
			if left--; left > 0 {
				return
			}
			if then(done); done {
				e.sendRequest(internalRequest{key: d.Attempt.Decision, step: &hidden.Step{Kind: hidden.Finish}, context: ends}, func(callResult) {})
			}
		})
	}
}
