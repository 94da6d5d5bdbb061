package apply

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A transaction within one shard takes one command. Otherwise each shard locks its keys with intents, the log of the home
// key records the decision, and each shard resolves its intents. The shard of the home key may skip its locks, and
// evaluate its changes with the decision (SPEC §24).

// runLoggedStep runs a command on several keys, or on a decision.
func (e *evaluation) runLoggedStep() {
	changesElsewhere := func(c wire.Change) bool { return e.isElsewhere(c.Key) }
	onDecision := store.SystemKeyKind(e.request.Key) == store.KindDecision
	switch kind := e.step.Kind; {
	case slices.ContainsFunc(e.step.Keys, e.isElsewhere) || slices.ContainsFunc(e.step.Changes, changesElsewhere):
		e.reject(wire.StatusBusy, "A reshard has moved some of the keys"+coordinator.NothingWritten)
	case kind == hidden.Transact:
		e.transact()
	case kind == hidden.Lock:
		e.lock()
	case kind == hidden.Commit:
		e.commit()
	case kind == hidden.Decide && onDecision:
		e.decide()
	case kind == hidden.Resolve:
		e.resolve()
	case kind == hidden.Finish && onDecision:
		e.finish()
	case kind == hidden.Release:
		e.releaseStreams()
	default:
		e.reject(wire.StatusInvalid, MalformedStep)
	}
}

// isElsewhere reports whether key belongs to another log.
func (e *evaluation) isElsewhere(key string) bool { return !e.view.Log.Slots().Has(shard.SlotOf(key)) }

// evaluateAll evaluates the step's changes. next holds the version of each, or is nil if one has failed. ok is false if
// the request has ended.
func (e *evaluation) evaluateAll() (next []store.Version, outcome wire.Outcome, ok bool) {
	changes := e.step.Changes
	if !e.admitCommand(changes...) {
		return nil, outcome, false
	}
	lacksDependency := func(c wire.Change) bool { return !e.admitDependencies(c.Key) }
	next = make([]store.Version, len(changes))
	outcome.Effects = make([]wire.Effect, len(changes))
	for i := range changes {
		current := e.read(changes[i].Key)
		coldReads := e.coldReads
		v, effect := e.evaluate(&changes[i], current)
		if e.coldReads > coldReads { // the effect is unknown, so the later changes may need their values too
			continue
		}
		if effect.Failed() {
			if slices.ContainsFunc(changes[:i+1], lacksDependency) { // these results may rest on outdated values
				return nil, outcome, false
			}
			e.out.Event = ConditionUnmet
			return nil, wire.Outcome{Failed: i, Effects: []wire.Effect{effect}}, e.coldReads == 0
		}
		if !e.admitChange(&changes[i], current, &effect) {
			return nil, outcome, false
		}
		setTiebreaker(&v, e.step.Attempt.Nonce)
		next[i] = v
		outcome.Effects[i] = effect
	}
	return next, outcome, e.admitSize(next) && !slices.ContainsFunc(changes, lacksDependency) && e.coldReads == 0
}

// writeAll writes the versions that evaluateAll has returned.
func (e *evaluation) writeAll(next []store.Version, outcome *wire.Outcome) {
	for i := range next {
		if writesKey(&e.step.Changes[i], &outcome.Effects[i]) {
			e.write(next[i])
		}
	}
}

// transact runs a whole transaction whose keys are in this shard.
func (e *evaluation) transact() {
	hasID := e.hasID()
	if hasID && !e.admitID() {
		return
	}
	next, outcome, ok := e.evaluateAll()
	if !ok || hasID && !e.admitRecord(e.addsData, outcome.Effects...) {
		return
	}
	e.writeAll(next, &outcome)
	d := coordinator.NewDecision(e.step.Attempt, e.step, outcome)
	d.Final = true
	d.Context = e.context
	if hasID || len(e.out.Writes) > 0 {
		d.Context = e.commitContext()
	}
	if hasID {
		e.keepOutcome(coordinator.WithoutLargeValue(d), e.step.Account)
	}
	e.respondWithDecision(&d)
}

