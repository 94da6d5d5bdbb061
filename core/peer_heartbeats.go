package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// peerHeartbeats is the state of a peer's data and disk, according to its heartbeats.
type peerHeartbeats struct {
	heartbeatCounter  uint64          // of the newest heartbeat from its current boot
	healthCounter     uint64          // the same for its health reports
	have, lastHave    causal.Coverage // durable applied vectors in the last two heartbeats
	copied, toCopy    uint64          // keys of its full transfers since the last reshard began
	diskFull          bool            // its disk is full, so it accepts no writes
	restoreStateKnown bool            // a heartbeat has set restoring
	restoring         bool            // it is still importing a backup
}

func (p *peerHeartbeats) beginBoot() {
	p.heartbeatCounter = 0
	p.healthCounter = 0
}

func (p *peerHeartbeats) applyHeartbeat(b *wire.Heartbeat) {
	p.lastHave = p.have
	p.have = b.Have
	p.copied = b.Copied
	p.toCopy = b.ToCopy
	p.heartbeatCounter = b.Serial.Counter
	if !b.Full {
		p.restoreStateKnown = true
		p.restoring = b.Restoring
	}
}

// acceptHealth records the serial of a health report. It returns false if a newer report has already arrived.
func (p *peerHeartbeats) acceptHealth(serial wire.Serial) bool {
	if serial.Counter < p.healthCounter {
		return false
	}
	p.healthCounter = serial.Counter
	return true
}

func (p *peerHeartbeats) setDiskFull(full bool) { p.diskFull = full }

// hasOneVectorIn reports whether the peer's last heartbeat has the same writes in all of slots. That of a peer in the
// middle of a state transfer does not.
func (p *peerHeartbeats) hasOneVectorIn(slots *shard.Set) bool {
	return slices.ContainsFunc(p.have, func(group causal.SlotGroupVector) bool { return group.Slots.Contains(slots) })
}

// peerContact decides when a peer that gets no regular heartbeats is pinged; see sparse_heartbeats.go.
type peerContact struct {
	awaited bool     // it has been sent a ping or a request, and has been silent since
	pings   throttle // that its messages cause
	pongs   throttle // responses to its pings
}

func (p *peerContact) await() { p.awaited = true }

func (p *peerContact) endWait() { p.awaited = false }
