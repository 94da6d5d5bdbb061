package health

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// A gap in the heartbeats counts against a link for at least minLossMemory heartbeat intervals. Each further gap in that
// time adds two, so that a link which keeps losing heartbeats does not pass for good after a lucky streak. The maximum
// bounds how long a leader with a slow disk stays in place because the links of its followers have been lossy.
const minLossMemory, maxLossMemory = 8, 16

// inbound measures the direct link from a peer.
type inbound struct {
	quality  wire.LinkQuality
	heardAt  time.Duration // when the last message arrived
	beatAt   time.Duration // when the last heartbeat arrived
	inGap    bool          // the next heartbeat is overdue
	gaps     int           // how many gaps count against the link
	gapUntil time.Duration // until when they count

	lossyUntil time.Duration // the link is not good before this time, even if its heartbeats arrive
}

// gapAfter returns the time after which a heartbeat is overdue. It is just below the gap that one lost heartbeat leaves.
func (c *Config) gapAfter() time.Duration { return c.HeartbeatInterval * 7 / 4 }

// hear records the arrival of a message.
func (l *inbound) hear(c *Config, now time.Duration, isHeartbeat bool) {
	if l.heardAt = now; !isHeartbeat {
		return
	}
	if l.inGap {
		l.gaps++
		l.gapUntil = now + time.Duration(min(minLossMemory+2*(l.gaps-1), maxLossMemory))*c.HeartbeatInterval
		if l.gaps > 1 {
			l.lossyUntil = l.gapUntil
		} else if now-l.beatAt > c.SuspectAfter { // under heavy loss, this heartbeat is a lucky one
			l.lossyUntil = min(now+c.SuspectAfter, l.gapUntil)
		}
	}
	l.beatAt, l.inGap = now, false
}

// update judges the link, and returns the time at which the judgment changes unless a message arrives. One short gap
// counts only while it lasts. A long one, or a second one, marks the link as lossy for a while.
func (l *inbound) update(c *Config, now time.Duration) (next time.Duration) {
	if !l.inGap && now >= l.gapUntil {
		l.gaps = 0
	}
	l.inGap = l.inGap || now >= l.beatAt+c.gapAfter()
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
