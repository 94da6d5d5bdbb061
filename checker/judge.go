package checker

import (
	"fmt"
	"slices"
	"strings"
)

// Judge checks which consistency levels a history satisfies. If the history is malformed, nothing is decided, and the
// error wraps ErrMalformed and describes the problem.
func Judge(history History, options Options) (Report, error) {
	for _, level := range options.Levels {
		if !slices.Contains(Levels(), level) {
			return Report{}, fmt.Errorf("%w: unknown level %d", ErrMalformed, level)
		}
	}
	c, err := newHistoryCheck(history, options.Limits)
	if err != nil {
		return Report{}, err
	}
	j := levelChecker{historyCheck: c, history: history, options: options, verdicts: make(map[Level]Verdict)}
	wanted := options.wantedLevels()
	// For transactions and lists, the dependency graph is faster than a linearizer, and it names the anomaly.
	if x := c.index; x != nil && (x.next != nil || x.lists) && slices.Contains(wanted, StrictSerializable) {
		j.decide(StrictSerializable)
	}
	for _, level := range slices.Backward(wanted) {
		j.decide(level)
	}
	var report Report
	for _, level := range wanted {
		if v := j.conclude(level); v.Status != Undecided || len(options.Levels) > 0 || j.canProve(level) {
			report.Verdicts = append(report.Verdicts, v)
		} else {
			report.Skipped = append(report.Skipped, v)
		}
	}
	report.Anomalies = j.collectAnomalies()
	return report, nil
}

// levelChecker checks several levels. A proof carries over to the weaker levels, and a violation to the stronger ones.
type levelChecker struct {
	*historyCheck
	history  History
	options  Options
	verdicts map[Level]Verdict
	finder   *anomalyFinder // nil until searchAnomalies is called
}

// canProve reports whether the input has what a proof of the level needs: times and a linearizer.
func (j *levelChecker) canProve(level Level) bool {
	timed := func(op Operation) bool { return op.Invoked != 0 || op.Returned != 0 }
	return !level.Implies(StrictSerializable) ||
		slices.ContainsFunc(j.history.Operations, timed) && (level != Linearizable || j.options.Linearizer != nil)
}

// implies is Level.Implies for this history. Linearizability adds only the unmet swaps to strict serializability.
func (j *levelChecker) implies(level, other Level) bool {
	return level.Implies(other) || level == StrictSerializable &&
		!slices.ContainsFunc(j.history.Operations, func(op Operation) bool { return op.Outcome == Unmet })
}

// infer returns the verdict that follows from the verdicts so far, and whether one does.
func (j *levelChecker) infer(level Level) (Verdict, bool) {
	for _, other := range append([]Level{level}, Levels()...) {
		if v := j.verdicts[other]; v.OK() && j.implies(other, level) || v.Status == Violated && j.implies(level, other) {
			v.Level = level
			return v, true
		}
	}
	return j.verdicts[level], false
}

// decide records the verdict on a level, unless there is one.
func (j *levelChecker) decide(level Level) {
	if _, done := j.verdicts[level]; done {
		return
	}
	v, inferred := j.infer(level)
	switch {
	case inferred:
	case j.index == nil:
		v = j.refusal
	case level == Linearizable && j.options.Linearizer == nil:
		v = undecidedVerdict("Options.Linearizer is nil; set it to Judge of package checker/linear")
	case level == Linearizable:
		v = j.options.Linearizer(j.history, j.limits)
	case level == ReadUncommitted || level.Implies(SnapshotIsolation):
		v = j.searchAnomalies().verdictFor(level)
	default:
		v = j.historyCheck.decide(level)
	}
	v.Level = level
	j.verdicts[level] = v
}

// conclude returns the final verdict on a level. If it is undecided, it tries the levels that have other algorithms.
// For example, a linearization is often easy to find even when matching reads to writes is hard.
func (j *levelChecker) conclude(level Level) Verdict {
	others := []Level{Linearizable}
	if level.Implies(StrongSessionSnapshotIsolation) {
		others = append(others, CausalConvergence)
	} else if j.chooser != nil && CausalConvergence.Implies(level) {
		others = append(others, StrongSessionSnapshotIsolation)
	}
	if level == Linearizable && j.canProve(level) {
		others = append(others, StrictSerializable)
	}
	v, decided := j.infer(level)
	for ; !decided && len(others) > 0; others = others[1:] {
		j.decide(others[0])
		v, decided = j.infer(level)
	}
	return v
}

func (j *levelChecker) searchAnomalies() *anomalyFinder {
	if j.finder == nil {
		j.finder = newAnomalyFinder(j.index, j.limits)
	}
	return j.finder
}

// collectAnomalies returns one example of each kind of anomaly in the history. Without lists, anomalies other than
// lost updates are included only if checking an isolation level has already required the search for them.
func (j *levelChecker) collectAnomalies() []Anomaly {
	switch {
	case j.finder != nil || j.index != nil && j.index.lists:
		return j.searchAnomalies().found
	case j.index == nil:
		return nil
	}
	return findLostUpdates(j.index)
}

// T is the subset of *testing.T that Check uses.
type T interface {
	Helper()
	Errorf(format string, arguments ...any)
}

// Check fails the test unless the history satisfies all the given levels, or CausalConvergence if none is given. The
// failure message explains the violation. An undecided, malformed or empty history also fails. Check reports whether
// the history passed.
func Check(t T, history History, levels ...Level) bool {
	t.Helper()
	if !slices.ContainsFunc(history.Operations, func(op Operation) bool { return op.Outcome == Acknowledged }) {
		t.Errorf("the history has no acknowledged operation, so there is nothing to check")
		return false
	}
	if len(levels) == 0 {
		levels = []Level{CausalConvergence}
	}
	report, err := Judge(history, Options{Levels: levels})
	if err == nil && report.Status() == Holds {
		return true
	}
	var b strings.Builder
	if err == nil {
		err = report.Explain(&b, history)
	}
	if err != nil {
		b.WriteString(err.Error())
	}
	t.Errorf("%s", strings.TrimSpace(b.String()))
	return false
}