// lock stores an intent on each key of a transaction in this shard. The reply includes the applied vector, so that the
// coordinator can check that this shard has the dependencies of the whole transaction.
func (e *evaluation) lock() {
	next, outcome, ok := e.evaluateAll()
	if !ok || !e.admitBesideIntents(next) {
		return
	}
	if next == nil {
		e.respondWithFailure(&outcome)
		return
	}
	context := e.packContext(e.time, e.in.Next)
	var slots shard.Set
	for i := range next {
		intent := hidden.Intent{Attempt: e.step.Attempt, Writes: writesKey(&e.step.Changes[i], &outcome.Effects[i])}
		if intent.Writes {
			intent.Next = next[i]
		} else {
			intent.ChecksRevision = e.step.Changes[i].Revision != 0
		}
		key := hidden.IntentKey(next[i].Key, intent.Nonce)
		slot := shard.SlotOf(key)
		t := e.changeTable(slot)
		t.Open = append(t.Open, store.Version{Key: key, Dot: e.in.Next, Context: context, Value: intent.Encode()})
		slots.Add(slot)
	}
	e.out.Locks = len(next)
	e.stamp()
	e.respond(Reply{
		Status:  wire.StatusCreated,
		Value:   wire.AppendOutcome(nil, &outcome),
		Context: context,
		Joined:  true,
		Dot:     e.in.Next,
		Have:    causal.AppendVector(nil, e.view.Store.Applied().MinVector(&slots)),
	})
}

// commit evaluates the home shard's changes of an attempt that has locked its other keys, and commits the attempt if
// they succeed. A coordinator sends it only once, so any other result means that the attempt never commits.
func (e *evaluation) commit() {
	step := e.step
	earlier := e.findRecord()
	if earlier.use != unused {
		e.respondFromRecord(&earlier)
		return
	}
	if e.wouldDelayExpiries(&step.Attempt) { // the next attempt has a later time
		e.abort(&step.Attempt)
	}
	if e.isAborted(&step.Attempt) {
		e.respondWithFloor()
		return
	}
	next, outcome, ok := e.evaluateAll()
	if !ok || !e.admitBesideIntents(next) {
		return
	}
	if next == nil {
		e.respondWithFailure(&outcome)
		return
	}
	lacksPlainWrite := func(key string) bool {
		return coordinator.LacksPlainWrite(e.in.Configuration, key, step.Applied, e.context.Vector)
	}
	switch d, ok := coordinator.DecisionOfCommit(step, outcome.Effects); {
	case !ok:
		e.reject(wire.StatusInvalid, MalformedStep)
	case slices.ContainsFunc(d.Keys, lacksPlainWrite): // these keys would stay locked until that write arrives
		e.reject(wire.StatusUnsatisfied, "")
	case e.admitDecision(&d):
		e.writeAll(next, &outcome)
		e.recordVerdict(&d)
	}
}

// decide makes a proposal the decision, unless the transaction has a verdict or the attempt was aborted. A proposal
// without a verdict aborts its attempt.
func (e *evaluation) decide() {
	d := e.step.Proposal
	mayCommit := d.Verdict != hidden.Failed
	switch earlier := e.findRecord(); {
	case earlier.use == recorded:
		// The verdict of another attempt releases the intents of this one, which must stay aborted when that verdict expires.
		if mayCommit && earlier.decision.Attempt.Nonce != d.Attempt.Nonce && !e.isAborted(&d.Attempt) {
			e.abort(&d.Attempt)
		}
		e.respondFromRecord(&earlier)
	case earlier.use != unused && e.step.Call.Exists(): // a commit of this attempt may be gone, so the reply must not be an abort
		e.respondFromRecord(&earlier)
	case mayCommit && e.isAborted(&d.Attempt):
		e.respondWithFloor()
	case d.Verdict == hidden.Undecided:
		e.abort(&d.Attempt)
		d.Fence = d.Attempt.Time
		e.respondWithDecision(&d)
	case e.isTooLateToCommit(&d): // its coordinator makes another attempt, unless it is in doubt
		e.abort(&d.Attempt)
		e.respondWithFloor()
	case earlier.use != unused:
		e.respondFromRecord(&earlier)
	case e.admitDecision(&d):
		e.recordVerdict(&d)
	}
}

// isTooLateToCommit reports whether d proposes a commit that must not get the command's timestamp. If its locks are a
// window old, an earlier copy may have committed with another timestamp, and expired since.
func (e *evaluation) isTooLateToCommit(d *hidden.Decision) bool {
	isOld := e.millisSince(e.request.Context.Clock) >= e.window(d.Brief).Milliseconds()
	return d.Verdict == hidden.Committed && (isOld || e.wouldDelayExpiries(&d.Attempt))
}

// admitDecision is admitRecord for the proposal d. While memory is short, the locks of its transaction have shown that it
// adds no data.
func (e *evaluation) admitDecision(d *hidden.Decision) bool {
	outcome, _ := wire.ReadOutcome(d.Outcome)
	writesValue := func(f wire.Effect) bool { return f.Status == wire.StatusCreated || f.Status == wire.StatusReplaced }
	mayAddData := e.in.Memory == Free && slices.ContainsFunc(outcome.Effects, writesValue)
	return e.admitRecord(mayAddData, outcome.Effects...)
}

