package disk

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// Each flush of Pebble adds a sublevel to level 0, and compactions remove them. By default Pebble stops all writes at 12
// sublevels, for the seconds that a compaction takes, to keep its reads fast. A node has its hot values in memory,
// and filters for the others, but all its outputs wait for writes. So the log tolerates a larger backlog,
// and beyond that slows down gradually, until the compactions keep pace.
const (
	unpacedSublevels = 32
	maxSublevels     = 512 // Pebble stops writes here, unless the log can be repaired

	pacingBytes      = 1 << 20
	pausePerSublevel = time.Millisecond // for each pacingBytes, and each sublevel above unpacedSublevels
	maxPause         = time.Second
)

// writePacer computes the pauses of the commit loop.
type writePacer struct {
	sublevels func() int    // too costly to call for each commit
	written   int           // bytes since the last call of sublevels
	deferred  time.Duration // a pause that follows the commit, so that a repair can run meanwhile
	largest   int           // the largest value among them
	memory    uint64        // the limit of the process, or 0 for none
}

// A compaction holds a block of each sublevel in memory, and a block has at least one value.
const (
	largeValueBytes = 1 << 20 // the default of --max-value-size
	// pausePerLargeSublevel is like pausePerSublevel, for the sublevels above sublevelsThatFit.
	pausePerLargeSublevel = 10 * time.Millisecond
)

// sublevelsThatFit returns the number of sublevels with values of the given size that take an eighth of memory.
func sublevelsThatFit(memory uint64, valueSize int) int {
	const least = 4 // twice as many as begin a compaction by default
	size := uint64(min(max(1, valueSize), largeValueBytes))
	return int(min(max(least, memory/8/size), maxSublevels))
}

// noteRecords is called with the records of a commit, before pauseBefore.
func (p *writePacer) noteRecords(records []core.Record) {
	for i := range records {
		p.largest = max(p.largest, len(records[i].Value))
	}
}

// pauseBefore returns how long to wait before a commit of the given size.
func (p *writePacer) pauseBefore(size int) time.Duration {
	p.written += size
	if p.written < pacingBytes {
		return 0
	}
	sublevels := p.sublevels()
	pause := time.Duration(max(0, sublevels-unpacedSublevels)) * pausePerSublevel
	if p.memory > 0 {
		pause = max(pause, time.Duration(sublevels-sublevelsThatFit(p.memory, p.largest))*pausePerLargeSublevel)
	}
	units := p.written / pacingBytes
	p.written %= pacingBytes
	p.largest = 0
	return min(time.Duration(units)*pause, maxPause)
}

func (s *pebbleStore) sublevels() int { return int(s.db.Metrics().Levels[0].Sublevels) }
