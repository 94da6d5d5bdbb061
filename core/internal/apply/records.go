package apply

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// An idempotency record keeps the first response to a write: a receipt for one key, or the decision of a transaction. It
// is stored atomically with the write, under a system key that expires (SPEC §23).

const (
	reasonLate       = "Outcome unknown: this request came after its deadline and wrote nothing, but an earlier copy may have taken effect"
	reasonSuperseded = "A later call has used the stream of this idempotency key, so this request is a late copy" +
		coordinator.NothingWritten
)

// keyUse is the state of a request's idempotency key.
type keyUse uint8

const (
	unused     keyUse = iota
	recorded          // a write of the same kind has left a record
	reused            // a different write has
	late              // the deadline has passed, so a record may be gone
	superseded        // a later call has used the stream
)

// record is the result of findRecord.
type record struct {
	use      keyUse
	decision hidden.Decision // of a transaction
	receipt  hidden.Receipt  // of a write of one key
	version  *store.Version  // holds the receipt
}

func (e *evaluation) hasID() bool { return e.step != nil && e.step.ID != hidden.ID{} }

// window returns how long a record is kept. brief is as in hidden.Step.
func (e *evaluation) window(brief bool) time.Duration {
	if brief {
		return e.in.Limits.BriefWindow
	}
	return e.in.Limits.RepeatWindow
}

// findRecord looks for an earlier use of the step's idempotency key: first under the key itself, and then on its stream.
func (e *evaluation) findRecord() (r record) {
	isTransaction := e.step.Kind != hidden.Apply
	if isTransaction {
		e.findVerdict(&r)
	} else {
		e.findReceipt(&r)
	}
	call := e.step.Call
	if r.use != unused || !call.Exists() {
		return r
	}
	latest, v := e.streamRecord(call)
	switch {
	case e.isLate(&latest):
		r.use = late
	case latest.Number > call.Number:
		r.use = superseded
	case latest.Number < call.Number:
	case latest.IsTransaction != isTransaction:
		r.use = reused
	case !isTransaction: // findVerdict has covered the stream
		r.use = recorded
		r.version = v
		r.receipt = latest.Receipt()
		r.receipt.Print = e.step.Print
	}
	return r
}

// findReceipt is the part of findRecord for a write of one key.
func (e *evaluation) findReceipt(r *record) {
	if e.step.Call.End != 0 { // any other stream may have begun in release 0.5.0, with a record under its key
		return
	}
	id, renamed := e.idUnderOtherName()
	if !renamed {
		id = e.step.ID
	}
	key := hidden.ReceiptKey(e.request.Slot, id)
	if e.hasVerdict(hidden.KeyOfKind(store.KindDecision, key)) {
		r.use = reused
		return
	}
	v := e.lookup(key)
	if hasValue(v) {
		r.receipt = hidden.ReadReceipt(v.Value)
		r.version = v
	}
	e.findEarlierReceipt(r)
	if r.version != nil {
		r.use = recorded
	}
}

// findVerdict is the part of findRecord for a transaction.
func (e *evaluation) findVerdict(r *record) {
	key := e.verdictKey()
	e.confirmEarlierDecision(key)
	r.decision, _ = e.findDecision(key)
	switch {
	case r.decision.Verdict != hidden.Undecided:
		r.use = recorded
	case hasValue(e.lookup(hidden.KeyOfKind(store.KindReceipt, key))):
		r.use = reused
	}
}

// verdictKey returns the key of the decision that holds the verdict on the step's transaction, if there is one.
func (e *evaluation) verdictKey() string {
	if e.step.Call.Exists() { // its first attempt may have reached release 0.5.0
		key := hidden.KeyOfKind(store.KindDecision, hidden.ReceiptKey(e.request.Slot, e.step.ID))
		if e.hasVerdict(key) {
			return key
		}
	}
	if id, ok := e.idUnderOtherName(); ok {
		return hidden.DecisionKey(e.step.Sender.Home, id)
	}
	if e.step.Kind == hidden.Decide {
		return e.request.Key
	}
	return e.step.Attempt.Decision
}

// mayMissRecord reports whether the step may have been executed although findRecord has found nothing. It may
// have been sent so long ago that its record has expired.
func (e *evaluation) mayMissRecord() bool {
	sent := e.step.Attempt.Time
	return sent != 0 && e.millisSince(sent) > e.window(e.step.Brief).Milliseconds()/2
}

