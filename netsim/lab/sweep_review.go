package lab

// Tally holds system-specific counters of a run, as named rows of numbers. Tallies add up element by element, across
// runs and across machines.
type Tally map[string][]uint64

// Count adds numbers, element by element, to the named row of counters. It creates or extends the row as needed.
func (t *Tally) Count(name string, numbers ...uint64) {
	if *t == nil {
		*t = make(Tally)
	}
	row := (*t)[name]
	for i, n := range numbers {
		if i == len(row) {
			row = append(row, 0)
		}
		row[i] += n
	}
	(*t)[name] = row
}

// Add adds all rows of another tally.
func (t *Tally) Add(other Tally) {
	for name, row := range other {
		t.Count(name, row...)
	}
}

// At returns an element of a row, or zero if it does not exist.
func (t Tally) At(name string, column int) uint64 {
	if row := t[name]; column < len(row) {
		return row[column]
	}
	return 0
}

// SweepReviewer is implemented by systems that also check statistics summed over many seeds (a sweep). Some defects
// show in no single run, such as a tenfold increase in messages.
type SweepReviewer interface {
	// Review checks the summed counters of a sweep with the given number of seeds. It must return the same sections for
	// every tally.
	Review(seeds uint64, t Tally) Review
}

// Review is the result of checking the summed statistics of many seeds, with one section per topic.
type Review []ReviewSection

// ReviewSection holds the statistics of many seeds for one topic, and the limits and coverage goals that they missed.
type ReviewSection struct {
	Name    string
	Summary string   // one line; may be empty
	Table   string   // full statistics, printed on request
	Broken  []string // exceeded bounds, a sentence each; the sweep is violated
	Missed  []string // missed coverage goals; the sweep is undecided
	// Unsteered is true if this section's limits assume that seeds select system configurations (see Swarm) without
	// bias. Such limits are not checked when Swarm.Toward biases the selection toward rarely covered configurations.
	Unsteered bool
}

// Verdict returns the combined verdict of all sections.
func (r Review) Verdict() Verdict {
	verdict := Holds
	for i := range r {
		switch {
		case len(r[i].Broken) > 0:
			return Violated
		case len(r[i].Missed) > 0:
			verdict = Undecided
		}
	}
	return verdict
}

// ReviewOf checks t, the counters summed over the given number of seeds, with the system's Review method. It returns
// nil if the system does not implement SweepReviewer.
func ReviewOf(system System, seeds uint64, t Tally) Review {
	if reviewed, ok := system.(SweepReviewer); ok {
		return reviewed.Review(seeds, t)
	}
	return nil
}
