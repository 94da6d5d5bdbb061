package health

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// lossMemory is for how many heartbeat intervals a gap in the heartbeats counts against a link.
const lossMemory = 8

// inbound measures the direct link from a peer.
type inbound struct {
	quality    wire.LinkQuality
	heardAt    time.Duration // when the last message arrived
	beatAt     time.Duration // when the last heartbeat arrived
	inGap      bool          // the next heartbeat is overdue
	gapUntil   time.Duration // until when the last gap counts
	lossyUntil time.Duration // set by the second of two gaps
}

// gapAfter returns the time after which a heartbeat is overdue. It is just below the gap that one lost heartbeat leaves.
func (c *Config) gapAfter() time.Duration { return c.HeartbeatInterval * 7 / 4 }

// hear records the arrival of a message.
func (l *inbound) hear(c *Config, now time.Duration, isHeartbeat bool) {
	if l.heardAt = now; !isHeartbeat {
		return
	}
	if l.inGap {
		l.gapUntil = now + lossMemory*c.HeartbeatInterval
		if l.lossyUntil > l.beatAt {
			l.lossyUntil = l.gapUntil
		}
	}
	l.beatAt, l.inGap = now, false
}

// update judges the link, and returns the time at which the judgment changes unless a message arrives. One gap, as from
// a restart or a pause, counts only while it lasts. A second one marks the link as lossy for a while.
func (l *inbound) update(c *Config, now time.Duration) (next time.Duration) {
	if !l.inGap && now >= l.beatAt+c.gapAfter() {
		if l.inGap = true; l.beatAt < l.gapUntil {
			l.lossyUntil = now + lossMemory*c.HeartbeatInterval
		}
	}
	silentAt := l.heardAt + c.SuspectAfter + 1
	switch {
	case now >= silentAt:
		l.quality = wire.LinkSilent
		return never
	case l.inGap:
		l.quality = wire.LinkLossy
		return silentAt
	case now < l.lossyUntil:
		l.quality = wire.LinkLossy
		return min(silentAt, l.beatAt+c.gapAfter(), l.lossyUntil)
	}
	l.quality = wire.LinkGood
	return min(silentAt, l.beatAt+c.gapAfter())
}
