package volume

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	milli  = netsim.Millisecond
	second = netsim.Second
)

// scale holds the quantities of a run that must fit together. Copying all keys takes a few seconds, which is dozens of
// round trips, and a transfer needs many parts in flight to fill a link.
type scale struct {
	keys       int
	valueBytes int         // on average
	largeSlot  int         // number of keys that share one slot
	bandwidth  int         // of each link between two nodes, in bytes per second
	latency    netsim.Time // between regions, in each direction
	config     core.Config // has every field that a rule reads
}

// smallScale returns a scale with low limits, which keeps a run cheap.
func smallScale(seed netsim.Seed) scale {
	draw := seed.Stream("scale")
	count := func(least, most int) int { return least + int(draw.Below(uint64(most-least+1))) }
	heartbeat := draw.Between(150*milli, 250*milli).Duration()
	return scale{
		keys: 2048, valueBytes: 2 << 10, largeSlot: count(0, 24), bandwidth: 2 << 20, latency: draw.Between(30*milli, 45*milli),
		config: core.Config{
			HeartbeatInterval: heartbeat, SuspectAfter: 4 * heartbeat, RetryInterval: 2 * heartbeat,
			DependencyWait: time.Second, ForwardTimeout: time.Second, RepeatWindow: 2 * time.Second,
			MaxWaiting: 128, MaxBuffered: 64, MaxBufferedSize: 128 << 10, ChunkBytes: count(2<<10, 8<<10), CopyBytes: 64 << 10,
			Limits: core.Limits{
				Growth: count(16, 256), Executed: 1024, Replies: 16, Expired: count(4, 16), Tombstones: count(8, 32),
				Dropped: count(8, 32), PartBytes: count(8<<10, 16<<10), Scanned: count(16, 32), WindowBytes: 320 << 10,
				ImportBatch: 16, ImportWindow: 512, LogMessageBytes: 16 << 10, ResendPerByte: 500 * time.Nanosecond,
				UnsyncedBytes: 64 << 10, ResumedBytes: 64 << 10, Changes: 16, Listed: 16, LoadBytes: 128 << 10,
			},
		}.WithDefaults(),
	}
}

// productionScale returns a scale with the default limits and timeouts, and links of 100 Mbit/s.
func productionScale() scale {
	return scale{
		keys: 8192, valueBytes: 4 << 10, largeSlot: 300, bandwidth: 12_500_000, latency: 40 * milli,
		config: core.Config{}.WithDefaults(),
	}
}

// writesPerSecond returns the rate of writes whose values take the given percentage of a link.
func (s *scale) writesPerSecond(percent int) int { return s.bandwidth / s.valueBytes * percent / 100 }

// copyTime returns how long all values take to cross one link.
func (s *scale) copyTime() netsim.Time {
	return netsim.Time(s.keys*s.valueBytes) * second / netsim.Time(s.bandwidth)
}

// recoveryTime returns how long the nodes may take to get over a fault or a change of owners, before the rules expect
// progress again.
func (s *scale) recoveryTime() netsim.Time {
	return netsim.Time(s.config.SuspectAfter + s.config.RetryInterval)
}

// timeToSettle returns how long after the last fault all lag must be gone.
func (s *scale) timeToSettle() netsim.Time { return 2*s.recoveryTime() + 5*s.copyTime() }

// streamBytes returns how much a node may buffer of the replication stream of one peer.
func (s *scale) streamBytes() int {
	return min(s.config.MaxBufferedSize, s.config.MaxBuffered*s.valueBytes)
}
