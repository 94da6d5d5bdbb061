package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// quarantine is the state of an incarnation that must not serve, but may hold the only copy of its data (§12). The node
// leaves that data unchanged, rejects all requests, and sends no heartbeats, so that its peers treat it as down. The zero
// value means no quarantine.
type quarantine struct {
	kind  ProblemKind // ProblemVolumeOutdated or ProblemSecondCluster
	text  string      // the cause and the remedy
	saved bool        // the disk has a record of a quarantine
}

func (e *nodeEnv) isQuarantined() bool { return e.quarantine.kind != "" }

// quarantineData ends the service of this incarnation. The rest of the Step acts as if it were about to start over.
func (e *nodeEnv) quarantineData(kind ProblemKind, text string) {
	e.quarantine.kind = kind
	e.quarantine.text = text
	e.stage = stageEnding
	e.refusal = text
	e.alarm("%s", text)
}

// restoreQuarantine reads the record of a quarantine. Config.ExpectedCluster ends that of a second cluster, since New
// rejects the records of any other than the expected one.
func (e *nodeEnv) restoreQuarantine(r *codec.Reader) {
	e.quarantine = quarantine{kind: ProblemKind(r.String()), text: r.String(), saved: true}
	if e.quarantine.kind == ProblemSecondCluster && e.config.ExpectedCluster != 0 {
		e.quarantine = quarantine{saved: true}
	}
}

// persistQuarantine writes or deletes the record of the quarantine, if the disk differs. It keeps the format number,
// which also determines how keys expire. Earlier releases reject the record as unknown.
func (j *journal) persistQuarantine() {
	q := &j.quarantine
	if q.saved == j.isQuarantined() || j.readOnly {
		return
	}
	var value []byte
	if j.isQuarantined() {
		value = codec.AppendString(codec.AppendString(nil, string(q.kind)), q.text)
	}
	j.addRecord(recordQuarantine, nil, value)
	j.markQuarantineSaved()
}

func (e *nodeEnv) markQuarantineSaved() { e.quarantine.saved = e.isQuarantined() }

// stepInQuarantine handles an input in place of all components.
func (m *Machine) stepInQuarantine(input *Input) {
	if m.stage == stageStarting {
		m.quarantineData(m.quarantine.kind, m.quarantine.text)
		m.adoptConfiguration(m.seeker.restored)
	}
	if input.Kind == InputRequest {
		m.handleClientRequest(&input.Request)
	}
	if input.Kind == InputMessage {
		// A peer that starts is not ready while a running member sends it nothing. It ignores the content of this response.
		if hello, ok := input.Message.Body.(*wire.Hello); ok {
			m.sendToAddress(hello.Address, 0, 0, &wire.Welcome{Address: m.identity.Address})
		}
	}
	if m.stopRequested || input.Kind == InputStop {
		m.requestStop()
		m.markStopping()
	}
	if m.quarantine.kind != ProblemVolumeOutdated || m.configuration == nil || m.readOnly {
		return
	}
	if m.config.acceptsLossOf(m.identity.Life) || input.Kind == InputMessage && m.showsMoreData(input.Message) {
		m.probe(ProbeRollback)
		m.losses.alarmOfDataLoss(fmt.Sprintf("The disk of %s is outdated", m.identity.Address))
		m.restartAsNewIncarnation(m.configuration)
	}
}

// showsMoreData reports whether message is the heartbeat of a member that has a write which this node has made and lost,
// or has all writes of this node and others too. Equal data is not enough, or two nodes could each rely on the other.
func (rs *replicaState) showsMoreData(message *wire.Message) bool {
	heartbeat, ok := message.Body.(*wire.Heartbeat)
	if !ok || message.Cluster != rs.configuration.Cluster || rs.configuration.MemberOf(message.From) < 0 {
		return false
	}
	for i := range heartbeat.Have {
		if rs.isLostOwnWrite(causal.Dot{Replica: rs.replica, Seq: heartbeat.Have[i].Vector.Get(rs.replica)}) {
			return true
		}
	}
	theirs := heartbeat.Have.Slots()
	for _, part := range rs.store.Applied() {
		if !theirs.Contains(&part.Slots) || !heartbeat.Have.MinVector(&part.Slots).CoversAll(part.Vector) {
			return false
		}
	}
	return !rs.hasAllWritesOf(heartbeat.Have)
}
