package invariants

import (
	"github.com/sequitur-kv/sequitur/core/wire"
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
			countAdminRequest(&s, f)
		}
		if !f.sent || !r.plan[number].Op.IsCausallyConsistent() {
			continue
		}
		s.Operations++
		switch {
		case f.outcome == refused:
			s.Refused++
		case f.outcome == unknown:
			s.Unknown++
		case f.outcome != succeeded:
			s.Unanswered++
		case f.proxied:
			s.Proxied++
		case f.waited:
			s.Waited++
		default:
			s.AtOnce++
		}
		if f.forwarded {
			s.Forwarded++
		}
		if overlapsFault(f, faults) {
			s.Overlapping++
		}
	}
	for dot := range r.oracle.allWrites {
		if s.Writes++; r.oracle.isWriteLost(dot) {
			s.Lost++
		}
	}
	s.Tokens, s.Session = uint64(len(r.withTokens)), uint64(len(r.history.sessions))
	return s
}

func countAdminRequest(s *shell.Stats, state *opState) {
	if state.sent {
		s.Admin++
	}
	switch {
	case !state.sent:
		s.AdminWithheld++
	case state.outcome == succeeded:
		s.AdminDone++
	case state.status == wire.StatusDeclined:
		s.AdminDeclined++
	case state.outcome == refused && state.status != wire.StatusRolledBack:
		s.AdminRefused++
	default:
		s.AdminUnknown++
	}
}

// overlapsFault reports whether an operation was in flight during a fault that had an effect.
func overlapsFault(state *opState, faults []netsim.FaultReport) bool {
	for fault := range pointersTo(faults) {
		ended := state.invoked <= fault.Ended || fault.Effect.Kind == netsim.Kill // a kill never ends
		if fault.Touched > 0 && fault.Began <= state.returned && ended {
			return true
		}
	}
	return false
}

// recoveryTime returns the time from the end of the chaos phase to the last successful response to a request sent
// before then.
func (r *run) recoveryTime() (longest netsim.Time) {
	for number := range r.opStates[:r.repairs] {
		if f := &r.opStates[number]; f.sent && f.outcome == succeeded && f.invoked < r.scenario.ChaosEnd {
			longest = max(longest, f.returned-r.scenario.ChaosEnd)
		}
	}
	return longest
}
