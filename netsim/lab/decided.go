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

// numFutures is the number of futures tried per moment. A run is doomed at a moment if at most maxPassing of them
// pass.
const numFutures, maxPassing = 20, 1

// Decided finds the moment from which the run of a capsule was bound to fail, and returns sentences with that time
// and its certainty. It returns nil if the run does not fail.
//
// It tries futures of selected moments. In a future, the past is unchanged, clients send the same requests, no
// further faults begin, and random choices come from another seed. This takes about fifty runs, or a few hundred if
// the failure depends on chance. The result does not depend on the number of workers.
func Decided(c *Capsule, workers int) []TraceEntry {
	d := decider{runCase: &c.Case, tried: make(map[int]*futureCounts)}
	for range max(1, workers) {
		d.runners = append(d.runners, c.System.Runner())
	}
	if d.recordMoments(); d.first.Failure == nil || d.first.Failure.Slow {
		return nil
	}
	at := d.firstDoomed()
	entries := []TraceEntry{d.describe("inevitable", at)}
	if at > 0 && 2*d.count(at-1) > numFutures {
		entries = append(entries, d.describe("likely", sort.Search(at-1, func(i int) bool { return 2*d.count(i) > numFutures })))
	}
	if later := (at + len(d.moments)) / 2; !d.doomed(later) {
		entries = append(entries, d.describe("avoidable again", later))
	}
	return entries
}

// firstDoomed finds the first doomed moment by bisection, assuming that all later moments are doomed too. A fault is
// usually decisive, so it first tries the start of each fault and the moment before it.
func (d *decider) firstDoomed() int {
	last := len(d.moments) - 1 // by then it has failed
	steps := []int{0, last}
	for i := range d.first.Faults {
		if effect := &d.first.Faults[i].Effect; effect.Kind != 0 {
			begins := sort.Search(last, func(i int) bool { return d.moments[i].at >= effect.At })
			steps = append(steps, max(0, begins-1), begins)
		}
	}
	slices.Sort(steps)
	step := sort.Search(len(steps)-1, func(i int) bool { return d.doomed(steps[i]) })
	if step == 0 {
		return 0
	}
	from := steps[step-1] + 1
	return from + sort.Search(steps[step]-from, func(i int) bool { return d.doomed(from + i) })
}

// describe returns a sentence that compares the futures of a moment with those of the previous moment.
func (d *decider) describe(is string, at int) TraceEntry {
	if at == 0 {
		return TraceEntry{Text: fmt.Sprintf("failure %s from the start: %d of %d reruns without faults fail", is, d.count(0), numFutures)}
	}
	m := &d.moments[at]
	return TraceEntry{At: m.at, Text: fmt.Sprintf("failure %s%s: %d of %d reruns from here fail (%d from just before)", is, m.text, d.count(at), numFutures, d.count(at-1))}
}

// WithDecided merges the result of Decided into a failure trace, in time order.
func WithDecided(story, decided []TraceEntry) []TraceEntry {
	story = append(slices.Clone(story), decided...)
	slices.SortStableFunc(story, func(a, b TraceEntry) int { // at equal times, the violation comes last
		return cmp.Or(cmp.Compare(a.At, b.At), min(1, len(a.Mark))-min(1, len(b.Mark)))
	})
	return story
}

type decider struct {
	runCase *Case
	first   Result // of the case itself
	runners []Runner
	moments []moment              // the start, and every time with an event up to the failure
	tried   map[int]*futureCounts // results by moment
}

// futureCounts holds the results of the futures tried so far for a moment.
type futureCounts struct{ runs, failed int }

// moment is a time with a description of its event, such as " once n2 receives …".
type moment struct {
	at   netsim.Time
	text string
}

// recordMoments runs the original case and records its moments.
func (d *decider) recordMoments() {
	d.moments = []moment{{at: -1}}
	d.first = d.runners[0].Replay(d.runCase, Options{Tell: true, Observe: func(names []string) func(netsim.Observation) {
		return func(o netsim.Observation) {
			last := &d.moments[len(d.moments)-1]
			text := describeObservation(&o, names)
			if o.At > last.at {
				d.moments = append(d.moments, moment{o.At, text})
			} else if text != "" {
				last.text = "" // several events at this time, so the cause is ambiguous
			}
		}
	}})
	for _, s := range d.first.Story {
		if s.Mark != "" {
			d.moments = slices.DeleteFunc(d.moments, func(m moment) bool { return m.at > s.At })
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

// doomed reports whether at most maxPassing futures of a moment pass.
func (d *decider) doomed(at int) bool {
	t := d.try(at, func(t *futureCounts) bool { return t.runs-t.failed <= maxPassing })
	return t.runs-t.failed <= maxPassing
}

// count returns the number of failing futures of a moment.
func (d *decider) count(at int) int {
	return d.try(at, func(*futureCounts) bool { return true }).failed
}

// try runs futures of a moment while more returns true, up to numFutures.
func (d *decider) try(at int, more func(t *futureCounts) bool) *futureCounts {
	t := d.tried[at]
	if t == nil {
		t = &futureCounts{}
		d.tried[at] = t
	}
	for t.runs < numFutures && more(t) {
		failed := make([]bool, min(len(d.runners), numFutures-t.runs))
		var group sync.WaitGroup
		for i := range failed {
			group.Go(func() {
				future := d.runCase.future(d.moments[at].at+1, uint64(t.runs+i+1), d.first.Faults)
				r := d.runners[i].Replay(&future, Options{})
				failed[i] = r.Failure != nil && r.Failure.Rule() == d.first.Failure.Rule()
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

// future returns a copy of the case that continues with another seed at time from, and in which no further faults
// begin. Those faults are postponed rather than removed, because a system may relax its checks if the schedule
// contains a permanent loss.
func (c *Case) future(from netsim.Time, seed uint64, faults []netsim.FaultReport) Case {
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
