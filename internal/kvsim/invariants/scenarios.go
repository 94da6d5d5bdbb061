package invariants

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Row is an entry in the scenario table. To add a scenario, add a row.
type Row struct {
	Name    string            `json:"name"`
	Of      string            `json:"of"`    // an earlier row plus modifiers, such as "standard+deletions"
	Seeds   int               `json:"seeds"` // number of seeds that "make seeds" runs; if zero, only hunts run it
	Purpose string            `json:"purpose"`
	tune    func(s *Scenario) // applied after the modifiers; may be nil
}

// Rows returns the scenario table.
func Rows() []Row { return slices.Clone(rows) }

// A row has a nonzero Seeds count if it finds a planted bug that no other row finds ("make scorecard ROWS=1") or, like
// "disks", is the only one with some kind of fault. Changing any value of a released row changes its digests and
// invalidates its capsules.
var rows = []Row{
	{"standard", "", 300, "the default test for any code change: all transient faults except disk faults", nil},
	{"restarts", "standard", 0, "state that must survive a restart: 60 short faults, such as crashes, late messages and clock jumps", func(s *Scenario) {
		s.Faults = netsim.Swarm{
			Count: 60, Longest: 5 * second, Strongest: 3 * second,
			Kinds: kinds{netsim.Crash, netsim.Duplicate, netsim.Reorder, netsim.Delay, netsim.Clog, netsim.Loss, netsim.Skew, netsim.Jump},
		}
		s.Lags, s.SlowDisks, s.Core.ChunkBytes, s.Workload.Colliding = netsim.Swarm{}, netsim.Ratio{}, 100, true
		s.RequiredProbes = []core.Probe{
			harness.ProbeCrashUnsynced, core.ProbeForwardDuplicate, core.ProbeReplyUnexpected, core.ProbePullRestarted, core.ProbeClockFloor, core.ProbePeerReturned,
		}
	}},
	{"single", "standard", 0, "a control for the linearizability check: a single node must pass it in every seed", func(s *Scenario) {
		s.Servers, s.Shards, s.Core.MaxWaiting = 1, 1, 0
		s.Workload.Operations, s.Workload.MaxTimeout = 200, 4*second // no other node can respond while it is down
		s.Faults.Kinds = kinds{netsim.Pause, netsim.Slow, netsim.Crash, netsim.Stop, netsim.Skew, netsim.Jump, netsim.Freeze, netsim.SlowSync}
		s.Lags, s.Linearizable = netsim.Swarm{}, true
		s.RequiredProbes = []core.Probe{harness.ProbeCrashUnsynced, core.ProbeClockFloor}
	}},
	{"situations", "standard", 0, "rare interleavings: half of the faults are triggered by a coverage probe", func(s *Scenario) {
		s.Faults.Kinds, s.Faults.Triggered = append(s.Faults.Kinds, netsim.Stop), ratio(1, 2)
	}},
	{"disks", "standard+disk-faults", 150, "recovery from the disk after a crash", func(s *Scenario) {
		s.Lags, s.Core.ChunkBytes = netsim.Swarm{}, 100
		s.RequiredProbes = []core.Probe{harness.ProbeCrashUnsynced, harness.ProbeTailKept, core.ProbeForwardDuplicate, core.ProbeCopySplit, core.ProbePeerReturned}
	}},
	{"lying", "standard+lying-disk", 90, "the guarantees that remain after a disk reports a false sync", func(s *Scenario) {
		s.Lags.Count, s.RequiredProbes = 2, []core.Probe{harness.ProbeDiskLied, core.ProbeRollback, core.ProbeStartedOver}
	}},
	{"membership", "standard+administration+turns", 150, "joins, permanent node failures and reshards", nil},
	{"disks-membership", "standard+administration+disk-faults", 0, "durability of the configuration log", func(s *Scenario) {
		s.Faults.Count, s.Faults.Situations, s.Losses = 40, slices.Concat(netsim.DiskWriteStages(), harness.ConfigurationTriggers()), harness.Losses{}
		s.RequiredProbes = []core.Probe{
			harness.ProbeCrashUnsynced, harness.ProbeTailKept, harness.ProbeReshardStarted, harness.ProbeReshardSwitched, harness.ProbeReshardAborted, harness.ProbeMemberJoined,
			harness.ProbeMemberLeft, harness.ProbeLearns, harness.ProbeServes, harness.ProbeRetired,
		}
	}},
	{"replaced", "standard+administration", 60, "an initial member returns after all members that it knew were removed, wiped or killed", func(s *Scenario) {
		s.Servers, s.Founders, s.Shards, s.Late, s.ReplacesMembers, s.HasFixedSchedule = 6, 3, 1, timeRange(7*second, 26*second), true, true
		s.Workload.Operations, s.Workload.To = 150, 38*second
		s.Administration = harness.AdminWorkload{Clients: 1, MostShards: 1, LeastMembers: 2}
		s.Faults.Count, s.Lags.Count, s.Losses, s.Phases = 4, 0, harness.Losses{}, harness.PhasesEndingAt(40, 80, 95)
		s.RequiredProbes = []core.Probe{harness.ProbeMemberJoined, harness.ProbeMemberLeft, harness.ProbeLearns, harness.ProbeServes, harness.ProbeKilled}
	}},
	{"limited", "standard+administration+limits", 40, "full queues and buffers, low memory, and reuse of buffers", func(s *Scenario) {
		s.Workload.Keys, s.Workload.Confirmed, s.Workload.Expiring = 16, ratio(1, 4), ratio(1, 4)
		s.Faults.Count, s.Faults.Strongest, s.Losses.Share.Num, s.MaxEvents = 16, 3*second, 1, 400_000
		s.Faults.Kinds = append(harness.StandardFaultKinds(), netsim.FillDisk, netsim.ShortMemory, netsim.FillMemory)
		s.RequiredProbes = []core.Probe{core.ProbeForwardTooOld, core.ProbeOverloaded, core.ProbeStreamOverflow, harness.ProbeCompacted, harness.ProbeLongCopy}
	}},
	{"forgetting", "standard+administration", 0, "all initial members of a shard lose their disks during a state transfer, or all initial members are removed and killed", func(s *Scenario) {
		s.Servers, s.Founders, s.Shards, s.Late, s.LosesInitialMembers, s.HasFixedSchedule = 9, 4, 2, timeRange(3*second, 7*second), true, true
		s.Core.ChunkBytes, s.Workload.Operations, s.Workload.To = 60, 200, 48*second
		s.Administration = harness.AdminWorkload{Clients: 1, MostShards: 2, LeastMembers: 4}
		s.Faults.Count, s.Lags.Count, s.Losses, s.Phases, s.MaxEvents = 5, 0, harness.Losses{}, harness.PhasesEndingAt(50, 95, 110), 300_000
		s.RequiredProbes = []core.Probe{
			core.ProbeStartedEmpty, harness.ProbeCopyingSource, harness.ProbeShardForgot, harness.ProbeViewGone, harness.ProbeMemberJoined, harness.ProbeMemberLeft, harness.ProbeServes, core.ProbeExcluded,
		}
	}},
	{"collecting", "standard+administration+deletions", 0, "deleted keys must stay deleted after their tombstones are collected", func(s *Scenario) { s.RequireProbes(core.ProbeCopyWithheld) }},
	{"collecting-disks", "disks-membership+deletions", 0, "tombstone collection, with crashes at any disk write", nil},
	{"collecting-lying", "lying+deletions", 0, "a disk loses a tombstone that all other nodes have collected", nil},
	{"collecting-forgetting", "forgetting+deletions", 0, "a shard loses writes that all its replicas had when tombstones were collected", nil},
	{"confirming", "standard+deletions+quorums", 0, "durability of quorum writes when a node loses its disk", func(s *Scenario) {
		s.Losses, s.MaxEvents = harness.Losses{Wipes: 1, Share: ratio(4, 5), Alone: ratio(2, 3)}, 100_000
		s.RequiredProbes = []core.Probe{core.ProbeConfirming, core.ProbeUnconfirmed, core.ProbeCollected, harness.ProbeFinalBelow}
	}},
	{"expiring", "standard+administration+deletions+expiry", 0, "key expiry, as each client sees it, under clock skew", nil},
	{"rolling", "standard", 0, "rolling restarts, in which nodes may also get an empty disk", func(s *Scenario) {
		s.ExtraFaults, s.Faults, s.Lags, s.HasFixedSchedule = []harness.FaultGenerator{harness.RollingRestartFaults}, s.SlowdownFaults(), netsim.Swarm{}, true
		s.Core.MaxWaiting, s.Core.MaxBuffered = 0, 0          // leave only one reason for a request to fail
		s.Core.ChunkBytes, s.Core.CopyPause = 60, time.Second // make state transfers slow
		s.Workload.Keys, s.Workload.To, s.Workload.MinTimeout, s.Workload.Confirmed = 40, 108*second, 6*second, ratio(1, 4)
		s.Phases, s.MaxEvents = harness.PhasesEndingAt(110, 140, 150), 150_000
		s.RequiredProbes = []core.Probe{harness.ProbeReady, harness.ProbeLeft, harness.ProbeLearns, harness.ProbeServes}
	}},
	{"rolling-three", "rolling", 0, "rolling restarts of three nodes: each shutdown leaves a bare quorum", func(s *Scenario) { s.Servers, s.Shards = 3, 1 }},
	{"rolling-two", "rolling", 0, "rolling restarts of two nodes: a lost disk removes half of the votes, and the other node decides alone", func(s *Scenario) {
		s.Servers, s.Shards, s.Workload.Confirmed = 2, 1, netsim.Ratio{}
	}},
	{"rolling-quorums", "rolling+conditions+quorums+listings", 60, "the cost of a rolling restart for requests that need several nodes", nil},
	{"abandoned", "standard", 90, "late writes: nodes are paused, clients disconnect, and other clients write the same keys", func(s *Scenario) {
		s.MaxLateWriteDelay, s.ExtraFaults, s.Faults, s.Lags = 3*second, []harness.FaultGenerator{harness.PauseFaults}, netsim.Swarm{}, netsim.Swarm{} // no clock faults
		s.Workload.Keys, s.Workload.Gets, s.Workload.Puts = 4, ratio(35, 100), ratio(60, 100)
		s.Workload.MinTimeout, s.Workload.MaxTimeout = 300*milli, 3*second
		s.Core.MaxWaiting, s.Core.MaxBuffered = 0, 0
		s.RequiredProbes = []core.Probe{core.ProbePeerDown, core.ProbePeerReturned, core.ProbeForwardUnknown}
	}},
	{"clocks", "standard+expiry+wrong-clock", 90, "key expiry when one clock is wrong and all others agree", configureOneWrongClock},
	{"hanging", "standard", 60, "disks hang for 3 to 15 s, one at a time, and the other nodes must keep serving", func(s *Scenario) {
		s.DiskHangTolerance, s.ExtraFaults, s.Lags, s.SlowDisks = 5*second, []harness.FaultGenerator{harness.DiskHangFaults}, netsim.Swarm{}, netsim.Ratio{}
		s.Workload.MinTimeout, s.Core.MaxWaiting, s.Core.MaxBuffered = 6*second, 0, 0
		s.Faults = netsim.Swarm{Count: 6, Strongest: 200 * milli, Kinds: kinds{netsim.Delay, netsim.Reorder, netsim.Duplicate, netsim.Slow}}
		s.RequiredProbes = []core.Probe{core.ProbeForwardRetried}
	}},
	{"listing", "standard+administration+deletions+expiry+listings+watches+turns", 60, "order, completeness and tokens of listing pages during ownership changes", func(s *Scenario) {
		s.Workload.Keys, s.Workload.Puts, s.Workload.Hot = 24, ratio(40, 100), ratio(1, 10)
		s.Workload.Expiring, s.Workload.Lasting, s.MaxEvents = ratio(1, 4), ratio(1, 2), 250_000
		s.RequiredProbes = []core.Probe{core.ProbeCollected, core.ProbeExpired, harness.ProbeReshardSwitched, harness.ProbeNextPage, harness.ProbePageAnew, harness.ProbeLeft}
	}},
	{"crowded", "standard+administration+deletions+quorums+expiry+listings", 0, "20 keys in two slots: state transfers and pages split a slot, and TTLs change", func(s *Scenario) {
		w := &s.Workload
		w.Names = strings.Fields("k1 k0 k28 k585 k2167 k2222 k2283 k3053 k3318 k3356 k3360 k3766 k5310 k6995 k41 k3196 k3631 k4174 k4394 k8760")
		w.Keys, w.Puts, w.Hot, w.Confirmed = len(w.Names), ratio(40, 100), ratio(1, 5), ratio(1, 3)
		w.Expiring, w.Lasting, w.Listing = ratio(2, 3), ratio(1, 2), ratio(1, 5)
		s.RequiredProbes = []core.Probe{core.ProbeCollected, core.ProbeExpired, core.ProbeConfirming, core.ProbeUnconfirmed, harness.ProbeReshardSwitched, harness.ProbeNextPage}
	}},
	{"sparse", "standard+administration+deletions", 0, "reshards with too few nodes, and an invited node that never starts", func(s *Scenario) {
		s.Founders, s.ExtraFaults, s.Losses = 5, []harness.FaultGenerator{harness.LastNodeNeverStarts}, harness.Losses{}
		s.Administration.Operations, s.Administration.LeastMembers = 40, 4
		s.RequiredProbes = []core.Probe{harness.ProbeReshardStarted, harness.ProbeReshardSwitched, harness.ProbeMemberJoined, harness.ProbeMemberLeft, harness.ProbeInvitedInVain, harness.ProbeTooFew}
	}},
	{"roomless", "standard+administration+listings", 0, "memory fills up during a state transfer or catch-up, and the dropped writes must be sent again", func(s *Scenario) {
		s.Workload.Keys, s.Workload.Puts, s.Workload.Listing = 16, ratio(40, 100), ratio(1, 5)
		s.Core.ChunkBytes, s.Workload.Colliding, s.Losses.Kills, s.MaxEvents = 60, true, netsim.Ratio{}, 150_000
		s.Faults = netsim.Swarm{
			Count: 20, Longest: 8 * second, Triggered: ratio(2, 3),
			Kinds: kinds{netsim.FillMemory, netsim.FillMemory, netsim.ShortMemory, netsim.Delay, netsim.Crash},
			Situations: harness.ProbeNames(harness.ProbeLearns, harness.ProbeReshardStarted, harness.ProbeReshardSwitched, core.ProbeStreamGap, core.ProbePeerReturned,
				core.ProbeInstallOvertaken),
		}
		s.RequiredProbes = []core.Probe{harness.ProbeReshardSwitched, harness.ProbeLearns, harness.ProbeServes, core.ProbeStreamGap}
	}},
	{"clocks-forgetting", "standard+expiry", 0, "a node with a slow clock loses its disk, and with it every stored timestamp", func(s *Scenario) {
		configureOneWrongClock(s)
		s.ExtraFaults, s.Faults.Count, s.Core.KeepTombstones = []harness.FaultGenerator{harness.SlowClockAndWipeFaults}, 3, false
		s.RequiredProbes = []core.Probe{core.ProbeExpired, harness.ProbeKilled, harness.ProbeServes}
	}},
	{"restoring", "standard+expiry+backups", 60, "backup imports and concurrent client writes, while nodes are removed or wiped", func(s *Scenario) {
		s.Founders, s.Late, s.MaxEvents = 5, timeRange(4*second, 30*second), 100_000
		s.Core.MaxWaiting, s.Core.MaxBuffered, s.Core.RetryInterval, s.Core.ReshardPatience = 0, 0, 2*time.Second, 6*time.Second
		s.Workload.Puts, s.Workload.Expiring = ratio(40, 100), ratio(1, 5)
		s.Administration = harness.AdminWorkload{ // while imports are in progress
			Clients: 1, Operations: 16, From: 3 * second, To: 30 * second, MinTimeout: second, MaxTimeout: 20 * second, MostShards: 2, LeastMembers: 4,
		}
		s.Losses = harness.Losses{Wipes: 1, Share: ratio(1, 4), Alone: ratio(2, 3)}
		s.RequiredProbes = []core.Probe{harness.ProbeRestores, core.ProbeImportSuperseded, core.ProbeImportFailed, core.ProbeExpired, harness.ProbeCrashUnsynced}
	}},
	{"collecting-restoring", "restoring+deletions", 0, "tombstones must be kept while initial members import backups", func(s *Scenario) {
		s.Founders, s.Late = 0, netsim.Range{}
	}},
	{"conditional", "standard+deletions+conditions", 120, "conditional writes race to replace the same value, while faults target the leader of the log", func(s *Scenario) {
		s.Servers, s.MaxEvents = 5, 200_000 // shards of three and two nodes
		w := &s.Workload
		w.Conditional, w.Gets, w.Puts, w.Hot, w.InStep = 2, ratio(25, 100), ratio(70, 100), ratio(70, 100), ratio(3, 4)
		// Other nodes take over while the old leader is still retrying, on disks fast enough for an election.
		s.Core.HeartbeatInterval, s.Core.SuspectAfter, s.Core.RetryInterval = 400*time.Millisecond, 1200*time.Millisecond, 2*time.Second
		s.Lags.Longest, s.SlowDisk.Sync.Max = 10*second, 100*milli
		s.Faults = netsim.Swarm{
			Count: 40, Longest: 6 * second, Strongest: 2 * second, Situations: harness.CommandTriggers(), Triggered: ratio(1, 2),
			Kinds: kinds{netsim.Isolate, netsim.Block, netsim.Clog, netsim.Pause, netsim.Crash, netsim.Skew, netsim.Delay, netsim.Reorder, netsim.Duplicate},
		}
		s.RequiredProbes = slices.DeleteFunc(s.RequiredProbes, func(p core.Probe) bool { return p == core.ProbeProxyUncovered })
	}},
	{"conditional-membership", "membership+deletions+conditions", 0, "conditional writes during ownership changes and disk losses", nil},
	{"conditional-disks", "disks-membership+deletions+conditions", 0, "conditional writes, with crashes at any disk write", nil},
	{"contended", "standard+deletions+conditions+haste+turns", 300, "two of three nodes compete to lead the log, while clients contend for two keys", func(s *Scenario) {
		s.Servers, s.Shards, s.Faults.Situations, s.Faults.Triggered = 3, 1, harness.CommandTriggers(), ratio(1, 2)
		w := &s.Workload
		w.Clients, w.Keys, w.Conditional, s.Core.Limits.Contended = 5, 2, 2, 1
		w.Gets, w.Puts, w.Hot, w.InStep = ratio(15, 100), ratio(75, 100), ratio(90, 100), ratio(3, 4)
		s.RequiredProbes = []core.Probe{
			core.ProbeConditionUnmet, core.ProbeConditionUnknown, core.ProbeConditionHandedOn, core.ProbeMandateLost, harness.ProbeLeft,
			core.ProbeConditionQueued, core.ProbeTurnMissed,
		}
	}},
	{"watching", "standard+deletions+expiry+watches+haste+turns", 150, "a watcher's copy must have no missing or stale keys", func(s *Scenario) {
		s.Servers, s.Workload.Keys, s.Core.Limits.Changes = 4, 12, 2
		s.Workload.Gets, s.Workload.Puts, s.Workload.Expiring = ratio(10, 100), ratio(50, 100), ratio(1, 4)
		s.RequiredProbes = []core.Probe{core.ProbeCollected, core.ProbeExpired, harness.ProbePageCloses, harness.ProbeWaitsForChange, harness.ProbeLeft}
	}},
	{"paging", "standard+deletions+listings+haste", 40, "a key changes between two parts of a page: nodes send one key at a time, on slower links", func(s *Scenario) {
		s.Servers, s.Faults.Count, s.Network.Latency.Max = 4, 20, 30*milli
		w := &s.Workload
		w.Keys, w.Forgetful, w.Gets, w.Puts, w.InStep = 8, true, ratio(10, 100), ratio(60, 100), ratio(9, 10)
		s.Core.HeartbeatInterval, s.Core.SuspectAfter = 200*time.Millisecond, 800*time.Millisecond
		s.Core.ChunkBytes, s.Core.Limits.Changes = 1, 1
		s.RequiredProbes = []core.Probe{core.ProbeCollected, harness.ProbeNextPage, harness.ProbePageCloses}
	}},
	{"hurried", "standard+administration+deletions+haste+echoes", 40, "late messages arrive for a former member, incarnation or owner", func(s *Scenario) {
		s.Servers, s.Founders, s.Late = 6, 5, timeRange(second, 8*second)
		s.Workload.Clients, s.Workload.Operations = 5, 300
		c, a := &s.Core, &s.Administration
		c.HeartbeatInterval, c.SuspectAfter = 200*time.Millisecond, 600*time.Millisecond
		c.DependencyWait, c.ForwardTimeout, c.RetryInterval = 2*time.Second, time.Second, 300*time.Millisecond
		c.AdministrationWait, c.ReshardPatience, c.CopyPause = 3*time.Second, 1500*time.Millisecond, 50*time.Millisecond
		a.Operations, a.LeastMembers, a.From, a.To, a.MinTimeout, a.MaxTimeout = 40, 4, 3*second, 19*second, 500*milli, 5*second
		s.Faults.Count, s.Faults.Situations, s.Faults.Triggered = 30, harness.ConfigurationTriggers(), ratio(1, 2)
		s.Faults.Kinds = kinds{netsim.Isolate, netsim.Block, netsim.Clog, netsim.Pause, netsim.Crash, netsim.Delay, netsim.Reorder}
		s.RequiredProbes = []core.Probe{core.ProbeCollected, core.ProbeForeignMessage, harness.ProbeReshardSwitched, harness.ProbeMemberJoined, harness.ProbeMemberLeft, harness.ProbeKilled}
	}},
}

