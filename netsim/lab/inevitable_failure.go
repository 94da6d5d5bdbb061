package lab

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/netsim"
)

// numReruns is the number of reruns with other seeds that are tried from each point in time of a failing run. The
// failure counts as inevitable from that point if at most maxPassing of the reruns pass.
const numReruns, maxPassing = 20, 1

// FindInevitablePoint finds the time from which the run of a capsule was bound to fail, and returns trace entries that
// give this time and how certain the failure was. It returns nil if the run does not fail, or cannot be run and checked
// to its end.
//
// It reruns the case from selected points in time. Up to that point, a rerun is identical to the original. After it,
// clients send the same requests, no further faults begin, and random choices come from another seed. This takes about
// fifty runs, or a few hundred if the failure depends on chance. The result does not depend on the number of workers.
func FindInevitablePoint(c *Capsule, workers int) []TraceEntry {
	d := inevitabilitySearch{runCase: &c.Case, tried: make(map[int]*rerunCounts)}
	for range max(1, workers) {
		d.runners = append(d.runners, c.System.Runner())
	}
	if d.recordRerunPoints(c.System.Cast()); d.original.Failure == nil || d.original.Failure.Slow {
		return nil
	}
	if len(d.original.Faults) != len(c.Faults) { // the run did not start, or a check panicked
		return nil
	}
	at := d.firstInevitablePoint()
	entries := []TraceEntry{d.describeRerunPoint("inevitable", at)}
	if at > 0 && 2*d.countFailingReruns(at-1) > numReruns {
		entries = append(entries, d.describeRerunPoint("likely", sort.Search(at-1, func(i int) bool { return 2*d.countFailingReruns(i) > numReruns })))
	}
	if later := (at + len(d.points)) / 2; !d.isInevitableFrom(later) {
		entries = append(entries, d.describeRerunPoint("avoidable again", later))
	}
	return entries
}

// firstInevitablePoint returns the index in d.points of the earliest point in time from which reruns with other seeds
// still fail. It uses bisection, assuming that reruns from all later points fail too. A fault is usually decisive, so
// it first tries the start of each fault and the point before it.
func (d *inevitabilitySearch) firstInevitablePoint() int {
	last := len(d.points) - 1 // the run has failed by the last point
	steps := []int{0, last}
	for i := range d.original.Faults {
		if effect := &d.original.Faults[i].Effect; effect.Kind != 0 {
			begins := sort.Search(last, func(i int) bool { return d.points[i].at >= effect.At })
			steps = append(steps, max(0, begins-1), begins)
		}
	}
	slices.Sort(steps)
	steps = slices.Compact(steps)
	step := sort.Search(len(steps)-1, func(i int) bool { return d.isInevitableFrom(steps[i]) })
	if step == 0 {
		return 0
	}
	from := steps[step-1] + 1
	return from + sort.Search(steps[step]-from, func(i int) bool { return d.isInevitableFrom(from + i) })
}

// describeRerunPoint returns a trace entry that says how many reruns with other seeds fail when they start at the time
// d.points[at], and how many when they start at the previous point in time.
func (d *inevitabilitySearch) describeRerunPoint(likelihood string, at int) TraceEntry {
	if at == 0 {
		return TraceEntry{Text: fmt.Sprintf("failure %s from the start: %d of %d reruns without faults fail", likelihood, d.countFailingReruns(0), numReruns)}
	}
	m := &d.points[at]
	return TraceEntry{At: m.at, Text: fmt.Sprintf("failure %s%s: %d of %d reruns from here fail (%d from just before)", likelihood, m.text, d.countFailingReruns(at), numReruns, d.countFailingReruns(at-1))}
}

// WithInevitablePoint adds the entries returned by FindInevitablePoint, which say when the failure became inevitable,
// to a failure trace (story), in time order.
func WithInevitablePoint(story, decided []TraceEntry) []TraceEntry {
	story = append(slices.Clone(story), decided...)
	slices.SortStableFunc(story, func(a, b TraceEntry) int { // at equal times, the violation comes last
		return cmp.Or(cmp.Compare(a.At, b.At), min(1, len(a.Mark))-min(1, len(b.Mark)))
	})
	return story
}

// inevitabilitySearch finds the point in a failing run from which the failure is inevitable.
type inevitabilitySearch struct {
	runCase  *Case
	original Result // result of the unmodified case
	runners  []Runner
	points   []rerunPoint         // the start, and every time with an event up to the failure
	tried    map[int]*rerunCounts // rerun results, by index into points
}

