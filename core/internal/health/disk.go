package health

import (
	"math/bits"
	"time"
)

// disk measures how long this node's records take to become durable, one write at a time. It reduces the latency to a
// level, which is zero for a fast disk and grows by one with each doubling. The level rises only for a lasting delay,
// and falls only long after the last slow sync, so that it changes rarely. A second instance measures reads.
type disk struct {
	level       int
	confirmedAt time.Duration // when a sync last reached level

	position  uint64        // of the write that is being timed, or zero
	writtenAt time.Duration // when that write began
	latest    int           // the level of the last completed write

	excess      time.Duration // total duration of the latest consecutive writes above level
	excessLevel int           // the lowest level among them
}

// latencyOf returns the lowest latency that has the given level.
func (c *Config) latencyOf(level int) time.Duration {
	if level == 0 {
		return 0
	}
	return c.HeartbeatInterval / 8 << (level - 1)
}

func (c *Config) levelOf(latency time.Duration) int {
	return min(bits.Len64(uint64(latency/max(c.latencyOf(1), 1))), slowestDisk)
}

// update examines the write that is being timed.
func (d *disk) update(c *Config, now time.Duration, durable uint64) {
	if d.position != 0 {
		d.sample(c, now, durable >= d.position)
	}
	if d.level > 0 && d.position == 0 && now-d.confirmedAt > 2*c.SuspectAfter { // a write in flight may yet confirm the level
		if d.latest >= d.level { // there has been no write since
			d.latest = 0
		}
		d.level, d.confirmedAt = d.latest, now
	}
}

// nextRise returns the time at which the level rises, unless the write that is being timed completes.
func (d *disk) nextRise(c *Config) time.Duration {
	if d.position == 0 || d.level == slowestDisk {
		return never
	}
	return d.writtenAt + max(c.latencyOf(d.level+1), c.HeartbeatInterval-d.excess)
}

func (d *disk) sample(c *Config, now time.Duration, done bool) {
	took := now - d.writtenAt
	level := c.levelOf(took)
	if level >= d.level {
		d.confirmedAt = now
	}
	excess, lowest := time.Duration(0), level
	if level > d.level {
		if excess = d.excess + took; d.excess > 0 && took < c.HeartbeatInterval {
			lowest = min(level, d.excessLevel)
		}
		if excess >= c.HeartbeatInterval {
			d.level, d.excess, excess = lowest, 0, 0
		}
	}
	if done {
		d.position, d.latest, d.excess, d.excessLevel = 0, level, excess, lowest
	}
}
