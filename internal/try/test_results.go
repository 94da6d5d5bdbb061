package try

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// testResults holds what the search for races and the runs with faults have shown.
type testResults struct {
	tried        []faultResult
	acknowledged int            // the number of acknowledged writes in all runs
	readBack     int            // the number of writes that a later read returned
	answers      map[string]int // response counts, by status
	reached      map[string]int // counts of the probes that programs reported through package sim
	raced        web.Requests   // the writes that were checked for races
	unchanged    web.Requests   // writes that succeeded in the search for races, but changed no data
}

func newTestResults() testResults {
	return testResults{answers: map[string]int{}, reached: map[string]int{}}
}

// addSweepCounts adds the response and probe counts of a sweep to r.
func (r *testResults) addSweepCounts(s *lab.SweepResult) {
	for _, p := range s.Probes {
		r.reached[p.Name] += int(p.Count)
	}
	for _, o := range s.Outcomes {
		r.answers[o.Name] += int(o.Count)
	}
}

// programLostAllDataOnRestart reports whether a failure under an earlier group of faults showed that the program keeps
// no data across a restart.
func (r *testResults) programLostAllDataOnRestart() bool {
	return slices.ContainsFunc(r.tried, func(before faultResult) bool { return before.Failure != nil && before.Failure.KeepsNothing })
}

// isFailureAlreadyReported reports whether r already has a violation of the named rule under another, similar
// group of faults, so that this one needs no explanation of its own.
func (r *testResults) isFailureAlreadyReported(faults, rule string) bool {
	return slices.ContainsFunc(r.tried, func(before faultResult) bool {
		return before.Failure != nil && before.Failure.Rule == rule && before.Faults != faults && faultGroupsShareFailureCause(faultGroupNamed(before.Faults), faultGroupNamed(faults))
	})
}

// faultGroupsShareFailureCause reports whether a failure under an earlier group of faults is assumed to have the same
// cause as one under a later group. That is the case if the earlier group injects no faults, if both groups kill
// processes, or if both disrupt the connection between a program and its servers.
func faultGroupsShareFailureCause(earlier, later faultGroup) bool {
	return len(earlier.kinds) == 0 || earlier.killsProcess && later.killsProcess || earlier.targets != programNodes && later.targets != programNodes
}
