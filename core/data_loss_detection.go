package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// lossDetector ends the incarnation when a peer or a token proves that the disk has lost durable data.
type lossDetector struct {
	*replicaState
	collector *tombstoneCollector
	waiting   *waitingCalls
	responder *responder
}

// detectDataLoss reports whether a peer has applied a write that this node made but no longer has, which proves that
// this node's disk has lost data. If so, the node stops serving.
func (ld *lossDetector) detectDataLoss(peerApplied causal.Coverage) bool {
	for i := range peerApplied {
		if ld.detectLostOwnWrite(causal.Dot{Replica: ld.replica, Seq: peerApplied[i].Vector.Get(ld.replica)}) {
			return true
		}
	}
	return false
}

// detectLostOwnWrite reports whether known, the id of a write that another node has seen, names a write that this node
// made but no longer has. If so, its disk has lost data, and the node stops serving.
func (ld *lossDetector) detectLostOwnWrite(known causal.Dot) bool {
	if !ld.isLostOwnWrite(known) {
		return false
	}
	ld.abandonIdentityAfterDataLoss(known)
	return true
}

func (rs *replicaState) isLostOwnWrite(known causal.Dot) bool {
	return known.Replica == rs.replica && known.Seq > rs.lastWriteSeq
}

// detectLostDependency is like detectLostOwnWrite for a write in a token. Tokens cannot be forged, so it proves the loss.
// It does not show that any other node has the data, so the node keeps it. A command counts as the own write of
// a sole voter.
func (ld *lossDetector) detectLostDependency(known causal.Dot) bool {
	log := ld.collector.logs.Find(known.Replica)
	isLost := ld.isLostOwnWrite(known) || log != nil && log.HasLost(known.Seq)
	if !isLost || ld.stage.hasEnded() || ld.config.acceptsLossOf(ld.identity.Life) {
		return ld.detectLostOwnWrite(known)
	}
	text := fmt.Sprintf("The disk of %s is outdated: a client has seen its write %v, which it no longer has. The node keeps its data, "+
		"and serves nothing. Restart it with its latest volume, or stop all nodes and run kvnode recover", ld.identity.Address, known)
	if len(ld.sources) > 0 {
		text += fmt.Sprintf(". It copies its shard once a sibling has more data, or if you restart it with ACCEPT_DATA_LOSS=%016x",
			uint64(ld.identity.Life))
	}
	ld.quarantineData(ProblemVolumeOutdated, text)
	ld.rejectParkedCalls()
	return true
}

// detectLostPromise reports whether a peer's watermark rests on a promise (§18) that this node has forgotten. If so, its
// disk has lost data, and the node stops serving. It may hold keys whose tombstones the others have dropped, and no
// comparison could distinguish these from keys that the others have lost.
//
// The node keeps its data if it has no sibling to copy from. It also does if the watermark has none of its own later
// writes and the epoch is unchanged, because the vectors then reveal any lost deletion.
func (ld *lossDetector) detectLostPromise(watermark causal.Context) bool {
	if watermark.Clock <= max(ld.promises.upTo, ld.collector.watermark.Clock) || ld.promises.epoch > watermark.Epoch {
		return false
	}
	if len(ld.sources) == 0 || ld.configuration.Epoch == ld.promises.epoch && watermark.Vector.Get(ld.replica) <= ld.promises.ownSeq {
		return false
	}
	ld.abandonIdentity(fmt.Sprintf("The disk of %s is older than deletions that it had reported as durable", ld.identity.Address))
	return true
}

// abandonIdentityAfterDataLoss makes a node whose disk lost durable data give up its identity (incarnation). Its next
// write would otherwise reuse the sequence number of a write that other nodes have. The node serves nothing for the
// rest of the step, and then restarts as a new incarnation.
func (ld *lossDetector) abandonIdentityAfterDataLoss(known causal.Dot) {
	if known == (causal.Dot{}) {
		ld.abandonIdentity(ld.describeLostConfigLog())
		return
	}
	own := causal.Dot{Replica: ld.replica, Seq: ld.lastWriteSeq}
	ld.abandonIdentity(fmt.Sprintf("The disk of %s lost writes that it had reported as durable: its last one is %v, others have %v",
		ld.identity.Address, own, known))
}

func (ld *lossDetector) abandonIdentity(cause string) {
	if ld.stage.hasEnded() {
		return
	}
	ld.enterStage(stageEnding)
	ld.setRefusal(cause + "; it starts over and rejoins: try again")
	ld.probe(ProbeRollback)
	ld.alarmOfDataLoss(cause)
	ld.rejectParkedCalls()
}

func (ld *lossDetector) rejectParkedCalls() {
	for _, c := range ld.waiting.all() {
		if c.state.precedesRun() && c.isWaiting() {
			ld.responder.respond(c, callResult{status: wire.StatusRefused, reason: ld.refusal})
		}
	}
}

func (ld *lossDetector) alarmOfDataLoss(cause string) {
	ld.alarm("%s; the node sets its data aside, and rejoins empty", cause)
}

func (ld *lossDetector) describeLostConfigLog() string {
	return fmt.Sprintf("The disk of %s lost entries of the configuration log that it had reported as durable", ld.identity.Address)
}

// findLostDurableWrite returns a write in vector that this node must have reported as durable, but does not have. Such
// a write proves that the disk lost durable data. If all owners of a slot lost their data, this node may have started
// with less than they held. So a write whose author has lost its data proves nothing until the author's last surviving
// write is known.
func (ld *lossDetector) findLostDurableWrite(vector causal.Vector) (missing causal.Dot, ok bool) {
	complete := ld.complete.Intersect(&ld.active)
	for i := range ld.store.Applied() {
		p := &ld.store.Applied()[i]
		common := p.Slots.Intersect(&complete)
		if missing, ok = ld.findMissingWriteInSlots(&common, p.Vector, vector, false); ok {
			return missing, true
		}
	}
	return causal.Dot{}, false
}
