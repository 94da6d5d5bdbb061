package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A receipt, or idempotency record, keeps the first response to a write of one key that has an idempotency key. It is
// stored atomically with the write, under a system key that expires (§36).

// aloneWindow bounds how long the receipt of a write without a quorum is kept, because such writes are frequent.
const aloneWindow = time.Minute

const reused = "The id is that of another write" + nothingWritten

// newReceipt returns the version that stores the effect of the call c, which was executed at the time t.
func newReceipt(c *call, t hlc.Time, effect wire.Effect, window time.Duration) store.Version {
	receipt := hidden.Receipt{ID: c.step.ID, Print: c.step.Print, Clock: t, Effect: effect}
	if effect.Failed() && len(effect.Value) > hidden.MaxShown {
		receipt.Effect.Value, receipt.Large = nil, true
	}
	return store.Version{Key: hidden.ReceiptKey(c.slot, receipt.ID), Value: hidden.AppendReceipt(nil, &receipt), TTL: secondsOf(window)}
}

func secondsOf(d time.Duration) uint32 {
	return uint32((d + time.Second - 1) / time.Second)
}

// resultFromReceipt returns the response to c if its idempotency key has been used. kept is the version of the
// receipt's key, and current is the version of the written key. Either may be nil.
func (m *Machine) resultFromReceipt(c *call, kept, current *store.Version) (r callResult, found bool) {
	var receipt hidden.Receipt
	if kept != nil && !kept.Deleted {
		receipt = hidden.ReadReceipt(kept.Value)
	}
	if inherited, ok := hidden.Find(m.inheritedReceipts(current), c.step.ID); ok && !receipt.Wrote() {
		receipt, kept = inherited, current
	}
	switch {
	case receipt.ID != c.step.ID:
		return r, false
	case receipt.Print != c.step.Print:
		return callResult{status: wire.StatusReused, reason: reused}, true
	}
	m.probe(ProbeWriteReplayed)
	r = callResult{status: statusOfEffect(&receipt.Effect), context: kept.Context, joined: true, clock: receipt.Clock, dot: kept.Dot}
	if receipt.Large && current != nil {
		context := kept.Context.Unpack()
		current.Context.MergeInto(&context)
		receipt.Effect.Value, r.context = current.Value, causal.Pack(context)
	}
	r.value = encodeSingleKeyOutcome(&receipt.Effect, true)
	return r, true
}

// inheritedReceipts returns the receipts in the metadata of v, which may be nil, unless they have all expired. Release
// 0.4.0 kept a receipt there until a quorum had confirmed its write, so later versions of the key must carry it on.
func (m *Machine) inheritedReceipts(v *store.Version) []byte {
	if v == nil || len(v.Notes) == 0 {
		return nil
	}
	list := v.Metadata().Receipts
	for _, first, rest := hidden.Next(list); len(first) > 0; _, first, rest = hidden.Next(rest) {
		if m.clocks.timeForExpiry().Millis()-hidden.ReadReceipt(first).Clock.Millis() <= m.config.RepeatWindow.Milliseconds() {
			return list
		}
	}
	return nil
}
