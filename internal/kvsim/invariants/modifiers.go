package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Modifier is a scenario modifier: a feature or a class of faults that can be added to any scenario.
type Modifier struct {
	Name      string `json:"name"`
	Says      string `json:"says"`
	faultFree bool   // adds no faults, so rules that depend on the base scenario's faults still apply
	frequency uint32 // the swarm picks it in this many of 12 seeds
	apply     func(s *Scenario)
}

// modifiers are applied in this order, regardless of the order in which they are named.
var modifiers = []Modifier{
	{"administration", "two operators add and remove nodes, and reshard; a node joins late; nodes lose their disks or fail permanently", false, 3, func(s *Scenario) {
		s.Servers, s.Founders, s.Late = 7, 6, timeRange(4*second, 30*second)
		s.Core.MaxWaiting, s.Core.MaxBuffered, s.Core.ReshardPatience = 30, 8, 6*time.Second
		s.Core.Limits.AdminRequests = 2 // low enough to be reached
		s.Administration = AdminWorkload{
			Clients: 2, Operations: 28, From: 4 * second, To: 58 * second, MinTimeout: second, MaxTimeout: 20 * second,
			InStep: ratio(1, 3), MostShards: 3, LeastMembers: 5,
		}
		s.setFaults(netsim.Swarm{Count: 12, Kinds: standardFaultKinds(), Situations: configurationTriggers(), Triggered: ratio(1, 2)})
		s.Lags.Count = 2
		s.Losses = Losses{Wipes: 2, Share: ratio(3, 5), Kills: ratio(1, 2), Alone: ratio(2, 3)}
		s.Phases, s.MaxEvents = phasesEndingAt(60, 105, 120), 150_000
		if slices.Contains(s.Modifiers, "haste") {
			s.shortenPhases()
		}
		s.RequiredProbes = []core.Probe{
			probeReshardStarted, probeReshardSwitched, probeReshardAborted, probeReshardPending, probeMemberJoined, probeMemberLeft,
			probeLearns, probeServes, probeRetired, probeKilled, probeKilledSealed, probeRoundComplete, probeFinalBelow,
			core.ProbeTokenNewer, core.ProbeForwardMoved, core.ProbeSlotsDropped, core.ProbeStreamEnded, core.ProbeConfigurationHanded,
			core.ProbeJoined, core.ProbeExcluded, core.ProbeStartedOver, core.ProbeNoMajority, core.ProbeAdministrationUnknown,
			core.ProbeReshardGivenUp,
		}
	}},
	{"disk-faults", "torn writes, and disks that fail, fill up or are slow, mostly during a write or sync", false, 2, func(s *Scenario) {
		s.setFaults(netsim.Swarm{
			Count: 60, Longest: 4 * second, Strongest: 2 * second, Situations: netsim.DiskWriteStages(), Triggered: ratio(2, 3),
			Kinds: kinds{
				netsim.Crash, netsim.Tear, netsim.FailDisk, netsim.FillDisk, netsim.SlowSync, netsim.Pause,
				netsim.Duplicate, netsim.Delay, netsim.Isolate, netsim.Jump,
			},
		})
		s.Disk.Write, s.SlowDisk.Write = timeRange(0, 2*milli), timeRange(0, 50*milli)
		s.requireProbes(probeCrashUnsynced, probeTailKept)
	}},
	{"deletions", "clients delete more keys, and nodes collect tombstones, which they otherwise keep forever", true, 4, func(s *Scenario) {
		s.Core.KeepTombstones = false
		s.Core.ChunkBytes, s.Core.CopyBytes = 100, 500 // forces state transfers to be split
		s.Workload.Puts = ratio(28, 100)
		s.requireProbes(core.ProbeCollected)
	}},
	{"conditions", "half of the keys, including the hottest, get only conditional writes; half of those are locks with a TTL", true, 4, func(s *Scenario) {
		s.Workload.Conditional, s.Workload.Puts = s.Workload.Keys/2, ratio(40, 100)
		s.MaxEvents *= 2
		s.requireProbes(core.ProbeConditionUnmet, core.ProbeConditionUnknown, core.ProbeConditionHandedOn, core.ProbeMandateLost)
	}},
	{"quorums", "half of the writes wait for a majority of the replicas, or for all", true, 4, func(s *Scenario) {
		s.Workload.Confirmed = ratio(1, 2)
		s.requireProbes(core.ProbeConfirming, core.ProbeUnconfirmed)
	}},
	{"expiry", "most values have a TTL of a few seconds", true, 4, func(s *Scenario) {
		s.Workload.Puts, s.Workload.Expiring = ratio(45, 100), ratio(3, 5)
		s.requireProbes(core.ProbeExpired)
	}},
	{"listings", "half of the time, clients list keys page by page, read a snapshot of several keys, or watch", true, 3, func(s *Scenario) {
		s.Workload.Listing = ratio(1, 2)
		s.MaxEvents *= 2
		s.requireProbes(probeNextPage)
	}},
	{"watches", "half of the time, clients watch keys, and may block until the next event", true, 3, func(s *Scenario) {
		s.Workload.Watches = s.Workload.Listing.Num == 0 // with listings, only a quarter are watches
		s.Workload.Listing, s.Workload.Waiting = ratio(1, 2), ratio(1, 2)
		s.MaxEvents *= 2
		s.requireProbes(probePageCloses, probeWaitsForChange)
	}},
	{"backups", "a third of the nodes start with a backup to import, and faults target the import", false, 3, func(s *Scenario) {
		s.Restores, s.ExtraFaults = ratio(1, 3), append(s.ExtraFaults, restoreFaults)
		s.requireProbes(probeRestores, core.ProbeImportSuperseded)
	}},
	{"limits", "each node has its own timeouts and very low limits, and its shell reuses buffers and merges messages", false, 2, func(s *Scenario) {
		s.VariesSettings, s.MaxEvents = true, 2*s.MaxEvents
		s.requireProbes(core.ProbeForwardTooOld, core.ProbeOverloaded, core.ProbeStreamOverflow)
	}},
	{"haste", "runs are less than half as long: 70 faults of less than a second, and a failure detection timeout of 300 ms", false, 2, func(s *Scenario) {
		s.shortenPhases()
		s.Workload.Operations, s.Workload.To, s.Workload.MaxTimeout = 500, 18*second, 3*second
		s.Workload.MinTimeout = min(s.Workload.MinTimeout, second)
		s.Core.HeartbeatInterval, s.Core.SuspectAfter = 100*time.Millisecond, 300*time.Millisecond
		if s.Workload.Waiting.Num > 0 { // no watch may still be waiting when the cluster must be settled
			s.Core.DependencyWait = 2 * time.Second
		}
		s.SlowDisk.Sync.Max, s.Lags = 30*milli, netsim.Swarm{}
		s.setFaults(netsim.Swarm{
			Count: 70, Longest: second, Strongest: 500 * milli,
			Kinds: kinds{netsim.Isolate, netsim.Block, netsim.Block, netsim.Clog, netsim.Pause, netsim.Pause, netsim.Crash, netsim.Delay},
		})
	}},
	{"lying-disk", "the disk of one node reports syncs that it has not performed, and the node crashes", false, 1, func(s *Scenario) {
		s.FalseSyncs = netsim.Swarm{
			Count: 14, Kinds: kinds{netsim.FalseSync, netsim.Tear}, Longest: 10 * second, Situations: netsim.DiskWriteStages(), Triggered: ratio(1, 4),
		}
		s.requireProbes(probeDiskLied, core.ProbeRollback, core.ProbeStartedOver)
	}},
	{"wrong-clock", "the clock of one node is off by minutes or hours", false, 2, func(s *Scenario) {
		s.ExtraFaults = append(s.ExtraFaults, wrongClockFaults)
		s.requireProbes(core.ProbeClockFloor)
	}},
	{"echoes", "messages are delivered again, up to 8 s later", false, 2, func(s *Scenario) { s.ExtraFaults = append(s.ExtraFaults, redeliveryFaults) }},
	{"turns", "a quarter of the seeds perform a rolling restart, with slowdowns as the only other faults", false, 4, func(s *Scenario) {
		s.RollingRestarts = ratio(1, 4)
		s.requireProbes(probeLeft)
	}},
	{"variety", "clients send every form of request that the HTTP API accepts: unusual keys, values, tokens, conditions and listings, and cluster queries", true, 4, func(s *Scenario) {
		s.Workload.Variety, s.Workload.Listing = true, cmp.Or(s.Workload.Listing, ratio(1, 6))
		s.MaxEvents *= 2
		s.requireProbes(core.ProbeBadMAC)
	}},
	{"stops", "nodes shut down gracefully, at any time and during other faults; one may get an empty disk", false, 3, func(s *Scenario) {
		s.ExtraFaults = append(s.ExtraFaults, shutdownFaults)
	}},
	{"losses", "a node loses its disk, or fails permanently", false, 2, func(s *Scenario) {
		s.Losses = Losses{Wipes: max(1, s.Losses.Wipes), Share: ratio(2, 3), Kills: ratio(1, 1), Alone: ratio(2, 3)}
	}},
	{"memory", "nodes run low on memory, or out of it", false, 2, func(s *Scenario) { s.ExtraFaults = append(s.ExtraFaults, memoryFaults) }},
	{"stalls", "nodes are paused for longer than the clients' timeout, or their disks hang", false, 1, func(s *Scenario) { s.ExtraFaults = append(s.ExtraFaults, stallFaults) }},
	{"mishaps", "eight extra faults of the standard kinds, even in a scenario with its own fault schedule", false, 2, func(s *Scenario) {
		s.ExtraFaults = append(s.ExtraFaults, func(s *Scenario, seed netsim.Seed) netsim.Schedule {
			return s.generateFaults(netsim.Swarm{Count: 8, Kinds: standardFaultKinds()}, netsim.Seed(seed.Draw("mishaps")), netsim.FirstNodes(s.Servers))
		})
	}},
	{"ambushes", "targeted faults: each waits for one of the scenario's required coverage probes, and hits the node that reaches it", false, 4, func(s *Scenario) {
		s.ExtraFaults = append(s.ExtraFaults, targetedFaults)
	}},
	{"few-faults", "half of the seeds have no faults and the others at most two, so few exemptions apply", false, 3, func(s *Scenario) { s.FewFaults = true }},
	{"snapshot", "if no disks are lost, the cluster starts from a snapshot, and serves no keys until it has imported it", false, 1, func(s *Scenario) {
		s.Restores, s.RestoresSnapshot = ratio(1, 3), true
	}},
}

