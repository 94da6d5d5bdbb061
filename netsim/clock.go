package netsim

import "math/bits"

// Clock returns the clock that a node would read now, for use in invariants. The reading does not count toward
// FaultReport.Touched.
func (w *World[M]) Clock(id NodeID) Clock { return w.readClock(&w.nodes[id], 0) }

// clock reads the clock of p. Each fault that distorts the reading counts it as touched.
func (w *World[M]) clock(p *process[M]) Clock { return w.readClock(p, 1) }

func (w *World[M]) readClock(p *process[M], touches uint64) Clock {
	now := Clock{Mono: w.now, Wall: w.epoch + int64(w.now)}
	if len(w.active[ofClocks]) == 0 {
		return now
	}
	for _, index := range w.active[ofClocks] {
		fault := &w.faults[index]
		if !fault.Nodes.Has(p.id) {
			continue
		}
		offset := fault.offset(w.now)
		now.Wall += int64(offset)
		if offset != 0 || fault.Kind == Freeze && p.frozenWall != w.epoch+int64(w.now) {
			fault.touched += touches
		}
	}
	if p.frozen > 0 {
		now.Wall = p.frozenWall
	}
	return now
}

// offset returns the amount that a Skew or Jump adds to the wall clock at now.
func (f *runningFault) offset(now Time) Time {
	switch f.Kind {
	case Skew:
		return f.Amount
	case Jump:
		return scale(f.Amount, f.until-now, f.until-f.began)
	default:
		return 0
	}
}

// scale returns amount * part / whole, computed in 128 bits. It requires 0 <= part <= whole and whole > 0.
func scale(amount, part, whole Time) Time {
	size := uint64(amount)
	if amount < 0 {
		size = -size
	}
	high, low := bits.Mul64(size, uint64(part))
	quotient, _ := bits.Div64(high, low, uint64(whole))
	if amount < 0 {
		return -Time(quotient)
	}
	return Time(quotient)
}
