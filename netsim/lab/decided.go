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

// numFutures is how many are tried at a moment; a run is bound to fail where at most so many escapes are among them.
const numFutures, maxPassing = 20, 1

// Decided looks for the moment from which on the run of a capsule was bound to fail, and says when that was and how
// sure it is; nil if it does not fail. It tries futures of some moments: what has happened by then stays, clients ask
// what they would ask, no further fault begins, and what is drawn is drawn anew. That takes some fifty runs, or some
// hundred where chance decides. So many workers make several at a time; the result does not depend on their number.
func Decided(c *Capsule, workers int) []Sentence {
	d := decider{runCase: &c.Case, tried: make(map[int]*futureCounts)}
	for range max(1, workers) {
		d.runners = append(d.runners, c.System.Runner())
	}
	if d.recordMoments(); d.first.Failure == nil || d.first.Failure.Slow {
		return nil
	}
	at := d.firstDoomed()
	told := []Sentence{d.describe("decided", at)}
	if at > 0 && 2*d.count(at-1) > numFutures {
		told = append(told, d.describe("likely", sort.Search(at-1, func(i int) bool { return 2*d.count(i) > numFutures })))
	}
	if later := (at + len(d.moments)) / 2; !d.doomed(later) {
		told = append(told, d.describe("open again", later))
	}
	return told
}

// firstDoomed is the first moment that is bound to fail, unless some later one is not. Mostly a fault decides, so their
// beginnings are tried first, each with the moment before it.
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

// describe says what the futures of a moment come to, and those of the moment before it.
func (d *decider) describe(is string, at int) Sentence {
	if at == 0 {
		return Sentence{Text: fmt.Sprintf("%s from the start: %d of %d futures without any fault fail", is, d.count(0), numFutures)}
	}
	m := &d.moments[at]
	return Sentence{At: m.at, Text: fmt.Sprintf("%s%s: %d of %d futures fail from here on, %d from right before", is, m.text, d.count(at), numFutures, d.count(at-1))}
}

// WithDecided is a story with what Decided says, each where it belongs.
func WithDecided(story, decided []Sentence) []Sentence {
	story = append(slices.Clone(story), decided...)
	slices.SortStableFunc(story, func(a, b Sentence) int { // what is wrong comes last
		return cmp.Or(cmp.Compare(a.At, b.At), min(1, len(a.Mark))-min(1, len(b.Mark)))
	})
	return story
}

type decider struct {
	runCase *Case
	first   Result // of the case itself
	runners []Runner
	moments []moment              // the start, and all times at which something happened until it had failed
	tried   map[int]*futureCounts // by moment: its futures
}

// futureCounts is what came of the first futures of a moment.
type futureCounts struct{ runs, failed int }

// moment is a time, and what happened then: " as n2 gets …".
type moment struct {
	at   netsim.Time
	text string
}

// recordMoments runs the case itself.
func (d *decider) recordMoments() {
	d.moments = []moment{{at: -1}}
	d.first = d.runners[0].Replay(d.runCase, Options{Tell: true, Observe: func(names []string) func(netsim.Observation) {
		return func(o netsim.Observation) {
			last := &d.moments[len(d.moments)-1]
			text := describeObservation(&o, names)
			if o.At > last.at {
				d.moments = append(d.moments, moment{o.At, text})
			} else if text != "" {
				last.text = "" // which of them it was is not known
			}
		}
	}})
	for _, s := range d.first.Story {
		if s.Mark != "" {
			d.moments = slices.DeleteFunc(d.moments, func(m moment) bool { return m.at > s.At })
		}
	}
}

// describeObservation is what a node handles, in words. A story tells of faults by itself.
func describeObservation(o *netsim.Observation, names []string) string {
	const longest = 100
	text := o.Text()
	if len(text) > longest {
		text = strings.ToValidUTF8(text[:longest], "") + "…"
	}
	switch o.Kind {
	case netsim.Arrived:
		return fmt.Sprintf(" as %s gets %s from %s", names[o.Node], text, names[o.Peer])
	case netsim.Synced:
		return fmt.Sprintf(" as the disk of %s has %s", names[o.Node], text)
	case netsim.Woke:
		return fmt.Sprintf(" as a timer of %s is due", names[o.Node])
	case netsim.Started:
		return fmt.Sprintf(" as %s starts", names[o.Node])
	default:
		return ""
	}
}

// doomed tells whether (nearly) all futures of a moment fail.
func (d *decider) doomed(at int) bool {
	t := d.try(at, func(t *futureCounts) bool { return t.runs-t.failed <= maxPassing })
	return t.runs-t.failed <= maxPassing
}

// count is how many futures of a moment fail.
func (d *decider) count(at int) int {
	return d.try(at, func(*futureCounts) bool { return true }).failed
}

// try runs futures of a moment as long as more are wanted, and there are some.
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

// future is what can become of a case from a time on: all is drawn from another seed, and faults that had not begun
// never do. They stay in the schedule, for a system may ask less where one takes something away for good.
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
