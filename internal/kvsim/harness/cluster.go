package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Cluster is the part of a scenario that does not depend on its workload: the nodes, their network and disks, the
// operators and the faults. It is a value, so a copy can be modified freely.
type Cluster struct {
	Name    string
	Servers int // store nodes n1, n2, …; the clients follow as c1, c2, …
	Shards  int // initial number of shards
	Tier    Tier
	// Founders is the number of initial members, which are the first servers and bootstrap the cluster. The others
	// start at a time within Late and join. Zero means all servers.
	Founders int
	Late     netsim.Range
	// ReplicaCount, if not zero, is the number of copies that the operators rely on the cluster to keep; see scaling.go.
	// It equals Core.ReplicaCount, except in the tests that show what happens without that setting.
	ReplicaCount int

	// Core configures the machines. The address, view, shard count and entropy are filled in at each boot.
	Core           core.Config
	Administration AdminWorkload
	Network        netsim.Network
	Links          []netsim.Link   // between regions
	Hosts          []netsim.NodeID // see netsim.Config
	Locations      []view.Location // by server, or nil
	PhysicalHosts  []string        // by server, or nil; see physicalHost
	Shell          ShellSettings
	Disk           netsim.DiskModel
	// SlowDisk replaces Disk in the fraction SlowDisks of the seeds.
	SlowDisk  netsim.DiskModel
	SlowDisks netsim.Ratio

	// Faults generates the fault schedule; a Count of zero means no faults. Targets, Begin and End are filled in.
	Faults netsim.Swarm
	// Lags generates additional faults on the links within each shard, so that replicas fall behind although all
	// nodes are up. Targets, Begin and End are filled in.
	Lags netsim.Swarm

	// FalseSyncs generates additional faults for one random node, whose disk reports syncs that it has not done.
	// Targets, Begin and End are filled in.
	FalseSyncs netsim.Swarm
	// RollsBack puts an earlier image of that node's disk back; see rollback.go.
	RollsBack bool

	// Losses configures the permanent loss of disks or nodes.
	Losses Losses
	// Restores is the fraction of nodes that start with a backup to import. Unless it is zero, at least one node
	// does.
	Restores netsim.Ratio
	// RestoresSnapshot makes these backups the parts of a snapshot of a whole cluster.
	RestoresSnapshot bool
	// RestoresParts numbers the parts of that snapshot; see backup_parts.go.
	RestoresParts bool
	// IsRecovered makes the only backup the result of "kvnode recover".
	IsRecovered bool
	// LatestPartRemedy is the time by which the operator reacts to a wrong part. Zero means half of the fault phase.
	LatestPartRemedy netsim.Time
	// VariesSettings gives each node different settings, some too low for production, and makes its IO layer reuse
	// memory and batch messages.
	VariesSettings bool
	// LosesInitialMembers wipes all initial members of one shard, or removes all initial members.
	LosesInitialMembers bool
	// ReplacesMembers replaces all initial members but one, which is absent meanwhile.
	ReplacesMembers bool
	// HasFixedSchedule marks a scenario whose faults or requests depend on its exact nodes and times, which no modifier
	// may change.
	HasFixedSchedule bool
	// ExtraFaults generates additional faults.
	ExtraFaults []FaultGenerator
	// RollingRestarts is the fraction of seeds in which a rolling restart and slowdowns replace all other faults.
	RollingRestarts netsim.Ratio
	// Upgrades starts the cluster with the configuration of an earlier release; see upgrade.go.
	Upgrades bool
	// LowDisks makes the memory faults of the schedule lower the disk space instead.
	LowDisks bool
	// FewFaults keeps at most two of a run's other faults.
	FewFaults bool
	// HasOwnClocks gives each process of a server its own monotonic clock; see clocks.go.
	HasOwnClocks bool
	// TakesRareBranches lets the seed force rare branches in the machines; see rare_branches.go.
	TakesRareBranches bool
	// ExhaustsRecordBudget makes nodes report that their idempotency records need too much memory; see record_budget.go.
	ExhaustsRecordBudget bool
	// VariesBudget lets the seed choose Core.StoreBytes and the limits for cold values; see cold_values.go.
	VariesBudget bool
	// Storm has an effect only with the modifier of that name.
	Storm StormSettings

	// ShardLogFaultsEnd is the time until which the phases of package protocol can trigger faults.
	ShardLogFaultsEnd netsim.Time

	StartWithin netsim.Time // interval in which the nodes start
	lab.Phases
	// MaxEvents is far more than a healthy run needs. Exceeding it indicates a message storm.
	MaxEvents uint64
	// SampleOneIn, if not zero, runs only one in this many of the checks that read all data of a node.
	SampleOneIn uint64

	// RequiredProbes lists the coverage probes that a sweep must reach, or else be undecided.
	RequiredProbes []core.Probe

	Modifiers []string // names of the applied modifiers
}

// ShellSettings configures the IO layer of the nodes.
type ShellSettings struct {
	CompletionTimeout netsim.Time // see shell.Pages
	EndsPagesEarly    bool        // see shell.Pages
	PausesCollection  bool        // snapshots and restarting watchers delay the collection of tombstones
}

// StandardFaultKinds returns all recoverable fault kinds except disk faults, which have their own scenario.
func StandardFaultKinds() []netsim.FaultKind {
	return slices.DeleteFunc(netsim.RecoverableFaultKinds(), func(k netsim.FaultKind) bool {
		return k == netsim.Tear || k == netsim.FailDisk || k == netsim.FillDisk
	})
}

// NumInitialMembers returns the number of initial members.
func (s *Cluster) NumInitialMembers() int {
	if s.Founders == 0 {
		return s.Servers
	}
	return s.Founders
}

// chooseStartTimes picks the start times of the nodes that join after bootstrap.
func (s *Cluster) chooseStartTimes(seed netsim.Seed) (at []netsim.Time) {
	for i := s.NumInitialMembers(); i < s.Servers; i++ {
		for len(at) < i {
			at = append(at, 0)
		}
		draw := seed.Stream("late", uint64(i))
		at = append(at, draw.Between(s.Late.Min, s.Late.Max))
	}
	return at
}

// ChooseDiskModel picks the disk model for a seed.
func (s *Cluster) ChooseDiskModel(seed netsim.Seed) netsim.DiskModel {
	if s.SlowDisks.Hits(seed.Draw("slow disks")) {
		return s.SlowDisk
	}
	return s.Disk
}

// throttledTime is the additional time to settle for long sequential work: one import per round trip, or one entry of
// the configuration log per sync. It equals 50 of the slowest syncs.
const throttledTime = 20 * second

// ChoosePhases returns the phases of a seed. They are those of the scenario, unless low limits meet a backup or the
// slowest disks, or a lost shard may have to be rebuilt on those disks.
func (s *Cluster) ChoosePhases(seed netsim.Seed) lab.Phases {
	p := s.Phases
	hasSlowestDisks := s.ChooseDiskModel(seed).Sync.Max > LongSync
	isThrottled := s.VariesSettings && (s.Restores.Num > 0 || hasSlowestDisks)
	if isThrottled || s.Tier == Disaster && hasSlowestDisks {
		p.Settled, p.End = p.Settled+throttledTime, p.End+throttledTime
	}
	return p
}

// LongSync is the sync time above which an election and a commit may outlast the timeout of a conditional write.
const LongSync = 200 * netsim.Millisecond
