package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// announcer makes this node's heartbeats, and tells its neighbors when its health changes.
type announcer struct {
	*nodeEnv
	*placement
	*replicaState
	transfers *transferManager
	imports   *backupImporter

	heartbeat       *wire.Heartbeat // the last heartbeat sent
	announcedHealth *wire.Health    // the report that the neighbors were last sent
	nextHealthAt    time.Duration   // earliest time to announce a new report
}

// newHeartbeat returns this node's heartbeat. The version vector in it names only durable writes, so the message need
// not wait for the disk.
func (an *announcer) newHeartbeat() *wire.Heartbeat {
	copied, toCopy := an.transfers.receiver.ReshardKeys()
	return &wire.Heartbeat{Have: an.advertised.have.Clone(), Copied: copied, ToCopy: toCopy, Full: an.readOnly, Restoring: an.imports.inProgress, Health: an.ownHealth()}
}

// currentHeartbeat returns the heartbeat to send. It reuses the previous one, with its serial, if nothing has changed.
func (an *announcer) currentHeartbeat() *wire.Heartbeat {
	copied, toCopy := an.transfers.receiver.ReshardKeys()
	if last := an.heartbeat; last == nil || last.Serial.Boot != an.serial.Boot || !last.Have.Equal(an.advertised.have) || last.Health != an.ownHealth() ||
		last.Copied != copied || last.ToCopy != toCopy || last.Full != an.readOnly || last.Restoring != an.imports.inProgress {
		an.heartbeat = an.newHeartbeat()
		an.heartbeat.Serial = an.nextSerial()
	}
	return an.heartbeat
}

// healthTimer is the timer of announceHealth.
func (an *announcer) healthTimer() timer {
	return timerIf(an.configuration != nil && an.ownHealth() != an.announcedHealth, an.nextHealthAt)
}

// announceHealth sends this node's new report to the neighbors that may be reachable.
func (an *announcer) announceHealth() {
	an.announcedHealth = an.ownHealth()
	an.nextHealthAt = an.mono + an.config.HeartbeatInterval/4
	an.heartbeat = nil // the next one needs a later serial, even if the report changes back
	change := &wire.HealthChange{Serial: an.nextSerial(), Health: an.announcedHealth}
	for _, member := range an.others {
		if an.configuration.HasProxy(member) { // its address would get the report twice
			continue
		}
		if !an.isDistant(member) && (an.monitor.IsInContact(member) || an.routeTo(member) != nil) {
			an.sendProbe(member, change)
		}
	}
}

// markHealthAnnounced records that regular heartbeats are about to carry the current report.
func (an *announcer) markHealthAnnounced() { an.announcedHealth = an.ownHealth() }