// rerunCounts counts the reruns with other seeds that were started from one point in time, and how many of them failed.
type rerunCounts struct{ runs, failed int }

// rerunPoint is a time from which a run can be continued with another seed. Its text describes the event at that time,
// as in " once n2 receives …".
type rerunPoint struct {
	at   netsim.Time
	text string
}

// recordRerunPoints runs the original case and records the times of its events, up to the failure.
func (d *inevitabilitySearch) recordRerunPoints(cast Cast) {
	d.points = []rerunPoint{{at: -1}}
	d.original = d.runners[0].Replay(d.runCase, Options{Tell: true, Observe: func(names []string) func(netsim.Observation) {
		names = cast.displayNames(names)
		return func(o netsim.Observation) {
			last := &d.points[len(d.points)-1]
			text := describeObservation(&o, names)
			if o.At > last.at {
				d.points = append(d.points, rerunPoint{o.At, text})
			} else if text != "" {
				last.text = "" // several events at this time, so the cause is ambiguous
			}
		}
	}})
	for _, s := range d.original.Story {
		if s.Mark != "" {
			d.points = slices.DeleteFunc(d.points, func(m rerunPoint) bool { return m.at > s.At })
		}
	}
}

// describeObservation describes an event handled by a node. It omits faults, which the failure trace already lists.
func describeObservation(o *netsim.Observation, names []string) string {
	const longest = 100
	text := o.Text()
	if len(text) > longest {
		text = strings.ToValidUTF8(text[:longest], "") + "…"
	}
	switch o.Kind {
	case netsim.Arrived:
		return fmt.Sprintf(" once %s receives %s from %s", names[o.Node], text, names[o.Peer])
	case netsim.Synced:
		return fmt.Sprintf(" once %s has synced %s", names[o.Node], text)
	case netsim.Woke:
		return fmt.Sprintf(" once a timer of %s fires", names[o.Node])
	case netsim.Started:
		return fmt.Sprintf(" once %s starts", names[o.Node])
	default:
		return ""
	}
}

// isInevitableFrom reports whether the failure is inevitable from d.points[at]: at most maxPassing of the reruns with
// other seeds from that time pass.
func (d *inevitabilitySearch) isInevitableFrom(at int) bool {
	t := d.rerunFrom(at, func(t *rerunCounts) bool { return t.runs-t.failed <= maxPassing })
	return t.runs-t.failed <= maxPassing
}

// countFailingReruns reruns the case from the time d.points[at] with numReruns other seeds, and returns how many of
// those runs fail.
func (d *inevitabilitySearch) countFailingReruns(at int) int {
	return d.rerunFrom(at, func(*rerunCounts) bool { return true }).failed
}

// rerunFrom reruns the case from the time d.points[at], each time with another seed, until more returns false or
// numReruns reruns are done. It returns the counts so far.
func (d *inevitabilitySearch) rerunFrom(at int, more func(t *rerunCounts) bool) *rerunCounts {
	t := d.tried[at]
	if t == nil {
		t = &rerunCounts{}
		d.tried[at] = t
	}
	for t.runs < numReruns && more(t) {
		failed := make([]bool, min(len(d.runners), numReruns-t.runs))
		var group sync.WaitGroup
		for i := range failed {
			group.Go(func() {
				future := d.runCase.withSeedSwitchAt(d.points[at].at+1, uint64(t.runs+i+1), d.original.Faults)
				r := d.runners[i].Replay(&future, Options{})
				failed[i] = r.Verdict == Violated && r.Failure.Rule() == d.original.Failure.Rule()
			})
		}
		group.Wait()
		for _, f := range failed {
			t.runs++
			if f {
				t.failed++
			}
		}
	}
	return t
}

// withSeedSwitchAt returns a copy of the case that continues with another seed at time from, and in which no further
// faults begin. Those faults are postponed rather than removed, because a system may relax its checks if the schedule
// contains a permanent loss.
func (c *Case) withSeedSwitchAt(from netsim.Time, seed uint64, faults []netsim.FaultReport) Case {
	future := c.clone()
	future.Branches = slices.DeleteFunc(future.Branches, func(b netsim.Branch) bool { return b.At >= from })
	future.Branches = append(future.Branches, netsim.Branch{At: from, Seed: netsim.Seed(seed)})
	for i := range future.Faults {
		if effect := &faults[i].Effect; effect.Kind != 0 && effect.At < from {
			continue
		}
		if f := &future.Faults[i]; f.When.Probe == "" {
			f.At = c.ChaosEnd
		} else {
			f.When.After = c.ChaosEnd
		}
	}
	return future
}
