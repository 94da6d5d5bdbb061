package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// rescueInheritedReceipts gives the receipts in the metadata of dropped tombstones their own keys.
func (px *plainExecutor) rescueInheritedReceipts() {
	for _, v := range px.collector.takeDroppedWithMetadata() {
		if len(v.Metadata().Receipts) > 0 && px.servesSlot(shard.SlotOf(v.Key)) {
			e := px.evaluator.begin()
			apply.RescueReceipts(&e.input, &e.view, v, &e.result)
			px.writer.write(&e.result)
			px.reportInternalWrites(slices.Clone(e.result.Writes))
		}
	}
}
