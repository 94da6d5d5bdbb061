package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// confirmVerdictsBeforeUpgrade makes those unconfirmed verdicts of release 0.4.0 final that all owners have. Its
// leaseholder leaves them when it loses its quorum to upgraded nodes, and they would block reads until the upgrade.
// An abort is not rewritten, since that could overwrite the commit of a later attempt; see isInDoubt.
func (px *plainExecutor) confirmVerdictsBeforeUpgrade() {
	if px.configuration.Enables(release.ShardLogs) || px.serving == nil || px.stopping || !px.catchUp.canAcceptWrites() {
		return
	}
	for _, v := range px.store.OpenTransactions(&px.serving.Slots) {
		if store.SystemKeyKind(v.Key) != store.KindDecision {
			continue
		}
		if d := hidden.DecisionOf(v.Value); !d.Final && d.Verdict != hidden.Undecided && px.isKnownToAllOwners(v) {
			e := px.evaluator.begin()
			apply.ConfirmDecision(&e.input, &e.view, v, &e.result)
			px.writeLeftovers(&e.result)
		}
	}
}

// rescueInheritedReceipts gives the receipts in the metadata of dropped tombstones their own keys.
func (px *plainExecutor) rescueInheritedReceipts() {
	for _, v := range px.collector.takeDroppedWithMetadata() {
		if len(v.Metadata().Receipts) > 0 && px.servesSlot(shard.SlotOf(v.Key)) {
			e := px.evaluator.begin()
			apply.RescueReceipts(&e.input, &e.view, v, &e.result)
			px.writeLeftovers(&e.result)
		}
	}
}

func (px *plainExecutor) writeLeftovers(r *apply.Result) {
	px.writer.write(r)
	px.reportInternalWrites(slices.Clone(r.Writes))
}
