package draw

import (
	"cmp"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// These are the horizontal distances in a diagram, as multiples of the width of one label.
const (
	leftMargin    = 0.6  // before the first point
	minArrowWidth = 0.7  // minimum from the start of an arrow to its end
	minTimeGap    = 0.12 // minimum between two distinct times
)

// layOutPoints sets the horizontal position of the point of each shown operation. It reports whether it could order
// them by time.
func layOutPoints(d *picture.Diagram, h checker.History, shown []int) bool {
	untimed := func(i int) bool {
		return i != checker.None && h.Operations[i].Invoked == 0 && h.Operations[i].Returned == 0
	}
	if slices.ContainsFunc(shown, untimed) {
		positionByDependencies(d)
		return false
	}
	positionByTimes(d, h, shown)
	return true
}

// nextPositionOnSessionLine returns the earliest position for a point that follows another one on its line.
func nextPositionOnSessionLine(previous float64, p *picture.Point) float64 {
	if p.Skipped > 0 {
		return previous + 1.3
	}
	return previous + 1
}

// displayTime returns the time of an operation's point. A write is shown at its request and a read at its response, so
// that arrows point forward.
func displayTime(op *checker.Operation) int64 {
	if op.Kind.Writes() {
		return op.Invoked
	}
	return max(op.Invoked, op.Returned)
}

// positionByTimes positions the points so that all requests and responses are in time order.
func positionByTimes(d *picture.Diagram, h checker.History, shown []int) {
	const request, point, response = 0, 1, 2
	type mark struct {
		time        int64
		what, point int
	}
	var marks []mark
	latest := make([]int64, len(d.Names)) // by line: a transaction keeps the order of its operations
	for p, i := range shown {
		if i == checker.None {
			d.Points[p].At = leftMargin
			continue
		}
		op, line := &h.Operations[i], d.Points[p].Line
		if p == slices.IndexFunc(d.Points, func(q picture.Point) bool { return q.Line == line }) {
			latest[line] = displayTime(op)
		}
		latest[line] = max(latest[line], displayTime(op))
		d.Points[p].Time = formatTime(latest[line])
		marks = append(marks, mark{latest[line], point, p})
		if op.Returned > op.Invoked && op.Outcome != checker.Indeterminate {
			marks = append(marks, mark{op.Invoked, request, p}, mark{op.Returned, response, p})
		}
	}
	slices.SortStableFunc(marks, func(a, b mark) int { return cmp.Or(cmp.Compare(a.time, b.time), a.what-b.what) })

	at, last := leftMargin, make(map[int]float64) // by line: the place of its latest point
	if shown[0] == checker.None {
		at += minArrowWidth
	}
	for i, m := range marks {
		if i > 0 && m.time > marks[i-1].time {
			at += minTimeGap
		}
		p := &d.Points[m.point]
		pointNow := m.what == point || m.what == request && h.Operations[shown[m.point]].Kind.Writes()
		if previous, has := last[p.Line]; has && pointNow {
			at = max(at, nextPositionOnSessionLine(previous, p))
		}
		switch m.what {
		case request:
			p.From = at
		case response:
			p.Until = at
		default:
			p.At, last[p.Line] = at, at
		}
	}
}

// positionByDependencies positions the points of a history without times. Each point comes after the previous point of
// its session, and after the start of each solid arrow that leads to it. If these constraints form a cycle, the order
// of the history decides.
func positionByDependencies(d *picture.Diagram) {
	type bound struct {
		point    int
		distance float64
	}
	bounds := make([][]bound, len(d.Points)) // by point: the points that must precede it
	last := make(map[int]int)                // by line
	for p := range d.Points {
		if previous, has := last[d.Points[p].Line]; has {
			bounds[p] = append(bounds[p], bound{previous, nextPositionOnSessionLine(0, &d.Points[p])})
		}
		last[d.Points[p].Line] = p
	}
	for _, a := range d.Arrows {
		if !a.Dashed {
			bounds[a.To] = append(bounds[a.To], bound{a.From, minArrowWidth})
		}
	}
	unplaced := func(p picture.Point) bool { return p.At == 0 }
	for range d.Points {
		next := slices.IndexFunc(d.Points, unplaced)
		for p := next; p < len(d.Points); p++ {
			waits := slices.ContainsFunc(bounds[p], func(b bound) bool { return unplaced(d.Points[b.point]) })
			if unplaced(d.Points[p]) && !waits {
				next = p
				break
			}
		}
		at := leftMargin
		for _, b := range bounds[next] {
			at = max(at, d.Points[b.point].At+b.distance)
		}
		d.Points[next].At = at
	}
	shortenArrows(d)
}

// shortenArrows moves the writes of sessions that are not part of the witness closer to the reads that returned them.
func shortenArrows(d *picture.Diagram) {
	next := make(map[int]*picture.Point) // by line
	for i := len(d.Points) - 1; i >= 0; i-- {
		p, latest := &d.Points[i], math.Inf(1)
		if slices.ContainsFunc(d.Points, func(q picture.Point) bool { return q.Line == p.Line && q.Step > 0 }) {
			continue
		}
		if following := next[p.Line]; following != nil {
			latest = following.At - nextPositionOnSessionLine(0, following)
		}
		for _, a := range d.Arrows {
			if a.From == i {
				latest = min(latest, d.Points[a.To].At-minArrowWidth)
			}
		}
		if next[p.Line] = p; !math.IsInf(latest, 1) {
			p.At = max(p.At, latest)
		}
	}
}
