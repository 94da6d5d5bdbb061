package invariants

import (
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// computeStats computes the statistics of a run.
func (r *run) computeStats(faults []netsim.FaultReport) shell.Stats {
	var s shell.Stats
	s.CountFaults(faults)
	for number := range r.opStates[:r.audits] {
		f := &r.opStates[number]
		if r.plan[number].Op.IsAdministrative() {
			harness.CountAdminRequest(&s, &f.Call)
		}
		if !f.Sent || !r.plan[number].Op.IsCausallyConsistent() {
			continue
		}
		s.Operations++
		switch {
		case f.Outcome == harness.Refused:
			s.Refused++
		case f.Outcome == harness.Unknown:
			s.Unknown++
		case f.Outcome != harness.Succeeded:
			s.Unanswered++
		case f.Proxied:
			s.Proxied++
		case f.Waited:
			s.Waited++
		default:
			s.AtOnce++
		}
		if f.Forwarded {
			s.Forwarded++
		}
		if overlapsFault(f, faults) {
			s.Overlapping++
		}
	}
	for dot := range r.Known.AllWrites {
		if s.Writes++; r.Known.IsWriteLost(dot) {
			s.Lost++
		}
	}
	s.Tokens, s.Session = uint64(len(r.withTokens)), uint64(len(r.history.sessions))
	return s
}

// overlapsFault reports whether an operation was in flight during a fault that had an effect.
func overlapsFault(state *opState, faults []netsim.FaultReport) bool {
	for fault := range harness.PointersTo(faults) {
		ended := state.Invoked <= fault.Ended || fault.Effect.Kind == netsim.Kill // a kill never ends
		if fault.Touched > 0 && fault.Began <= state.Returned && ended {
			return true
		}
	}
	return false
}

// recoveryTime returns the time from the end of the chaos phase to the last successful response to a request sent
// before then.
func (r *run) recoveryTime() (longest netsim.Time) {
	for number := range r.opStates[:r.repairs] {
		if f := &r.opStates[number]; f.Sent && f.Outcome == harness.Succeeded && f.Invoked < r.scenario.ChaosEnd {
			longest = max(longest, f.Returned-r.scenario.ChaosEnd)
		}
	}
	return longest
}
