package core

import (
	"cmp"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A receipt, or idempotency record, keeps the first response to a write of one key that has an idempotency key. It is
// stored atomically with the write, under a system key that expires (§23).

// aloneWindow bounds how long the receipt of a write without a quorum is kept, because such writes are frequent.
const aloneWindow = time.Minute

// newReceipt returns the version that stores the effect of the call c, which was executed at the time t. It expires
// after window, unless it is the record of a stream. earlier is as in hidden.StreamRecord.
func (e *nodeEnv) newReceipt(c *call, t hlc.Time, effect wire.Effect, window time.Duration, earlier uint64) (v store.Version) {
	receipt := hidden.Receipt{ID: c.step.ID, Print: c.step.Print, Digest: c.step.Digest, Clock: t, Effect: effect}
	if effect.Failed() && len(effect.Value) > hidden.MaxShown {
		receipt.Effect.Value, receipt.Large = nil, true
	} else {
		receipt.Large = coordinator.OmitHolder(&receipt.Effect, &c.step.Change)
	}
	if call := c.step.Call; call.Exists() {
		record := hidden.NewStreamReceipt(call.Number, receipt)
		record.Earlier = earlier
		v = e.streamRecordVersion(call, c.slot, t, record)
	} else {
		v = store.Version{Key: hidden.ReceiptKey(c.slot, receipt.ID), Value: hidden.AppendReceipt(nil, &receipt), TTL: secondsOf(window)}
	}
	v.Notes = accountNotes(c.step.Account)
	return v
}

// mayHaveOwnRecord reports whether an earlier attempt of step may have left a record under its idempotency key, instead of
// its stream. That holds for any stream that may have begun before an upgrade, which one with an end cannot.
func mayHaveOwnRecord(step *hidden.Step) bool { return step.Call.End == 0 }

// findReceipt returns the receipt for the idempotency key of c, and the version that holds it, which is nil if there is
// none. current is the version of the written key, or nil. A receipt from before the upgrade does not name its client,
// so it applies to all clients.
func (ev *changeEvaluator) findReceipt(c *call, current *store.Version, lookup func(key string) *store.Version) (receipt hidden.Receipt, kept *store.Version) {
	if !mayHaveOwnRecord(c.step) {
		return receipt, nil
	}
	if v := lookup(hidden.ReceiptKey(c.slot, recordID(c.step, lookup))); v != nil && !v.Deleted {
		receipt, kept = hidden.ReadReceipt(v.Value), v
	} else if c.step.OldID != (hidden.ID{}) {
		if v := lookup(hidden.ReceiptKey(c.slot, c.step.OldID)); v != nil && !v.Deleted && hidden.ReadReceipt(v.Value).Digest == (hidden.Digest{}) {
			receipt, kept = hidden.ReadReceipt(v.Value), v
		}
	}
	if inherited, ok := hidden.Find(ev.inheritedReceipts(current), cmp.Or(c.step.OldID, c.step.ID)); ok && !receipt.Wrote() {
		return inherited, current
	}
	return receipt, kept
}

// resultFromReceipt returns the response to c if its idempotency key has been used. The arguments are those of
// findReceipt.
func (ev *changeEvaluator) resultFromReceipt(c *call, current *store.Version, lookup func(key string) *store.Version) (r callResult, found bool) {
	receipt, kept := ev.findReceipt(c, current, lookup)
	if call := c.step.Call; kept == nil && call.Exists() {
		record, v := findStreamRecord(call, c.slot, lookup)
		if reason := streamConflict(record, call, false); reason != "" {
			return callResult{status: wire.StatusReused, reason: reason}, true
		}
		if record.Number == call.Number {
			receipt, kept = record.Receipt(), v
			receipt.Print = c.step.Print
		}
	}
	switch {
	case kept == nil:
		return r, false
	case receipt.Print != c.step.Print || receipt.Digest.Contradicts(c.step.Digest):
		return callResult{status: wire.StatusReused, reason: reused}, true
	}
	ev.probe(ProbeWriteReplayed)
	r = callResult{status: statusOfEffect(&receipt.Effect), context: kept.Context, joined: true, clock: receipt.Clock, dot: kept.Dot}
	if receipt.Large && !receipt.Effect.Failed() {
		coordinator.RestoreHolder(&receipt.Effect, &c.step.Change)
	} else if receipt.Large && current != nil {
		context := kept.Context.Unpack()
		current.Context.MergeInto(&context)
		receipt.Effect.Value, r.context = current.Value, causal.Pack(context)
	}
	r.value = encodeSingleKeyOutcome(&receipt.Effect, true)
	return r, true
}

// inheritedReceipts returns the receipts in the metadata of v, which may be nil, unless they have all expired. Release
// 0.4.0 kept a receipt there until a quorum had confirmed its write, so later versions of the key must carry it on.
func (ev *changeEvaluator) inheritedReceipts(v *store.Version) []byte {
	if v == nil || len(v.Notes) == 0 {
		return nil
	}
	list := v.Metadata().Receipts
	for _, first, rest := hidden.Next(list); len(first) > 0; _, first, rest = hidden.Next(rest) {
		if ev.expiry.now().Millis()-hidden.ReadReceipt(first).Clock.Millis() <= ev.config.RepeatWindow.Milliseconds() {
			return list
		}
	}
	return nil
}