// respondFromRecord ends a step whose idempotency key has been used.
func (e *evaluation) respondFromRecord(r *record) {
	switch {
	case r.use == late:
		e.refuseID(Reply{Status: wire.StatusLate, Clock: max(e.in.Times.Passed, e.in.Times.Latest), Reason: reasonLate})
	case r.use == superseded:
		e.refuseID(Reply{Status: wire.StatusReused, Reason: reasonSuperseded})
	case r.use == recorded && e.step.Kind != hidden.Apply: // its coordinator compares the fingerprints
		e.respondWithDecision(&r.decision)
	case r.use == reused, r.receipt.Print != e.step.Print, r.receipt.Digest.Contradicts(e.step.Digest):
		e.refuseID(Reply{Status: wire.StatusReused, Reason: coordinator.Reused})
	default:
		e.replayReceipt(&r.receipt, r.version)
	}
	if e.step.Kind == hidden.Apply && r.use != late { // a plain write of release 0.7.0 may have left the record on this node alone
		e.out.NeedsEntry = e.out.NeedsEntry || e.out.Reply.Dot.Replica != e.in.Next.Replica
	}
}

// refuseID responds that the step's idempotency key cannot be used.
func (e *evaluation) refuseID(reply Reply) {
	if e.step.Kind == hidden.Decide { // its intents are released, and a later copy may not be refused
		e.abort(&e.step.Proposal.Attempt)
	}
	e.stamp()
	e.respond(reply)
}

// replayReceipt responds with a receipt, which the version kept holds.
func (e *evaluation) replayReceipt(receipt *hidden.Receipt, kept *store.Version) {
	effect := receipt.Effect
	context := kept.Context
	switch {
	case receipt.Large && effect.Failed(): // the current value stands in for the omitted one
		effect = e.describe(effect.Status, e.read(e.request.Key))
		e.dependOn(kept.Context)
		context = causal.Pack(e.context)
	case receipt.Large:
		coordinator.RestoreHolder(&effect, &e.step.Change)
	}
	e.out.Event = Replayed
	e.respond(Reply{
		Status:  statusOf(&effect),
		Value:   EncodeOutcome(&effect, true),
		Context: context,
		Joined:  true,
		Clock:   receipt.Clock,
		Dot:     kept.Dot,
	})
}

// keepReceipt records the effect of a write of one key.
func (e *evaluation) keepReceipt(effect wire.Effect) {
	step := e.step
	receipt := hidden.Receipt{ID: step.ID, Print: step.Print, Digest: step.Digest, Clock: e.time, Effect: effect}
	if effect.Failed() && len(effect.Value) > hidden.MaxShown {
		receipt.Effect.Value = nil
		receipt.Large = true
	} else {
		receipt.Large = coordinator.OmitHolder(&receipt.Effect, &step.Change)
	}
	if step.Call.Exists() {
		e.keepOnStream(step.Call, hidden.NewStreamReceipt(step.Call.Number, receipt), step.Account)
		return
	}
	e.keepRecord(hidden.ReceiptKey(e.request.Slot, step.ID), hidden.AppendReceipt(nil, &receipt), TTLOf(e.window(step.Brief)), step.Account)
}

// keepOutcome records the decision of a transaction that has no intents left.
func (e *evaluation) keepOutcome(d hidden.Decision, account store.Account) {
	d.Keys = nil
	value := hidden.AppendDecision(nil, &d)
	call := hidden.StreamCallOfDecision(d.Attempt.Decision)
	if call.Exists() {
		// It is written even if it loses against a later call, whose record release 0.7.0 may have left on this node alone.
		e.keepOnStream(call, hidden.StreamRecord{Number: call.Number, IsTransaction: true, Result: value}, account)
		return
	}
	e.keepRecord(hidden.KeyOfKind(store.KindOutcome, d.Attempt.Decision), value, TTLOf(e.window(d.Brief)), account)
}

// keepRecord writes a record of any kind, and charges it to an account.
func (e *evaluation) keepRecord(key string, value []byte, ttl uint32, account store.Account) {
	e.write(store.Version{Key: key, Value: value, TTL: ttl, Notes: store.Metadata{Account: account}.Encode()})
	e.noteSender()
}