// Shorthands for the scenario tables.
const (
	second = netsim.Second
	milli  = netsim.Millisecond
)

type kinds = []netsim.FaultKind

func ratio(num, den uint32) netsim.Ratio { return netsim.Ratio{Num: num, Den: den} }

func timeRange(least, most netsim.Time) netsim.Range { return netsim.Range{Min: least, Max: most} }

// phasesEndingAt returns the phases that end at the given times, in seconds.
func phasesEndingAt(heals, settles, ends netsim.Time) lab.Phases {
	return lab.Phases{ChaosEnd: heals * second, Settled: settles * second, End: ends * second}
}

// shortenPhases gives s the short phases of the modifier "haste", and fits operator requests and late starts into them.
func (s *Scenario) shortenPhases() {
	s.Phases, s.MaxEvents = phasesEndingAt(20, 34, 42), max(s.MaxEvents, 200_000)
	a := &s.Administration
	a.To, a.MaxTimeout, s.Late.Max = min(a.To, 19*second), min(a.MaxTimeout, 5*second), min(s.Late.Max, 8*second)
}

// setFaults replaces the standard faults. If s has non-standard faults, they are merged with the new ones, and their
// count, length and strength are kept if they are shorter faults.
func (s *Scenario) setFaults(with netsim.Swarm) {
	if old := s.Faults; old.Count > 0 && !slices.Equal(old.Kinds, standardFaultKinds()) {
		with.Kinds, with.Situations = slices.Concat(with.Kinds, old.Kinds), slices.Concat(with.Situations, old.Situations)
		with.Triggered = cmp.Or(with.Triggered, old.Triggered)
		if old.Longest != 0 && (with.Longest == 0 || old.Longest < with.Longest) {
			with.Count, with.Longest, with.Strongest = old.Count, old.Longest, old.Strongest
		}
	}
	s.Faults = with
}

