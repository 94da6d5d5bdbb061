package checker

import (
	"fmt"
	"slices"
	"strings"
)

// Judge decides which levels a history has. The error wraps ErrMalformed and says what is wrong
// with the recording: nothing is decided then.
func Judge(history History, options Options) (Report, error) {
	for _, level := range options.Levels {
		if !slices.Contains(Levels(), level) {
			return Report{}, fmt.Errorf("%w: there is no level %d", ErrMalformed, level)
		}
	}
	c, err := newCheck(history, options.Limits)
	if err != nil {
		return Report{}, err
	}
	j := levelChecker{check: c, history: history, options: options}
	wanted := options.Levels
	if len(wanted) == 0 {
		wanted = append(j.suitable(), j.refuted()...)
	}
	for _, level := range slices.Backward(Levels()) {
		if slices.Contains(wanted, level) {
			j.verdicts = append(j.verdicts, j.decide(level))
		}
	}
	slices.Reverse(j.verdicts)
	for i, v := range j.verdicts {
		if v.Status == Undecided {
			j.verdicts[i] = j.infer(v)
		}
	}
	return Report{Verdicts: j.verdicts, Anomalies: j.anomalies()}, nil
}

// levelChecker puts the levels together, so that none is decided that follows from another.
type levelChecker struct {
	*check
	history  History
	options  Options
	verdicts []Verdict

	linearized *Verdict   // nil unless infer has needed it
	searched   *anomalies // nil until hunt is called
}

// suitable returns the levels that mean something for the history.
func (j *levelChecker) suitable() []Level {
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

// refuted returns the levels of isolation that transactions of reads and writes break. Only lists can
// show that these hold.
func (j *levelChecker) refuted() []Level {
	if j.index == nil || j.index.next == nil || j.index.lists {
		return nil
	}
	return slices.DeleteFunc([]Level{SnapshotIsolation, Serializable, StrictSerializable}, func(level Level) bool {
		return j.searchAnomalies().verdict(level).Status != Violated
	})
}

func (j *levelChecker) decide(level Level) Verdict {
	v := holds()
	switch {
	case slices.ContainsFunc(j.verdicts, func(other Verdict) bool { return other.OK() && other.Level.Implies(level) }):
	case j.index == nil:
		v = j.refusal
	case level == Linearizable && j.options.Linearizer == nil:
		v = undecided("it takes porcupine; set Options.Linearizer to Judge of package checker/linear")
	case level == Linearizable:
		v = j.options.Linearizer(j.history, j.limits)
	case level >= SnapshotIsolation:
		v = j.searchAnomalies().verdict(level)
	default:
		v = j.check.decide(level)
	}
	v.Level = level
	return v
}

// infer decides a level that is undecided by a weaker one that is violated, or else by real time.
// A linearization is often easy to find where the writes that reads returned are not.
func (j *levelChecker) infer(v Verdict) Verdict {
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
			inferred := holds()
			inferred.Level = v.Level
			return inferred
		}
	}
	return v
}

func (j *levelChecker) searchAnomalies() *anomalies {
	if j.searched == nil {
		limits := j.limits
		if j.index != nil && j.index.lists { // the links of the elements stay meanwhile
			limits.Bytes = max(1, limits.bytes()-linkBytes*int64(j.index.linksHeld()))
		}
		j.searched = new(findAnomalies(j.history, limits))
	}
	return j.searched
}

// anomalies returns one of each name. Those of registers, but for lost updates, are sought only for a
// level that needs them.
func (j *levelChecker) anomalies() []Anomaly {
	var found []Anomaly
	if j.searched != nil || j.index != nil && j.index.lists {
		found = j.searchAnomalies().found
	}
	g := j.graph
	if j.chooser != nil {
		g = j.chooser.certainGraph()
	}
	if g == nil {
		return found
	}
	for _, lost := range g.lostUpdates() {
		if i := slices.IndexFunc(found, func(a Anomaly) bool { return a.Name == lost.Name }); i >= 0 {
			found[i].Count += lost.Count
		} else {
			found = append(found, lost)
		}
	}
	return found
}

// T is what Check needs of a *testing.T.
type T interface {
	Helper()
	Errorf(format string, arguments ...any)
}

// Check fails a test unless a history has all the given levels, or CausalConvergence if none is given.
// The message explains the violation. A history that is undecided, malformed or empty fails, too.
// Check reports whether the history passed.
func Check(t T, history History, levels ...Level) bool {
	t.Helper()
	if !slices.ContainsFunc(history.Operations, func(op Operation) bool { return op.Outcome == Acknowledged }) {
		t.Errorf("the history has no acknowledged operation, so it shows nothing")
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
