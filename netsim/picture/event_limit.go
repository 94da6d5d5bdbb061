package picture

import (
	"slices"
	"sort"

	"github.com/sequitur-kv/sequitur/netsim"
)

// limitEvents reduces the events to at most limit. In order of priority, it keeps the events of the highlighted
// operations, the causes of the annotations added by Mark, the events of faults and processes, the events around the
// annotations, and the events around the faults. If there is no annotation, the end of the run counts as one.
func (p *Picture) limitEvents(limit int) {
	if len(p.events) <= limit {
		return
	}
	k := eventSelection{keep: make([]bool, len(p.events)), left: limit}
	for _, o := range p.operationData() {
		for _, i := range slices.Concat(o.Path, o.Effects) {
			k.keepEvent(i)
		}
	}
	var marks, faults []int
	for _, m := range slices.Backward(p.marks) {
		if i := p.eventAtAnnotation(m); i >= 0 {
			marks = append(marks, i)
			for _, cause := range slices.Backward(p.causalChain(i)) {
				k.keepEvent(cause)
			}
		}
	}
	if len(marks) == 0 {
		marks = []int{len(p.events) - 1}
	}
	slices.Sort(marks)
	for i := range p.events {
		switch p.events[i].kind {
		case netsim.FaultBegan, netsim.FaultEnded:
			faults = append(faults, i)
			k.keepEvent(i)
		case netsim.Started, netsim.Crashed:
			k.keepEvent(i)
		default:
		}
	}
	k.keepEventsAround(marks, k.left/2)
	k.keepEventsAround(faults, k.left)
	k.keepEventsAround(marks, k.left)
	kept := p.events[:0]
	for i, keep := range k.keep {
		if keep {
			kept = append(kept, p.events[i])
		}
	}
	clear(p.events[len(kept):]) // release their texts
	p.events = kept
}

// eventSelection tracks which events are kept when a run has more than the picture can show.
type eventSelection struct {
	keep []bool
	left int
}

func (k *eventSelection) keepEvent(i int) {
	if k.left > 0 && !k.keep[i] {
		k.keep[i] = true
		k.left--
	}
}

// keepEventsAround keeps the events just before and after each event in around, as many as fit in budget. It keeps four
// times as many events before each as after it, because earlier events explain more.
func (k *eventSelection) keepEventsAround(around []int, budget int) {
	open := make([]int, len(k.keep)+1) // open[i] counts the unselected events among the first i
	for i, keep := range k.keep {
		open[i+1] = open[i]
		if !keep {
			open[i+1]++
		}
	}
	spans := func(radius int, visit func(from, until int)) {
		done := 0
		for _, i := range around {
			from, until := max(done, i-radius), min(len(k.keep), i+radius/4+1)
			if from < until {
				visit(from, until)
				done = until
			}
		}
	}
	radius := sort.Search(4*len(k.keep), func(radius int) bool {
		n := 0
		spans(radius, func(from, until int) { n += open[until] - open[from] })
		return n > budget
	}) - 1
	spans(radius, func(from, until int) {
		for i := from; i < until; i++ {
			k.keepEvent(i)
		}
	})
}

// omittedInterval is an interval from which events were dropped.
type omittedInterval struct {
	from, until netsim.Time
	missing     uint64
}

// omittedIntervals returns the intervals from which events were dropped, which it finds from the missing event numbers.
func (p *Picture) omittedIntervals() []omittedInterval {
	var gaps []omittedInterval
	last := event{}
	for _, e := range append(slices.Clip(p.events), event{number: p.seen + 1, at: p.until}) {
		if missing := e.number - last.number - 1; missing > 0 {
			gaps = append(gaps, omittedInterval{last.at, e.at, missing})
		}
		last = e
	}
	return gaps
}
