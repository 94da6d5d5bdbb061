package invariants

import (
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// Release 0.4.0 had scenarios, and a modifier, whose clients also sent transactions and used counters, sets and leases.
// The mixed scenarios have replaced them, but their capsules still run. Their values do not identify writes, so no
// checker can judge the history, and only the node rules and the write rules apply.

// releasedModifier is the modifier that added such requests to any scenario.
const releasedModifier = "changes"

// releasedRows are those scenarios, as far as a capsule does not override them.
var releasedRows = []Row{
	{Name: "changes", Of: "standard+deletions", tune: func(s *Scenario) { s.Core.MaxWaiting = 30 }},
	{Name: "transfers", Of: "standard+administration+haste", tune: func(s *Scenario) {
		c := &s.Core
		c.HeartbeatInterval, c.SuspectAfter = 400*time.Millisecond, 1200*time.Millisecond
		c.DependencyWait, c.ForwardTimeout, c.RetryInterval = 2*time.Second, time.Second, 500*time.Millisecond
		c.AdministrationWait, c.ReshardPatience, c.CopyPause, c.KeepTombstones = 3*time.Second, 3*time.Second, 20*time.Millisecond, false
		s.Servers, s.Founders, s.StartWithin, s.Phases = 6, 0, second/2, harness.PhasesEndingAt(9, 18, 23)
		s.Workload.Clients, s.Administration.Clients, s.Audits = 20, 1, 0
	}},
	{Name: "changes-membership", Of: "changes+administration+turns"},
	{Name: "changes-disks", Of: "changes+disk-faults"},
	{Name: "changes-rolling", Of: "rolling+deletions"},
	{Name: "changes-clocks", Of: "changes+wrong-clock"},
	{Name: "changes-limited", Of: "changes+limits"},
}

// releasedKeys are the keys of their requests.
var releasedKeys = strings.Fields("xa0 xa1 xa2 xa3 xb0 xb1 xb2 xc0 xc1 xc2 xg0 xg1 xg2 xl0 xl1 xm0 xm4 xm5 xr0 xr1 xs0 xt0 xt1 xt2 xt3")

// IsRemovedScenario reports whether a name includes a scenario or a modifier that only earlier releases have.
func IsRemovedScenario(name string) bool {
	parts := strings.Split(name, "+")
	return slices.Contains(parts, releasedModifier) || slices.ContainsFunc(releasedRows, func(row Row) bool { return row.Name == parts[0] })
}

// RemovedScenario returns a scenario that can replay the capsules of a name for which IsRemovedScenario is true.
func RemovedScenario(name string) (Scenario, error) {
	parts := strings.Split(name, "+")
	parts = append(parts[:1], slices.DeleteFunc(parts[1:], func(part string) bool { return part == releasedModifier })...)
	if parts[0] == SwarmName { // no capsule names it
		parts[0] = rows[0].Name
	}
	s, err := findScenarioIn(slices.Concat(rows, releasedRows), strings.Join(parts, "+"))
	s.Name, s.MaxEvents, s.SendsChanges = name, 3*s.MaxEvents, true
	s.Workload.Names = slices.Concat(s.Workload.keys(), releasedKeys)
	return s, err
}

// uncheckedHistory names the checks that such a run omits.
const uncheckedHistory = "the history, because the scenario has been removed: only the node rules and the write rules were checked"