// recordVerdict makes d the decision of its transaction, and responds. A commit also resolves the intents in this shard.
func (e *evaluation) recordVerdict(d *hidden.Decision) {
	d.Final = true
	d.Context = e.commitContext()
	elsewhere := make([]string, 0, len(d.Keys))
	for _, key := range d.Keys {
		if e.isElsewhere(key) {
			elsewhere = append(elsewhere, key)
		} else {
			e.resolveIntent(key, &d.Attempt, true)
		}
	}
	d.Keys = elsewhere
	if len(elsewhere) == 0 {
		e.keepOutcome(*d, e.step.Account)
	} else {
		t := e.changeTable(e.request.Slot)
		t.Open = append(t.Open, store.Version{
			Key:     d.Attempt.Decision,
			Dot:     e.in.Next,
			Context: causal.Pack(d.Context),
			Value:   hidden.AppendDecision(nil, d),
			Notes:   store.Metadata{Account: e.step.Account}.Encode(),
		})
		e.noteSender()
	}
	e.respondWithDecision(d)
}

// resolve removes the intents of a transaction in this shard. The reply depends on their removal, even if that was
// earlier. It has the time of this entry, not that of the commit, because the client's token may come to include it.
func (e *evaluation) resolve() {
	for _, key := range e.step.Keys {
		e.resolveIntent(key, &e.step.Attempt, e.step.At != 0)
	}
	e.backdate(e.step.At)
	e.stamp()
	e.out.NeedsEntry = true
	e.respond(Reply{Status: wire.StatusDeleted, Dot: e.lastDot(), Context: e.packContext(e.time, e.lastDot())})
}

// resolveIntent removes the intent of an attempt on key, if it is still there, and writes the key if the attempt committed.
func (e *evaluation) resolveIntent(key string, a *hidden.Attempt, committed bool) {
	intentKey := hidden.IntentKey(key, a.Nonce)
	slot := shard.SlotOf(key)
	t := e.table(slot)
	v := t.Find(intentKey)
	if v == nil {
		return
	}
	intent := hidden.IntentOf(v)
	if committed && intent.Writes {
		intent.Next.Value = bytes.Clone(intent.Next.Value)
		intent.Next.Notes = bytes.Clone(intent.Next.Notes)
		e.write(intent.Next)
	}
	t.Remove(intentKey)
	e.markChanged(slot, t)
	e.out.Unlocked = true
}

// finish moves a commit out of the table. The request depends on the removal of all its intents.
func (e *evaluation) finish() {
	t := e.table(e.request.Slot)
	v := t.Find(e.request.Key)
	if v != nil {
		e.markChanged(e.request.Slot, t)
		e.keepOutcome(hidden.DecisionOf(v.Value), v.Metadata().Account)
		t.Remove(e.request.Key)
		c := e.in.Configuration
		t.Finished.Merge(e.context)
		t.Finished.Epoch = c.Epoch
		t.Finished.Vector = slices.DeleteFunc(t.Finished.Vector, func(dot causal.Dot) bool { return c.Log(dot.Replica) == nil })
	}
	e.stamp()
	e.respond(Reply{Status: wire.StatusFound})
}

// respondWithFailure ends a Lock or a Commit of which a change has failed.
func (e *evaluation) respondWithFailure(outcome *wire.Outcome) {
	e.stamp()
	e.respond(Reply{Status: wire.StatusUnmet, Context: causal.Pack(e.context), Joined: true, Value: wire.AppendOutcome(nil, outcome)})
}

// respondWithFloor ends a command whose attempt is aborted.
func (e *evaluation) respondWithFloor() {
	e.respondWithDecision(&hidden.Decision{Fence: e.table(e.request.Slot).Floor, Context: e.context})
}

// respondWithDecision ends a command with d, which is final since it comes from the log.
func (e *evaluation) respondWithDecision(d *hidden.Decision) {
	d.Final = true
	reply := Reply{Status: wire.StatusFound, Joined: true, Value: hidden.AppendDecision(nil, d)}
	written := e.stamp()
	if len(written) > 0 {
		reply.Status = wire.StatusReplaced
		reply.Dot = written[0].Dot
		reply.Context = written[0].Context
	} else {
		reply.Context = causal.Pack(d.Context)
	}
	if d.Verdict == hidden.Undecided { // a decision may have expired by this time
		reply.Clock = e.time
	}
	e.respond(reply)
}
