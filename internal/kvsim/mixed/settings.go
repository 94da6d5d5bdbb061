package mixed

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
)

// settings returns the configuration of all nodes for a seed. Windows and limits are small, so that a short run
// reaches them. They leave replication enough throughput to keep up with the workload.
func (s Scenario) settings(seed netsim.Seed) core.Config {
	draw := seed.Stream("settings")
	millis := func(least, most netsim.Time) time.Duration {
		return draw.Between(least*netsim.Millisecond, most*netsim.Millisecond).Duration()
	}
	count := func(least, most uint64) int { return int(least + draw.Below(most-least+1)) }
	c := core.Config{
		HeartbeatInterval:  millis(200, 400),
		DependencyWait:     millis(1000, 2000),
		ForwardTimeout:     millis(800, 1500),
		RetryInterval:      millis(300, 1300),
		AdministrationWait: 3 * time.Second,
		ReshardPatience:    3 * time.Second,
		CopyPause:          millis(1, 50),
		RepeatWindow:       millis(10_000, 20_000),
		MaxWaiting:         count(8, 30),
		MaxBuffered:        count(4, 16),
		ChunkBytes:         count(200, 1000),
		CopyBytes:          count(400, 2000),
	}
	c.MaxWaiting *= max(1, s.Nodes/6) // a listing waits for all shards at once
	c.SuspectAfter = 3 * c.HeartbeatInterval
	if draw.Below(2) == 0 || s.Limited {
		c.Limits = core.Limits{
			Growth:     count(4, 40),
			Entries:    count(4, 60),
			Counters:   count(8, 64),
			Changes:    count(1, 8),
			Recoveries: count(1, 4),
			Confirming: count(1, 2),
			Contended:  count(1, 2),
			Sorted:     count(2, 12),
			Listed:     count(1, 6),
			Lapses:     count(1, 4),
			Expired:    count(1, 2),
			Tombstones: count(1, 3),
		}
	}
	if s.Regions > 0 { // the last region does not exist
		c.LeaderRegion = fmt.Sprint(draw.Below(uint64(s.Regions + 1)))
		if s.Nodes <= 16 { // larger clusters use sparse heartbeats by default
			c.Limits.FullMesh = count(4, 12)
		}
	}
	if s.Limited {
		c.Limits.Uncommitted = count(1, 4)
		c.Limits.TermWrites = count(10, 200)
		c.Limits.Executed = count(8, 32)
		c.MaxBufferedSize = count(600, 2600)
	}
	c.Limits.BriefWindow = millis(8000, 10_000) // clients retry for half of it, which covers workload.LongTimeout
	if c.Limits.Growth != 0 {
		c.Limits.PartBytes = count(200, 2000)
		c.Limits.Scanned = count(4, 16)
		c.Limits.WindowBytes = count(400, 4000)
		c.Limits.Pulls = count(1, 8)
		c.Limits.GroupCommands = count(1, 3)
		c.Limits.DeletionBytes = count(1, 1000)
		c.Limits.Intents = count(1, 8)
	}
	return c
}

// minChanges returns the lowest Limits.Changes with which a watch or a snapshot can scan a shard before its client
// gives up. The scan takes one round trip for each part, and includes hidden keys such as idempotency records.
func (s Scenario) minChanges(network netsim.Network) int {
	const (
		versions = 200 // more than the workload leaves in one shard
		attempt  = workload.LongTimeout / 2
	)
	roundTrip := 2 * (network.Latency.Max + network.Jitter)
	if s.Regions > 0 {
		roundTrip += 2 * regionLatency
	}
	return int((versions*roundTrip + attempt - 1) / attempt)
}
