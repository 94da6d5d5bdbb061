package harness

import (
	"cmp"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Modifier is a class of faults or of operators' actions that can be added to a cluster, whatever its workload.
type Modifier struct {
	Name, Description string
	Apply             func(s *Cluster)
}

// Modifiers lists all modifiers in the order in which they must be applied.
var Modifiers = []Modifier{
	{"administration", "two operators add and remove nodes, and reshard; a node joins late; nodes lose their disks or fail permanently", func(s *Cluster) {
		s.Servers, s.Founders, s.Late = 7, 6, timeRange(4*second, 30*second)
		s.Core.MaxWaiting, s.Core.MaxBuffered, s.Core.ReshardPatience = 30, 8, 6*time.Second
		s.Core.Limits.AdminRequests = 2 // low enough to be reached
		s.Administration = AdminWorkload{
			Clients: 2, Operations: 28, From: 4 * second, To: 58 * second, MinTimeout: second, MaxTimeout: 20 * second,
			InStep: ratio(1, 3), MostShards: 3, LeastMembers: 5,
		}
		s.SetFaults(netsim.Swarm{Count: 12, Kinds: StandardFaultKinds(), Situations: ConfigurationTriggers(), Triggered: ratio(1, 2)})
		s.Lags.Count = 2
		s.Losses = Losses{Wipes: 2, Share: ratio(3, 5), Kills: ratio(1, 2), Alone: ratio(2, 3)}
		s.Phases, s.MaxEvents = PhasesEndingAt(60, 105, 120), 150_000
		if slices.Contains(s.Modifiers, "haste") {
			s.shortenPhases()
		}
		s.RequiredProbes = []core.Probe{
			ProbeReshardStarted, ProbeReshardSwitched, ProbeReshardAborted, probeReshardPending, ProbeMemberJoined, ProbeMemberLeft,
			ProbeLearns, ProbeServes, ProbeRetired, ProbeKilled, probeKilledSealed, probeRoundComplete, ProbeFinalBelow,
			core.ProbeTokenNewer, core.ProbeForwardMoved, core.ProbeSlotsDropped, core.ProbeStreamEnded, core.ProbeConfigurationHanded,
			core.ProbeJoined, core.ProbeExcluded, core.ProbeStartedOver, core.ProbeNoMajority, core.ProbeAdministrationUnknown,
			core.ProbeReshardGivenUp,
		}
	}},
	{"disk-faults", "torn writes, and disks that fail, fill up or are slow, mostly during a write or sync", func(s *Cluster) {
		s.SetFaults(netsim.Swarm{
			Count: 60, Longest: 4 * second, Strongest: 2 * second, Situations: netsim.DiskWriteStages(), Triggered: ratio(2, 3),
			Kinds: kinds{
				netsim.Crash, netsim.Tear, netsim.FailDisk, netsim.FillDisk, netsim.SlowSync, netsim.Pause,
				netsim.Duplicate, netsim.Delay, netsim.Isolate, netsim.Jump,
			},
		})
		s.Disk.Write, s.SlowDisk.Write = timeRange(0, 2*milli), timeRange(0, 50*milli)
		s.RequireProbes(ProbeCrashUnsynced, ProbeTailKept)
	}},
	{"backups", "a third of the nodes start with a backup to import, and faults target the import", func(s *Cluster) {
		s.Restores, s.ExtraFaults = ratio(1, 3), append(s.ExtraFaults, restoreFaults)
		s.RequireProbes(ProbeRestores, core.ProbeImportSuperseded)
	}},
	{"limits", "each node has its own timeouts and very low limits, and its shell reuses buffers and merges messages", func(s *Cluster) {
		s.VariesSettings, s.MaxEvents = true, 2*s.MaxEvents
		s.RequireProbes(core.ProbeForwardTooOld, core.ProbeOverloaded, core.ProbeStreamOverflow)
	}},
	{"haste", "runs are less than half as long: 70 faults of less than a second, and a failure detection timeout of 300 ms", func(s *Cluster) {
		s.shortenPhases()
		s.Core.HeartbeatInterval, s.Core.SuspectAfter = 100*time.Millisecond, 300*time.Millisecond
		s.SlowDisk.Sync.Max, s.Lags = 30*milli, netsim.Swarm{}
		s.SetFaults(netsim.Swarm{
			Count: 70, Longest: second, Strongest: 500 * milli,
			Kinds: kinds{netsim.Isolate, netsim.Block, netsim.Block, netsim.Clog, netsim.Pause, netsim.Pause, netsim.Crash, netsim.Delay},
		})
	}},
	{LyingDisk, "the disk of one node reports syncs that it has not performed, and the node crashes", func(s *Cluster) {
		s.FalseSyncs = netsim.Swarm{
			Count: 14, Kinds: kinds{netsim.FalseSync, netsim.Tear}, Longest: 10 * second, Situations: netsim.DiskWriteStages(), Triggered: ratio(1, 4),
		}
		s.RequireProbes(ProbeDiskLied, core.ProbeRollback, core.ProbeStartedOver)
	}},
	{"wrong-clock", "the clock of one node is off by minutes or hours", func(s *Cluster) {
		s.ExtraFaults = append(s.ExtraFaults, wrongClockFaults)
		s.RequireProbes(core.ProbeClockFloor)
	}},
	{ClockAtBoot, "a minority starts alone, with clocks that are off by up to several weeks", func(s *Cluster) {
		s.ExtraFaults = append(s.ExtraFaults, clockAtBootFaults)
	}},
	{"echoes", "messages are delivered again, up to 8 s later", func(s *Cluster) { s.ExtraFaults = append(s.ExtraFaults, redeliveryFaults) }},
	{"turns", "a quarter of the seeds perform a rolling restart, with slowdowns as the only other faults", func(s *Cluster) {
		s.RollingRestarts = ratio(1, 4)
		s.RequireProbes(ProbeLeft)
	}},
	{"stops", "nodes shut down gracefully, at any time and during other faults; one may get an empty disk", func(s *Cluster) {
		s.ExtraFaults = append(s.ExtraFaults, shutdownFaults)
	}},
	{"losses", "a node loses its disk, or fails permanently", func(s *Cluster) {
		s.Losses = Losses{Wipes: max(1, s.Losses.Wipes), Share: ratio(2, 3), Kills: ratio(1, 1), Alone: ratio(2, 3)}
	}},
	{"memory", "nodes run low on memory, or out of it", func(s *Cluster) { s.ExtraFaults = append(s.ExtraFaults, memoryFaults) }},
	{"stalls", "nodes are paused for longer than the clients' timeout, or their disks hang", func(s *Cluster) { s.ExtraFaults = append(s.ExtraFaults, stallFaults) }},
	{"mishaps", "eight extra faults of the standard kinds, even in a scenario with its own fault schedule", func(s *Cluster) {
		s.ExtraFaults = append(s.ExtraFaults, func(s *Cluster, seed netsim.Seed) netsim.Schedule {
			return s.generateFaults(netsim.Swarm{Count: 8, Kinds: StandardFaultKinds()}, netsim.Seed(seed.Draw("mishaps")), netsim.FirstNodes(s.Servers))
		})
	}},
	{"ambushes", "targeted faults: each waits for one of the scenario's required coverage probes, and hits the node that reaches it", func(s *Cluster) {
		s.ExtraFaults = append(s.ExtraFaults, targetedFaults)
	}},
	{"few-faults", "half of the seeds have no faults and the others at most two, so few exemptions apply", func(s *Cluster) { s.FewFaults = true }},
	{"snapshot", "the cluster starts from a snapshot, and serves no keys until it has imported it; a part that is lost with its disk is restored again", func(s *Cluster) {
		s.Restores, s.RestoresSnapshot = ratio(1, 3), true
	}},
	{"upgrade", "the cluster starts with the configuration of release 0.5.0 or 0.6.0, as after a migration, and upgrades it during the other faults", func(s *Cluster) {
		s.Upgrades = true
	}},
	{"parts", "like snapshot, but a part may be missing, repeated or from another backup, until the operator replaces or accepts it", func(s *Cluster) {
		s.Restores, s.RestoresSnapshot, s.RestoresParts = ratio(1, 1), true, true
		s.ExtraFaults = append(s.ExtraFaults, partRemedyFaults)
	}},
	{
		AutoReplace,
		"the cluster replaces members that stay down; a spare joins late, and nodes die, or fail for long and return",
		enableAutoReplace,
	},
	{LowDisks, "disks run low on space, so that nodes accept deletions but no values; memory faults have this effect instead", func(s *Cluster) {
		s.LowDisks, s.ExtraFaults = true, append(s.ExtraFaults, lowDiskFaults)
	}},
	{Rollback, "a machine returns with an earlier image of its disk, and takes writes before it reaches its peers", func(s *Cluster) {
		s.RollsBack, s.ExtraFaults = true, append(s.ExtraFaults, rollbackFaults)
		s.RequireProbes(ProbeDiskLied, core.ProbeReplicaRepaired)
	}},
	{Storm, "a few patterns of faults repeat in quick succession, often aimed at one class of messages", enableStorm},
	{OwnClocks, "each process has a monotonic clock with its own origin and a rate error of up to 1/1000", enableOwnClocks},
	{
		RareBranches,
		"nodes act before a timer or a limit requires it: they campaign, step down, recover transactions, abort transfers and more",
		enableRareBranches,
	},
	{ColdValues, "nodes have room for few values or none, and load the others from their disks", enableColdValues},
	{ReadFaults, "like cold-values, but loads also stall, hang, fail or return wrong values, and records are damaged", enableReadFaults},
	{
		Safety.String(),
		"the tier of the run: losses that the guarantees do not cover are skipped, and all checks apply",
		func(s *Cluster) { s.Tier = Safety },
	},
	{
		Disaster.String(),
		"the tier of the run, which admits every fault and adds the loss of many disks; the operator may have to recover the cluster",
		enableDisaster,
	},
	{
		Service.String(),
		"the tier of the run: a minority stays broken, and the other nodes must serve; only for the mixed scenarios",
		func(s *Cluster) { s.Tier = Service },
	},
}

// SwarmShare returns the share of the swarm's seeds of a tier that get a modifier, regardless of their workload and
// other modifiers. ok is false for the modifiers that each workload picks in its own way.
func SwarmShare(modifier string, tier Tier) (share netsim.Ratio, ok bool) {
	var byTier [3]uint32 // of 20 seeds, for service, safety and disaster
	switch modifier {
	case Storm:
		byTier = [3]uint32{4, 5, 2}
	case OwnClocks:
		byTier = [3]uint32{10, 10, 10}
	case ClockAtBoot:
		byTier = [3]uint32{0, 3, 0}
	case RareBranches:
		byTier = [3]uint32{0, 10, 5}
	case ColdValues:
		byTier = [3]uint32{10, 7, 7}
	case ReadFaults:
		byTier = [3]uint32{0, 5, 5}
	case LyingDisk:
		byTier = [3]uint32{0, 0, 7}
	case Rollback:
		byTier = [3]uint32{0, 0, 6}
	case tier.String():
		byTier = [3]uint32{20, 20, 20}
	case Service.String(), Safety.String(), Disaster.String():
	default:
		return netsim.Ratio{}, false
	}
	return ratio(byTier[tier-Service], 20), true
}

// Shorthands for the scenario tables.
const (
	second = netsim.Second
	milli  = netsim.Millisecond
)

type kinds = []netsim.FaultKind

func ratio(num, den uint32) netsim.Ratio { return netsim.Ratio{Num: num, Den: den} }

func timeRange(least, most netsim.Time) netsim.Range { return netsim.Range{Min: least, Max: most} }

// SetFaults replaces the standard faults. If s has non-standard faults, they are merged with the new ones, and their
// count, length and strength are kept if they are shorter faults.
func (s *Cluster) SetFaults(with netsim.Swarm) {
	if old := s.Faults; old.Count > 0 && !slices.Equal(old.Kinds, StandardFaultKinds()) {
		with.Kinds, with.Situations = slices.Concat(with.Kinds, old.Kinds), slices.Concat(with.Situations, old.Situations)
		with.Triggered = cmp.Or(with.Triggered, old.Triggered)
		if old.Longest != 0 && (with.Longest == 0 || old.Longest < with.Longest) {
			with.Count, with.Longest, with.Strongest = old.Count, old.Longest, old.Strongest
		}
	}
	s.Faults = with
}

// RequireProbes adds coverage probes that a sweep must reach.
func (s *Cluster) RequireProbes(probes ...core.Probe) {
	for _, probe := range probes {
		if !slices.Contains(s.RequiredProbes, probe) {
			s.RequiredProbes = append(s.RequiredProbes, probe)
		}
	}
}

// shortenPhases gives s the short phases of the modifier "haste", and fits operator requests and late starts into them.
func (s *Cluster) shortenPhases() {
	s.Phases, s.MaxEvents = PhasesEndingAt(20, 34, 42), max(s.MaxEvents, 200_000)
	a := &s.Administration
	a.To, a.MaxTimeout, s.Late.Max = min(a.To, 19*second), min(a.MaxTimeout, 5*second), min(s.Late.Max, 8*second)
}

// PhasesEndingAt returns the phases that end at the given times, in seconds.
func PhasesEndingAt(heals, settles, ends netsim.Time) lab.Phases {
	return lab.Phases{ChaosEnd: heals * second, Settled: settles * second, End: ends * second}
}