// configureOneWrongClock configures a scenario in which all clocks but one agree, so that each key's expiry time is
// known. The tolerance is the time that nodes need to identify the wrong clock.
func configureOneWrongClock(s *Scenario) {
	w := &s.Workload
	w.Keys, w.Expiring, w.Lasting = 16, ratio(9, 10), ratio(1, 2)
	w.To = 48 * second   // short-lived values expire before the cluster must be settled
	w.Hot = ratio(1, 10) // otherwise most values are overwritten before they expire
	s.ExpiryTolerance, s.Lags, s.Core.MaxWaiting, s.Core.MaxBuffered = 10*second, netsim.Swarm{}, 0, 0
	s.Faults = netsim.Swarm{Count: 4, Strongest: second, Kinds: kinds{netsim.Delay, netsim.Reorder, netsim.Crash, netsim.Isolate}}
	s.RequiredProbes = []core.Probe{core.ProbeExpired, core.ProbeClockFloor}
}

// ScenarioNamed returns the scenario with the given name. The name is that of a row of the scenario table, optionally
// followed by modifiers, as in "lying+conditions+turns".
func ScenarioNamed(name string) (Scenario, error) { return findScenarioIn(rows, name) }

func findScenarioIn(rows []Row, name string) (Scenario, error) {
	parts := strings.Split(name, "+")
	at := slices.IndexFunc(rows, func(row Row) bool { return row.Name == parts[0] })
	switch {
	case at < 0 && slices.ContainsFunc(modifiers, func(a Modifier) bool { return a.Name == parts[0] }):
		return Scenario{}, fmt.Errorf("kvsim: %s is a scenario modifier; append it to a scenario, as in standard+%s", parts[0], name)
	case at < 0:
		return Scenario{}, fmt.Errorf("kvsim: unknown scenario %q (known: %s, %s)", parts[0], strings.Join(ScenarioNames()[:min(len(rows), len(ScenarioNames()))], ", "), SwarmName)
	}
	s, err := Standard(), error(nil)
	if row := &rows[at]; at > 0 {
		if s, err = findScenarioIn(rows[:at], row.Of); err != nil {
			return Scenario{}, fmt.Errorf("kvsim: base of scenario %s: %w", row.Name, err)
		}
		if s.Name = row.Name; row.tune != nil {
			row.tune(&s)
		}
	}
	err = s.applyModifiers(parts[1:])
	return s, err
}

// ScenarioNames returns the names of all rows.
func ScenarioNames() (names []string) {
	for _, row := range rows {
		names = append(names, row.Name)
	}
	return names
}
