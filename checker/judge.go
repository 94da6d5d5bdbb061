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
	j := levelChecker{historyCheck: c, history: history, options: options}
	wanted := options.Levels
	if len(wanted) == 0 {
		wanted = append(j.applicableLevels(), j.violatedIsolationLevels()...)
	}
	for _, level := range slices.Backward(Levels()) {
		if slices.Contains(wanted, level) {
			j.verdicts = append(j.verdicts, j.decide(level))
		}
	}
	slices.Reverse(j.verdicts)
	for i, v := range j.verdicts {
		if v.Status == Undecided {
			j.verdicts[i] = j.inferFromOtherLevels(v)
		}
	}
	return Report{Verdicts: j.verdicts, Anomalies: j.collectAnomalies()}, nil
}

// levelChecker checks several levels, skipping those that a stronger level already implies.
type levelChecker struct {
	*historyCheck
	history  History
	options  Options
	verdicts []Verdict

	linearized *Verdict        // nil unless inferFromOtherLevels has needed it
	searched   *anomalyResults // nil until searchAnomalies is called
}

// applicableLevels returns the levels that apply to this kind of history.
func (j *levelChecker) applicableLevels() []Level {
	levels := []Level{
		LevelReadYourWrites, LevelMonotonicReads, LevelMonotonicWrites, LevelWritesFollowReads, CausalConvergence,
	}
	if j.index != nil && j.index.lists {
		levels = append(levels, SnapshotIsolation, Serializable, StrictSerializable)
	}
	if j.index != nil && j.index.next != nil {
		return append(levels, ReadCommitted, ReadAtomic)
	}
	if j.options.Linearizer != nil {
		levels = append(levels, Linearizable)
	}
	return append(levels, PRAM, Causal, CausalMemory)
}

// violatedIsolationLevels returns those of snapshot isolation, serializability and strict serializability that a
// history of transactions without lists violates. The ones that are not violated are left out of the report, because
// only a history of list operations can prove that they hold.
func (j *levelChecker) violatedIsolationLevels() []Level {
	if j.index == nil || j.index.next == nil || j.index.lists {
		return nil
	}
	return slices.DeleteFunc([]Level{SnapshotIsolation, Serializable, StrictSerializable}, func(level Level) bool {
		return j.searchAnomalies().verdictFor(level).Status != Violated
	})
}

func (j *levelChecker) decide(level Level) Verdict {
	v := newHoldsVerdict()
	switch {
	case slices.ContainsFunc(j.verdicts, func(other Verdict) bool { return other.OK() && other.Level.Implies(level) }):
	case j.index == nil:
		v = j.refusal
	case level == Linearizable && j.options.Linearizer == nil:
		v = undecidedVerdict("Options.Linearizer is nil; set it to Judge of package checker/linear")
	case level == Linearizable:
		v = j.options.Linearizer(j.history, j.limits)
	case level >= SnapshotIsolation:
		v = j.searchAnomalies().verdictFor(level)
	default:
		v = j.historyCheck.decide(level)
	}
	v.Level = level
	return v
}

// inferFromOtherLevels tries to settle an undecided level: it is violated if a weaker level is, and it holds if the
// history is linearizable. A linearization is often easy to find even when matching reads to writes is hard.
func (j *levelChecker) inferFromOtherLevels(v Verdict) Verdict {
	for _, other := range j.verdicts {
		if other.Status == Violated && v.Level.Implies(other.Level) {
			other.Level = v.Level
			return other
		}
	}
	tried := slices.ContainsFunc(j.verdicts, func(other Verdict) bool { return other.Level == Linearizable })
	if !tried && j.options.Linearizer != nil {
		if j.linearized == nil {
			linearized := j.decide(Linearizable)
			j.linearized = &linearized
		}
		if j.linearized.OK() {
			inferred := newHoldsVerdict()
			inferred.Level = v.Level
			return inferred
		}
	}
	return v
}

func (j *levelChecker) searchAnomalies() *anomalyResults {
	if j.searched == nil {
		limits := j.limits
		if j.index != nil && j.index.lists { // the links of the list elements stay in memory
			limits.Bytes = max(1, limits.byteLimit()-linkBytes*int64(j.index.allocatedDependencyCount()))
		}
		j.searched = new(findAnomalies(j.history, limits))
	}
	return j.searched
}

// collectAnomalies returns one example of each kind of anomaly in the history. For keys that are not lists, anomalies
// other than lost updates are included only if checking an isolation level has already required the search for them.
func (j *levelChecker) collectAnomalies() []Anomaly {
	var found []Anomaly
	if j.searched != nil || j.index != nil && j.index.lists {
		found = j.searchAnomalies().found
	}
	g := j.graph
	if j.chooser != nil {
		g = j.chooser.graphWithoutAmbiguousReads()
	}
	if g == nil {
		return found
	}
	for _, lost := range g.findLostUpdates() {
		if i := slices.IndexFunc(found, func(a Anomaly) bool { return a.Name == lost.Name }); i >= 0 {
			found[i].Count += lost.Count
		} else {
			found = append(found, lost)
		}
	}
	return found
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
