package judgecmd

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// levelsFor returns the consistency levels to check for a history. A nil result means all levels that apply.
func (j *judgeCommand) levelsFor(t historyFeatures) []checker.Level {
	if j.levels.isSet() {
		return j.levels.named
	}
	if t.lists {
		return nil
	}
	return []checker.Level{checker.CausalConvergence}
}

// levelsWeakerThanCausalConvergence returns the consistency levels that are weaker than causal convergence. They are
// cheap to check, because none requires searching for an order of the operations. Read committed and read atomic are
// included only if the history has transactions.
func levelsWeakerThanCausalConvergence(h checker.History) []checker.Level {
	transactions := anyOperation(h, func(op *checker.Operation) bool { return op.Transaction != 0 })
	return slices.DeleteFunc(checker.Levels(), func(l checker.Level) bool {
		return l == checker.CausalConvergence || l == checker.ReadUncommitted || !checker.CausalConvergence.Implies(l) ||
			!transactions && checker.ReadAtomic.Implies(l)
	})
}

// weakerLevelsSummary returns the line, printed after a violation, that lists the weaker consistency levels that the
// history still satisfies.
func weakerLevelsSummary(weaker checker.Report) string {
	text := "no weaker level holds"
	undecided := levelNamesWithStatus(weaker, checker.Undecided, checker.Level.String)
	if holding := levelNamesWithStatus(weaker, checker.Holds, checker.Level.String); len(holding) > 0 {
		text = "levels that still hold: " + words.List(holding)
	} else if len(undecided) > 0 {
		text = "no weaker level is known to hold"
	}
	if len(undecided) > 0 {
		text += "; undecided: " + words.List(undecided)
	}
	return text + " (--level all checks every level)"
}

// levelNamesWithStatus returns the names of the consistency levels whose verdict in report has the given status.
func levelNamesWithStatus(report checker.Report, status checker.Status, name func(checker.Level) string) []string {
	var names []string
	for _, v := range report.Verdicts {
		if v.Status == status {
			names = append(names, name(v.Level))
		}
	}
	return names
}

// passedOnlyDefaultLevel reports whether a history holds at the one level that is checked without --level.
func (j *judgeCommand) passedOnlyDefaultLevel(r *checkResult) bool {
	return !j.levels.isSet() && len(r.report.Verdicts) == 1 && r.status() == checker.Holds
}

// warnOfStrongerLevels keeps a pass at the default level from being read as a pass at every level.
func (j *judgeCommand) warnOfStrongerLevels() {
	_, _ = fmt.Fprintf(j.err, "%s: stronger levels, such as serializable and linearizable, were not checked; "+
		"--level all checks them\n", j.program)
}
