package httpnode

import (
	"fmt"
	"net"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// The kinds of problem of a node's clock, settings, identity and data.
const (
	problemWrongClock         core.ProblemKind = "wrong-clock"
	problemClockLead          core.ProblemKind = "clock-lead"
	problemMisspelledLocation core.ProblemKind = "misspelled-location"
	problemCertificateExpiry  core.ProblemKind = "certificate-expiry"
	problemBadCredentials     core.ProblemKind = "bad-credentials"
	problemClone              core.ProblemKind = "clone"
	problemDataLost           core.ProblemKind = "data-lost"
)

// maxClockLead is the lead of the newest write at which the state machine raises an alarm.
const maxClockLead = time.Minute

// snapshotStats is like engine.snapshotStats, and adds the problems that the engine does not know.
func (n *Node) snapshotStats() statsSnapshot {
	s := n.engine.snapshotStats()
	address := n.Address()
	add := func(kind core.ProblemKind, member, text string) {
		s.problems = append(s.problems, ProblemStatus{Kind: kind, Member: member, Text: text})
	}
	if s.probes[core.ProbeStartedEmpty] > 0 {
		add(problemDataLost, address, "a shard has lost all its replicas, and "+address+" has started it without a complete copy; "+
			"restore a backup, and restart that node to end this report")
	}
	s.diskCheck = n.engine.diskCheck(false)
	damage := describeDiskDamage(s.diskCheck, address)
	if damage != "" {
		add(problemDiskDamaged, address, damage)
	}
	for _, mistake := range n.placement.current() {
		add(problemMisspelledLocation, "", mistake)
	}
	if n.guard.IsRenewalOverdue(time.Now()) {
		end := n.guard.CertificateExpiry().UTC().Format("2006-01-02 15:04 UTC")
		add(problemCertificateExpiry, address, fmt.Sprintf("the certificate of %s is valid only until %s; renew it", address, end))
	}
	if fault := n.guard.Fault(); fault != "" {
		add(problemBadCredentials, address, fmt.Sprintf("%s %s; its log has the details", address, fault))
	}
	for _, clone := range n.receiver.Clones() {
		host, _, _ := net.SplitHostPort(clone.Remote) // empty if the connection has no such address
		add(problemClone, clone.Address, fmt.Sprintf("a process at %s ran as %s with a copy of its data directory, and has exited; do not start it again", host, clone.Address))
	}
	s.problems = n.appendReversedLinks(s.problems)
	return s
}

// clockProblems returns the problems of the clock of the node at address.
func (s *statsSnapshot) clockProblems(address string) (problems []ProblemStatus) {
	if s.ClockError != 0 {
		direction := "ahead of"
		if s.ClockError < 0 {
			direction = "behind"
		}
		text := fmt.Sprintf("the clock of %s is %v %s the clocks of other nodes; synchronize it", address, s.ClockError.Abs().Round(time.Second), direction)
		problems = append(problems, ProblemStatus{Kind: problemWrongClock, Member: address, Text: text})
	}
	if s.ClockDispute != 0 {
		text := fmt.Sprintf("the clocks that %s can reach differ by %v, so it refuses leases and other commands with a time to live; "+
			"synchronize them, or start the missing nodes", address, s.ClockDispute.Round(time.Second))
		problems = append(problems, ProblemStatus{Kind: problemWrongClock, Text: text})
	}
	if s.TimeUnknown {
		text := fmt.Sprintf("%s reaches too few of the members' clocks to know the time, so its shard refuses commands with a time to live, "+
			"and after a restart also idempotency keys without a deadline and transactions across shards; "+
			"start the missing nodes, or synchronize the clocks if all are up", address)
		problems = append(problems, ProblemStatus{Kind: problemWrongClock, Text: text})
	}
	if s.ClockLead >= maxClockLead {
		text := fmt.Sprintf("the newest write is %v ahead of the clock of %s, so plain writes and idempotency keys expire late; "+
			"a clock is or was wrong", s.ClockLead.Round(time.Second), address)
		problems = append(problems, ProblemStatus{Kind: problemClockLead, Text: text})
	}
	return problems
}
