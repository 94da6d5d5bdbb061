package apply

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Release 0.4.0 kept a receipt in the metadata of its key until a quorum had confirmed the write, did not name the client
// in an ID, and could leave a decision unconfirmed. Until release 0.6.0, a call on a stream was recorded like any other.

// findEarlierReceipt completes findReceipt with the receipts of release 0.4.0, which apply to all clients.
func (e *evaluation) findEarlierReceipt(r *record) {
	if r.version == nil && e.step.OldID != (hidden.ID{}) {
		v := e.lookup(hidden.ReceiptKey(e.request.Slot, e.step.OldID))
		if hasValue(v) && hidden.ReadReceipt(v.Value).Digest == (hidden.Digest{}) {
			r.receipt = hidden.ReadReceipt(v.Value)
			r.version = v
		}
	}
	current := e.peek(e.request.Key).Version
	inherited, ok := hidden.Find(e.inheritedReceipts(current), cmp.Or(e.step.OldID, e.step.ID))
	if ok && !r.receipt.Wrote() {
		r.receipt = inherited
		r.version = new(*current)
	}
}

// inheritedReceipts returns the receipts in the metadata of v, which may be nil, unless they have all expired.
func (e *evaluation) inheritedReceipts(v *store.Version) []byte {
	if v == nil || len(v.Notes) == 0 {
		return nil
	}
	list := v.Metadata().Receipts
	for _, first, rest := hidden.Next(list); len(first) > 0; _, first, rest = hidden.Next(rest) {
		if e.in.Times.Passed.Millis()-hidden.ReadReceipt(first).Clock.Millis() <= e.in.Limits.RepeatWindow.Milliseconds() {
			return list
		}
	}
	return nil
}

// passOnReceipts copies the inherited receipts of current to next, which replaces it.
func (e *evaluation) passOnReceipts(next, current *store.Version) {
	receipts := e.inheritedReceipts(current)
	if receipts != nil {
		notes := next.Metadata()
		notes.Receipts = receipts
		next.Notes = notes.Encode()
	}
}

// confirmEarlierDecision makes an unconfirmed verdict or abort under key final. The first entry of the log has collected
// these from all voters, so none can be superseded any more.
func (e *evaluation) confirmEarlierDecision(key string) {
	v := e.lookup(key)
	if v == nil || hidden.DecisionOf(v.Value).Final {
		return
	}
	e.dependOn(v.Context) // for a decision that has expired, this includes the removal of its intents
	if !v.Deleted {
		e.writeDecision(v.Key, hidden.DecisionOf(v.Value))
	}
}

// RescueReceipts stores in out.Writes the plain writes that give the receipts in a dropped tombstone their own keys. All
// replicas had the tombstone, so the writes that the receipts describe have taken effect.
func RescueReceipts(in *Input, keys *View, tombstone *store.Version, out *Result) {
	var e evaluation
	e.begin(in, keys, &Request{}, out)
	for id, receipt, rest := hidden.Next(e.inheritedReceipts(tombstone)); len(receipt) > 0; id, receipt, rest = hidden.Next(rest) {
		key := hidden.ReceiptKey(shard.SlotOf(tombstone.Key), id)
		kept := e.lookup(key)
		if !hasValue(kept) || !new(hidden.ReadReceipt(kept.Value)).Wrote() {
			e.dependOn(tombstone.Context)
			e.write(store.Version{Key: key, Value: receipt, TTL: TTLOf(in.Limits.RepeatWindow)})
		}
	}
	e.stamp()
}
