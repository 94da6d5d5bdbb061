package core

import (
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// confirmVerdictsBeforeUpgrade makes those unconfirmed verdicts of release 0.4.0 final that all owners have. Its
// leaseholder leaves them when it loses its quorum to upgraded nodes, and they would block reads until the upgrade.
// An abort is not rewritten, since that could overwrite the commit of a later attempt; see isInDoubt.
func (px *plainExecutor) confirmVerdictsBeforeUpgrade() {
	if px.configuration.HasShardLogs() || px.serving == nil || px.stopping || !px.catchUp.canAcceptWrites() {
		return
	}
	for _, v := range px.store.OpenTransactions(&px.serving.Slots) {
		if store.SystemKeyKind(v.Key) != store.KindDecision {
			continue
		}
		if d := hidden.DecisionOf(v.Value); !d.Final && d.Verdict != hidden.Undecided && px.isKnownToAllOwners(v) {
			d.Final = true
			px.writer.createAndReportVersion(&call{context: v.Context.Unpack()}, decisionVersion(v.Key, &d, false, px.config.RepeatWindow))
		}
	}
}

// rescueInheritedReceipts gives the receipts in the metadata of dropped tombstones their own keys. All replicas had
// these tombstones, so the writes that the receipts describe have taken effect.
func (px *plainExecutor) rescueInheritedReceipts() {
	for _, v := range px.collector.takeDroppedWithMetadata() {
		slot := shard.SlotOf(v.Key)
		for id, receipt, rest := hidden.Next(px.evaluator.inheritedReceipts(v)); len(receipt) > 0 && px.servesSlot(slot); id, receipt, rest = hidden.Next(rest) {
			key := hidden.ReceiptKey(slot, id)
			if kept, _ := px.store.Lookup(key); kept != nil && !kept.Deleted && new(hidden.ReadReceipt(kept.Value)).Wrote() {
				continue
			}
			px.writer.createAndReportVersion(&call{context: v.Context.Unpack()}, store.Version{Key: key, Value: receipt, TTL: secondsOf(px.config.RepeatWindow)})
		}
	}
}