// requireProbes adds coverage probes that a sweep must reach.
func (s *Scenario) requireProbes(probes ...core.Probe) {
	for _, probe := range probes {
		if !slices.Contains(s.RequiredProbes, probe) {
			s.RequiredProbes = append(s.RequiredProbes, probe)
		}
	}
}

// applyModifiers applies the named modifiers and appends their names to the scenario's name.
func (s *Scenario) applyModifiers(names []string) error {
	var known []string
	for _, a := range modifiers {
		known = append(known, a.Name)
	}
	for i, name := range names {
		switch {
		case !slices.Contains(known, name):
			return fmt.Errorf("kvsim: unknown scenario modifier %q (known: %s)", name, strings.Join(known, ", "))
		case slices.Contains(names[:i], name):
			return fmt.Errorf("kvsim: modifier %s is given twice", name)
		case slices.Contains(s.Modifiers, name):
			return fmt.Errorf("kvsim: scenario %s already includes modifier %s", s.Name, name)
		case s.checkModifier(name) != nil:
			return s.checkModifier(name)
		}
	}
	for _, a := range modifiers {
		if !slices.Contains(names, a.Name) {
			continue
		}
		a.apply(s)
		s.Name, s.Modifiers = s.Name+"+"+a.Name, append(s.Modifiers, a.Name)
		if !a.faultFree { // see UncheckedRules
			s.DiskHangTolerance, s.MaxLateWriteDelay, s.ExpiryTolerance, s.Linearizable = 0, 0, 0, s.Linearizable && s.Servers == 1
		}
	}
	return nil
}

