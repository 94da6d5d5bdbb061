package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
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

// abandonIdentityAfterDataLoss makes a node whose disk lost durable data give up its identity (incarnation). Its next
// write would otherwise reuse the sequence number of a write that other nodes have. The node serves nothing for the
// rest of the step, and then restarts as a new incarnation.
func (m *Machine) abandonIdentityAfterDataLoss(known causal.Dot) {
	if m.stage.hasEnded() {
		return
	}
	m.stage = stageEnding
	m.probe(ProbeRollback)
	own := causal.Dot{Replica: m.replica, Seq: m.lastWriteSeq}
	m.refusal = fmt.Sprintf("The disk of %s lost writes that it had reported as durable: its last one is %v, others have %v; "+
		"it starts over and rejoins: try again", m.identity.Address, own, known)
	if known == (causal.Dot{}) {
		m.refusal = m.describeLostConfigLog()
	}
	m.alarm("%s", m.refusal)
	for _, c := range m.waiting.all() {
		if c.state == callParked && c.isWaiting() {
			m.respond(c, callResult{status: wire.StatusRefused, reason: m.refusal})
		}
	}
}

func (m *Machine) describeLostConfigLog() string {
	return fmt.Sprintf("The disk of %s lost entries of the configuration log that it had reported as durable; "+
		"it starts over and rejoins: try again", m.identity.Address)
}
