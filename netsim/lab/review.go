package lab

// Tally is what a system counts in a run beyond a Result: rows of numbers by name. The tallies of
// several runs add up, number by number, also over machines.
type Tally map[string][]uint64

// Count adds numbers to a row.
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

// At is a number of a row, zero if there is none.
func (t Tally) At(name string, column int) uint64 {
	if row := t[name]; column < len(row) {
		return row[column]
	}
	return 0
}

// Reviewed is a system that judges whole sweeps too: some faults show in no single run, such as a
// step that costs ten times the messages.
type Reviewed interface {
	// Review judges the tally of so many seeds. It has the same chapters for any tally.
	Review(seeds uint64, t Tally) Review
}

// Review is the judgement of a sweep, topic by topic.
type Review []Chapter

// Chapter is one topic of a review.
type Chapter struct {
	Name    string
	Summary string   // one line; "": there is nothing to say
	Table   string   // all figures, for people who ask for them
	Broken  []string // bounds that the sweep exceeds, a sentence each: it is violated
	Missed  []string // what it had to bring about and did not: it is undecided
	// Unsteered says that the bounds hold only for seeds that a Swarm draws by itself, not for those of Swarm.Toward.
	Unsteered bool
}

// Verdict is that of all chapters.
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

// ReviewOf has a system judge a tally; nil if it is not Reviewed.
func ReviewOf(system System, seeds uint64, t Tally) Review {
	if reviewed, ok := system.(Reviewed); ok {
		return reviewed.Review(seeds, t)
	}
	return nil
}
