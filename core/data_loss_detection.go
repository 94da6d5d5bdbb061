package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// detectDataLoss reports whether a peer has applied a write that this node made but no longer has, which proves that
// this node's disk has lost data. If so, the node stops serving.
func (m *Machine) detectDataLoss(peerApplied causal.Coverage) bool {
	for i := range peerApplied {
		if m.detectLostOwnWrite(causal.Dot{Replica: m.replica, Seq: peerApplied[i].Vector.Get(m.replica)}) {
			return true
		}
	}
	return false
}

// detectLostOwnWrite reports whether known, the id of a write that another node has seen, names a write that this node
// made but no longer has. If so, its disk has lost data, and the node stops serving.
func (m *Machine) detectLostOwnWrite(known causal.Dot) bool {
	if known.Replica != m.replica || known.Seq <= m.lastWriteSeq {
		return false
	}
	m.abandonIdentityAfterDataLoss(known)
	return true
}

// promiseBound limits the promises (§18) that this incarnation has made, unless its disk has lost data. At a restart
// that is the hybrid clock. A node that was rolled back may advance its clock and restart again before it meets a peer,
// so the bound has a record of its own until the next promise.
type promiseBound struct {
	upTo   hlc.Time
	epoch  uint64 // of the configuration at that time
	ownSeq uint64 // of this node's last write at that time
	made   bool   // this process makes promises
	saved  bool   // the record exists
}

// savePromiseBound must be called whenever the hybrid clock is persisted.
func (rs *replicaState) savePromiseBound() {
	if p := &rs.promises; !p.made && !p.saved && rs.configuration != nil && rs.configuration.MinRelease >= release.V060 {
		p.saved = true
		rs.addRecord(recordPromiseBound, nil, codec.AppendUint(codec.AppendUint(codec.AppendUint(nil, uint64(p.upTo)), p.epoch), p.ownSeq))
	}
}

func (rs *replicaState) deletePromiseBound() {
	rs.promises.made, rs.promises.saved = true, false
	rs.addRecord(recordPromiseBound, nil, nil)
}

// detectLostPromise reports whether a peer's watermark rests on a promise (§18) that this node has forgotten. If so, its
// disk has lost data, and the node stops serving. It may hold keys whose tombstones the others have dropped, and no
// comparison could distinguish these from keys that the others have lost.
//
// The node keeps its data if it has no sibling to copy from. It also does if the watermark has none of its own later
// writes and the epoch is unchanged, because the vectors then reveal any lost deletion.
func (m *Machine) detectLostPromise(watermark causal.Context) bool {
	if watermark.Clock <= max(m.promises.upTo, m.collector.watermark.Clock) || m.serving == nil || m.serving.Born > watermark.Epoch ||
		m.configuration.MinRelease < release.V060 {
		return false
	}
	if len(m.sources) == 0 || m.configuration.Epoch == m.promises.epoch && watermark.Vector.Get(m.replica) <= m.promises.ownSeq {
		return false
	}
	m.abandonIdentity(fmt.Sprintf("The disk of %s is older than deletions that it had reported as durable", m.identity.Address))
	return true
}

// abandonIdentityAfterDataLoss makes a node whose disk lost durable data give up its identity (incarnation). Its next
// write would otherwise reuse the sequence number of a write that other nodes have. The node serves nothing for the
// rest of the step, and then restarts as a new incarnation.
func (m *Machine) abandonIdentityAfterDataLoss(known causal.Dot) {
	if known == (causal.Dot{}) {
		m.abandonIdentity(m.describeLostConfigLog())
		return
	}
	own := causal.Dot{Replica: m.replica, Seq: m.lastWriteSeq}
	m.abandonIdentity(fmt.Sprintf("The disk of %s lost writes that it had reported as durable: its last one is %v, others have %v",
		m.identity.Address, own, known))
}

func (m *Machine) abandonIdentity(cause string) {
	if m.stage.hasEnded() {
		return
	}
	m.stage, m.refusal = stageEnding, cause+"; it starts over and rejoins: try again"
	m.probe(ProbeRollback)
	m.alarmOfDataLoss(cause)
	for _, c := range m.waiting.all() {
		if c.state == callParked && c.isWaiting() {
			m.respond(c, callResult{status: wire.StatusRefused, reason: m.refusal})
		}
	}
}

func (m *Machine) alarmOfDataLoss(cause string) {
	m.alarm("%s; the node sets its data aside, and rejoins empty", cause)
}

func (m *Machine) describeLostConfigLog() string {
	return fmt.Sprintf("The disk of %s lost entries of the configuration log that it had reported as durable", m.identity.Address)
}
