package disk

import "time"

// Each flush of Pebble adds a sublevel to level 0, and compactions remove them. By default Pebble stops all writes at 12
// sublevels, for the seconds that a compaction takes, to keep its reads fast. A node reads only when it starts or is
// backed up, but its responses and messages wait for writes. So the log tolerates a larger backlog, and beyond that
// slows down gradually, until the compactions keep pace.
const (
	unpacedSublevels = 32
	maxSublevels     = 512 // Pebble stops writes here

	pacingBytes      = 1 << 20
	pausePerSublevel = time.Millisecond // for each pacingBytes, and each sublevel above unpacedSublevels
	maxPause         = time.Second
)

// writePacer computes the pauses of the commit loop.
type writePacer struct {
	sublevels func() int // too costly to call for each commit
	written   int        // bytes since the last call of sublevels
}

// pauseBefore returns how long to wait before a commit of the given size.
func (p *writePacer) pauseBefore(size int) time.Duration {
	if p.written += size; p.written < pacingBytes {
		return 0
	}
	excess, units := max(0, p.sublevels()-unpacedSublevels), p.written/pacingBytes
	p.written %= pacingBytes
	return min(time.Duration(excess*units)*pausePerSublevel, maxPause)
}

func (s *pebbleStore) sublevels() int { return int(s.db.Metrics().Levels[0].Sublevels) }
