package core

import "time"

// maxHalvings limits how often a backlog halves the pause between two rounds of background work.
const maxHalvings = 6

// backgroundPacer schedules the work that is done in many steps: expiring keys and idempotency records, dropping
// tombstones, deleting the records of dropped slots, importing a backup, and sorting keys for listings. In a round,
// each of these tasks runs one bounded batch.
//
// Rounds are Config.CopyPause apart. Each round that leaves a backlog halves the pause, until it is as short as a round.
// Removing a key costs less than writing it, so that half of the time is enough to keep up with any writers. A slow disk
// delays the rounds, or their records would pile up in memory.
type backgroundPacer struct {
	*journal
	due      time.Duration // earliest time of the next round
	began    time.Duration // time of the last round
	running  bool          // the current Step is a round
	untimed  bool          // the last Step was a round that left a backlog; the next one shows how long it took
	halvings int

	awaited  Position // position of an earlier round
	unsynced int      // bytes of the records from that round on, while it is not durable
}

// beginStep must be called before startBatch in each Step.
func (p *backgroundPacer) beginStep() {
	if p.untimed {
		took := p.mono - p.began
		p.due, p.untimed = p.mono+min(max(took, p.config.CopyPause>>p.halvings), p.config.CopyPause), false
	}
}

// startBatch reports whether a task that has work may run a batch in this Step.
func (p *backgroundPacer) startBatch() bool {
	p.running = p.mono >= p.due && !p.waitsForDisk()
	return p.running
}

// endStep schedules the next round if this Step was one. hasWork reports whether any task has work left.
func (p *backgroundPacer) endStep(hasWork func() bool) {
	if !p.running {
		return
	}
	p.running, p.began, p.untimed = false, p.mono, hasWork()
	if p.untimed {
		p.halvings = min(p.halvings+1, maxHalvings)
	} else {
		p.halvings, p.due = 0, p.mono+p.config.CopyPause
	}
	if p.durable >= p.awaited {
		p.awaited, p.unsynced = p.latestPosition(), 0
	}
	for _, r := range p.out.Records {
		p.unsynced += len(r.Key) + len(r.Value)
	}
}

func (p *backgroundPacer) waitsForDisk() bool {
	return p.unsynced >= p.config.Limits.UnsyncedBytes && p.durable < p.awaited
}

// nextRoundTime returns when the machine needs a Step for work that is ready at the given time.
func (p *backgroundPacer) nextRoundTime(ready time.Duration) time.Duration {
	switch {
	case p.untimed:
		return p.mono
	case p.waitsForDisk():
		return p.nextHeartbeat // the sync causes a Step
	}
	return max(ready, p.due)
}
