package kvsim

import (
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Stats counts the outcomes of operations and faults. The fields AtOnce to Unanswered add up to Operations.
type Stats struct {
	Operations uint64 // sent by clients before the audit
	AtOnce     uint64 // succeeded without waiting for a dependency or being proxied
	Waited     uint64 // succeeded after waiting for a dependency
	Proxied    uint64 // reads that succeeded after being proxied to another replica
	Refused    uint64 // rejected without effect
	Unknown    uint64 // the response says that the outcome is unknown
	Unanswered uint64 // the client timed out

	Forwarded   uint64 // forwarded to an owner, with any outcome
	Overlapping uint64 // in flight during a fault that had an effect

	// Admin requests. The fields AdminDone to AdminUnknown add up to Admin.
	Admin         uint64 // sent
	AdminDone     uint64 // took effect, or was already in effect
	AdminDeclined uint64 // decided and declined
	AdminRefused  uint64 // rejected without a decision or effect
	AdminUnknown  uint64 // outcome unknown, still in progress, or rolled back
	AdminWithheld uint64 // not sent, because it would violate the scenario's assumptions

	Writes uint64 // writes made
	Lost   uint64 // writes of which every copy was destroyed

	Faults  uint64 // faults that had an effect
	Idle    uint64 // faults that had no effect
	Tokens  uint64 // tokens collected for the audit
	Session uint64 // sessions in the history
}

// Add adds the counts of another run.
func (s *Stats) Add(o Stats) {
	s.Operations += o.Operations
	s.AtOnce += o.AtOnce
	s.Waited += o.Waited
	s.Proxied += o.Proxied
	s.Refused += o.Refused
	s.Unknown += o.Unknown
	s.Unanswered += o.Unanswered
	s.Forwarded += o.Forwarded
	s.Overlapping += o.Overlapping
	s.Admin += o.Admin
	s.AdminDone += o.AdminDone
	s.AdminDeclined += o.AdminDeclined
	s.AdminRefused += o.AdminRefused
	s.AdminUnknown += o.AdminUnknown
	s.AdminWithheld += o.AdminWithheld
	s.Writes += o.Writes
	s.Lost += o.Lost
	s.Faults += o.Faults
	s.Idle += o.Idle
	s.Tokens += o.Tokens
	s.Session += o.Session
}

// computeStats computes the statistics of a run.
func (r *run) computeStats(faults []netsim.FaultReport) Stats {
	var s Stats
	for _, f := range faults {
		if f.Touched > 0 {
			s.Faults++
		} else {
			s.Idle++
		}
	}
	for number := range r.opStates[:r.audits] {
		f := &r.opStates[number]
		if r.plan[number].Op.IsAdministrative() {
			s.countAdminRequest(f)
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

func (s *Stats) countAdminRequest(state *opState) {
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