// checkModifier returns an error if the named modifier cannot be applied to s.
func (s *Scenario) checkModifier(name string) error {
	switch {
	case s.Servers == 1 && slices.Contains([]string{"quorums", "turns", "lying-disk", "losses"}, name):
		return fmt.Errorf("kvsim: scenario %s has one node, but modifier %s needs at least two", s.Name, name)
	case name == "stalls" && s.ChaosEnd < 20*second:
		return fmt.Errorf("kvsim: the fault phase of scenario %s is too short for modifier %s, which needs 20 s", s.Name, name)
	case s.HasFixedSchedule && slices.Contains([]string{"haste", "administration", "few-faults"}, name):
		return fmt.Errorf("kvsim: scenario %s has a fixed schedule of node failures, which modifier %s would change", s.Name, name)
	}
	return nil
}

// UncheckedRules returns the names of the rules that are checked in the base scenario but not with these modifiers,
// because they assume that only the base scenario's faults occur.
func (s *Scenario) UncheckedRules() (names []string) {
	name, _, _ := strings.Cut(s.Name, "+")
	row, err := ScenarioNamed(name)
	for _, r := range rules {
		if err == nil && r.only != nil && r.only(&row) && !r.only(s) {
			names = append(names, r.name)
		}
	}
	if row.Linearizable && !s.Linearizable {
		names = append(names, Linearizability)
	}
	return names
}

// Modifiers returns all scenario modifiers.
func Modifiers() []Modifier { return slices.Clone(modifiers) }
