package shell

import (
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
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

	// Operations of the mixed scenarios. Here an operation counts once, however often it is retried.
	Mixed       uint64 // sent
	MustSucceed uint64 // whose failure would violate the liveness rule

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
	s.Mixed += o.Mixed
	s.MustSucceed += o.MustSucceed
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

// CountFaults counts the faults of a run.
func (s *Stats) CountFaults(faults []netsim.FaultReport) {
	for i := range faults {
		if faults[i].Touched > 0 {
			s.Faults++
		} else {
			s.Idle++
		}
	}
}

// StatsOf returns the statistics of a run.
func StatsOf(r *lab.Result) Stats {
	s, _ := r.Details.(Stats) // absent if the harness panicked
	return s
}
