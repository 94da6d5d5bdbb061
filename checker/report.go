package checker

import "slices"

// Options configures Judge. The zero value checks all levels. Those that the input does not allow to decide are then
// in Report.Skipped.
type Options struct {
	Levels []Level
	Limits Limits

	// Linearizer decides Linearizable. Set it to linear.Judge. This package does not import checker/linear, because
	// that depends on porcupine.
	Linearizer func(History, Limits) Verdict

	_ struct{}
}

// wantedLevels returns the levels to check, in the order of Levels.
func (o Options) wantedLevels() []Level {
	return slices.DeleteFunc(Levels(), func(l Level) bool { return len(o.Levels) > 0 && !slices.Contains(o.Levels, l) })
}

// Report is the result of Judge.
type Report struct {
	Verdicts  []Verdict // one for each level, in the order of Levels
	Anomalies []Anomaly // the clearest of each kind, also those that the levels allow

	// Skipped has the undecided verdicts on levels that Options.Levels did not name, and that need missing times, a
	// Linearizer, or operations that a Stream has evicted. Status ignores them.
	Skipped []Verdict

	_ struct{}
}

// Anomaly is a pattern in a history, such as a lost update, that could not occur if the transactions ran serially.
type Anomaly struct {
	Name    string // as Adya and Elle call it: G1a, G-single, G2-item-realtime, lost-update, …
	Count   int    // how many of the kind were found
	Story   string // the explanation, beginning with the name
	Edges   []Edge // its cycle, if it is one
	Witness []int  // the operations that show it, in ascending order

	weakest Level   // the weakest isolation level that forbids it
	labeled [][]int // the operations of T1, T2, … in Story

	_ struct{}
}

// LabeledTransactions returns the operations of the transactions that Story calls T1, T2, and so on.
func (a Anomaly) LabeledTransactions() [][]int { return a.labeled }

// Verdict returns the verdict on a level. It is undecided if the level was not checked.
func (r Report) Verdict(level Level) Verdict {
	if i := slices.IndexFunc(r.Verdicts, func(v Verdict) bool { return v.Level == level }); i >= 0 {
		return r.Verdicts[i]
	}
	v := undecidedVerdict("the level was not checked")
	v.Level = level
	return v
}

// Status returns Violated if any level is violated, otherwise Undecided if any level is undecided, and otherwise Holds.
func (r Report) Status() Status {
	has := func(status Status) bool {
		return slices.ContainsFunc(r.Verdicts, func(v Verdict) bool { return v.Status == status })
	}
	switch {
	case has(Violated):
		return Violated
	case has(Undecided) || len(r.Verdicts) == 0:
		return Undecided
	}
	return Holds
}

// Strongest returns the levels that hold, without those that follow from another one that holds.
func (r Report) Strongest() []Level {
	var strongest []Level
	for _, v := range r.Verdicts {
		stronger := func(other Verdict) bool { return other.OK() && other.Level != v.Level && other.Level.Implies(v.Level) }
		if v.OK() && !slices.ContainsFunc(r.Verdicts, stronger) {
			strongest = append(strongest, v.Level)
		}
	}
	return strongest
}
