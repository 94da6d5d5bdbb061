package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A receipt keeps the first answer to a write with an id. A decided write that gets no quorum may lose against the next
// leaseholder, and its receipt has to go with it. So the receipt first rides in the versions of the key, and gets a hidden key of
// its own once a quorum has confirmed one of them. A write without a quorum makes that key at once.

// aloneWindow bounds how long the id of a write without a quorum is kept: such writes are many.
const aloneWindow = time.Minute

const reused = "The id is that of another write" + nothingWritten

// replays answers a call whose id has a receipt, and tells whether it has one.
func (m *Machine) replays(c *call, current *store.Version, after Position) bool {
	kept, position := m.store.Lookup(hidden.ReceiptKey(c.slot, c.step.ID))
	var receipt hidden.Receipt
	if kept != nil && !kept.Deleted {
		receipt = hidden.ReadReceipt(kept.Value)
	}
	rides := false
	if current != nil && !receipt.Wrote() { // one that says "nothing was written" may be of a leaseholder that had no quorum
		var riding hidden.Receipt
		if riding, rides = hidden.Find(current.Metadata().Receipts, c.step.ID); rides {
			receipt = riding
		}
	}
	if receipt.ID != c.step.ID {
		return false
	}
	if receipt.Print != c.step.Print {
		m.respond(c, callResult{status: wire.StatusReused, reason: reused})
		return true
	}
	m.probe(ProbeWriteReplayed)
	if !receipt.Wrote() {
		c.addDependencies(kept.Context) // it shows the value of that time
		if receipt.Large && current != nil {
			receipt.Effect.Value = current.Value
		}
		m.respondWithoutWriting(c, current, after, &receipt, true)
		return true
	}
	if rides {
		if c.condition.Asked && m.mayBeOvertaken(current) {
			current, after = m.writeAnew(c, current)
		}
		if kept, position = current, uint64(after); c.condition.Asked {
			c.pendingReceipts = current.Metadata().Receipts
		}
	}
	c.round = m.lease.nextRound() // a vote from before this moment says nothing of it
	r := resultWithEffect(receipt.Effect.Status, kept, Position(position), &receipt.Effect, true)
	r.clock = receipt.Clock
	m.respondWhenConfirmed(c, r)
	return true
}

// recorded returns the version that keeps the receipt of a write that was made; nil: there is none.
func (m *Machine) recorded(slot shard.Slot, id hidden.ID) *store.Version {
	kept, _ := m.store.Lookup(hidden.ReceiptKey(slot, id))
	if kept == nil || kept.Deleted {
		return nil
	}
	if receipt := hidden.ReadReceipt(kept.Value); !receipt.Wrote() {
		return nil
	}
	return kept
}

// isStale tells whether a receipt is older than anybody may ask for.
func (m *Machine) isStale(receipt []byte) bool {
	return m.clocks.timeForExpiry().Millis()-hidden.ReadReceipt(receipt).Clock.Millis() > m.config.RepeatWindow.Milliseconds()
}

// unrecorded are the receipts of a version that the next one has to carry. The call follows the records of the others, so
// whoever has the next version has all of them. Receipts are recorded in their order.
func (m *Machine) unrecorded(c *call, v *store.Version) []byte {
	if v == nil || len(v.Notes) == 0 || c.isImport() {
		return nil
	}
	list := v.Metadata().Receipts
	for id, first, rest := hidden.Next(list); len(first) > 0; id, first, rest = hidden.Next(list) {
		if kept := m.recorded(c.slot, id); kept != nil {
			c.addDependencies(causal.Pack(causal.Context{Epoch: kept.Context.Epoch(), Vector: causal.Vector{kept.Dot}}))
		} else if !m.isStale(first) {
			return list
		}
		list = rest
	}
	return nil
}

// recordReceipts gives the receipts of a version that will last their own keys.
func (m *Machine) recordReceipts(slot shard.Slot, list []byte, context causal.Packed) {
	if !m.servesSlot(slot) || m.readOnly || m.stage != stageMember {
		return
	}
	receipts := m.receipts[:0]
	for _, first, rest := hidden.Next(list); len(first) > 0; _, first, rest = hidden.Next(rest) {
		receipts = append(receipts, first)
	}
	from := 0
	for i, receipt := range slices.Backward(receipts) {
		if id, _, _ := hidden.Next(receipt); m.recorded(slot, id) != nil || m.isStale(receipt) {
			from = i + 1
			break
		}
	}
	for _, encoded := range receipts[from:] {
		receipt := hidden.ReadReceipt(encoded)
		m.keepReceipt(slot, &receipt, context, m.config.RepeatWindow)
	}
	clear(receipts)
	m.receipts = receipts
}

// keepReceipt writes the hidden key of a receipt, which follows a context.
func (m *Machine) keepReceipt(slot shard.Slot, r *hidden.Receipt, follows causal.Packed, window time.Duration) (store.Version, Position) {
	c := call{context: follows.Unpack()}
	return m.createAndReportVersion(&c, store.Version{Key: hidden.ReceiptKey(slot, r.ID), Value: hidden.AppendReceipt(nil, r), TTL: secondsOf(window)})
}

func secondsOf(d time.Duration) uint32 {
	return uint32((d + time.Second - 1) / time.Second)
}

// confirmed does what follows once a quorum has the result of a call.
func (m *Machine) confirmed(c *call, r *callResult) {
	if len(c.pendingReceipts) > 0 {
		m.recordReceipts(c.slot, c.pendingReceipts, r.context)
		c.pendingReceipts = nil
	}
	if c.step != nil && c.step.Kind == hidden.Decide {
		m.finalize(c, r)
	}
}

// rescueReceipts records those of the tombstones that were just dropped. All replicas had these tombstones.
func (m *Machine) rescueReceipts() {
	for _, v := range m.collector.droppedWithMetadata {
		m.recordReceipts(shard.SlotOf(v.Key), v.Metadata().Receipts, v.Context)
	}
	m.collector.droppedWithMetadata = nil
}
