package invariants

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Scenario is everything that determines a run except the seed. It is a value, so a copy can be modified freely.
type Scenario struct {
	Name    string
	Servers int // store nodes n1, n2, …; the clients follow as c1, c2, …
	Shards  int // initial number of shards
	// Founders is the number of initial members, which are the first servers and bootstrap the cluster. The others
	// start at a time within Late and join. Zero means all servers.
	Founders int
	Late     netsim.Range

	// Core configures the machines. The address, view, shard count and entropy are filled in at each boot.
	Core           core.Config
	Workload       Workload
	Administration AdminWorkload
	Network        netsim.Network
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

	// Losses configures the permanent loss of disks or nodes.
	Losses Losses
	// Restores is the fraction of nodes that start with a backup to import. Unless it is zero, at least one node
	// does.
	Restores netsim.Ratio
	// RestoresSnapshot makes these backups the parts of a snapshot of a whole cluster.
	RestoresSnapshot bool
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
	// MaxLateWriteDelay is how long a write may still take effect after its client has disconnected. If zero, this is
	// not checked, and clients keep their connections after a timeout unless another setting closes them (see
	// disconnectsOnTimeout).
	MaxLateWriteDelay netsim.Time
	// ExpiryTolerance is how much earlier or later than its time to live a key may expire. If zero, hybrid logical time
	// decides.
	ExpiryTolerance netsim.Time
	// DiskHangTolerance is how long nodes may take to route around a node whose disk hangs. If zero, this is not
	// checked.
	DiskHangTolerance netsim.Time
	// ExtraFaults generates additional faults.
	ExtraFaults []faultGenerator
	// RollingRestarts is the fraction of seeds in which a rolling restart and slowdowns replace all other faults.
	RollingRestarts netsim.Ratio
	// FewFaults keeps at most two of a run's other faults.
	FewFaults bool

	StartWithin netsim.Time // interval in which the nodes start
	lab.Phases
	// MaxEvents is far more than a healthy run needs. Exceeding it indicates a message storm.
	MaxEvents uint64
	Audits    int // audit reads with earlier tokens per client; zero also disables audit writes

	Linearizable bool // check the history for linearizability

	// RequiredProbes lists the coverage probes that a sweep must reach, or else be undecided.
	RequiredProbes []core.Probe

	Modifiers []string // names of the applied modifiers
}

// Standard returns the scenario against which every change is tested. It is the base of all others.
func Standard() Scenario {
	return Scenario{
		Name:    "standard",
		Servers: 6,
		Shards:  2,
		Core: core.Config{
			HeartbeatInterval: time.Second,
			SuspectAfter:      3 * time.Second,
			DependencyWait:    8 * time.Second,
			ForwardTimeout:    3 * time.Second,
			RetryInterval:     time.Second,
			// Shorter than the time between the last repair and the audit.
			AdministrationWait: 5 * time.Second,
			// Small, so that the limits are reached.
			MaxWaiting:  5,
			MaxBuffered: 4,
			ChunkBytes:  300,
			// Long, so that much can happen between two parts of a state transfer.
			CopyPause:      150 * time.Millisecond,
			KeepTombstones: true, // see the deletions modifier
		},
		Workload: Workload{
			Clients:    6,
			Operations: 300,
			Keys:       10,
			From:       2500 * milli,
			To:         58 * second,
			MinTimeout: second,
			MaxTimeout: 12 * second,

			Gets:         ratio(50, 100),
			Puts:         ratio(40, 100),
			AtFavourite:  ratio(30, 100),
			Hot:          ratio(40, 100),
			InStep:       ratio(1, 2),
			Follows:      ratio(1, 2),
			ForgetsToken: ratio(3, 100),
			SendsBoth:    ratio(1, 10),
		},
		Network: netsim.Network{
			Latency:   timeRange(200*netsim.Microsecond, 15*milli),
			Jitter:    4 * milli,
			Duplicate: ratio(1, 100),
			Reorder:   true,
		},
		Disk:        netsim.DiskModel{Sync: timeRange(200*netsim.Microsecond, 12*milli)},
		SlowDisk:    netsim.DiskModel{Sync: timeRange(2*milli, 400*milli)},
		SlowDisks:   ratio(2, 5),
		StartWithin: 2 * second,
		Faults:      netsim.Swarm{Count: 16, Kinds: standardFaultKinds(), Situations: exchangeTriggers()},
		Lags: netsim.Swarm{
			Count: 4, Kinds: []netsim.FaultKind{netsim.Delay, netsim.Reorder, netsim.Clog},
			Longest: 30 * second, Strongest: 3 * second,
		},
		Phases:    phasesEndingAt(60, 80, 90),
		MaxEvents: 60_000,
		Audits:    6,
		RequiredProbes: []core.Probe{
			probeCrashUnsynced, core.ProbeForwardDuplicate, core.ProbeReplyUnexpected, core.ProbeForwardRetried, core.ProbeForwardUnknown,
			core.ProbeForwardWaiting, core.ProbeShardDown, core.ProbeParked, core.ProbeParkedTwice, core.ProbeUnsatisfied, core.ProbeOverloaded,
			core.ProbeProxied, core.ProbeProxyUncovered, core.ProbeStreamGap, core.ProbeStreamRepeated, core.ProbeStreamHeld, core.ProbeStreamOverflow,
			core.ProbePullOverwritten, core.ProbePullOtherSource, core.ProbeInstallCovered, core.ProbeInstallOvertaken, core.ProbeClockFloor,
			core.ProbeConcurrentResolved, core.ProbePeerDown, core.ProbePeerReturned,
		},
	}
}

// standardFaultKinds returns all recoverable fault kinds except disk faults, which have their own scenario.
func standardFaultKinds() []netsim.FaultKind {
	return slices.DeleteFunc(netsim.RecoverableFaultKinds(), func(k netsim.FaultKind) bool {
		return k == netsim.Tear || k == netsim.FailDisk || k == netsim.FillDisk
	})
}

// nodeNames returns the names of the simulated nodes: servers, then clients.
func (s *Scenario) nodeNames() []string {
	names := make([]string, 0, s.Servers+s.Workload.Clients)
	for i := range s.Servers {
		names = append(names, fmt.Sprintf("n%d", i+1))
	}
	for i := range s.Workload.Clients + s.Administration.Clients {
		names = append(names, fmt.Sprintf("c%d", i+1))
	}
	return names
}

// numInitialMembers returns the number of initial members.
func (s *Scenario) numInitialMembers() int {
	if s.Founders == 0 {
		return s.Servers
	}
	return s.Founders
}

// chooseStartTimes picks the start times of the nodes that join after bootstrap.
func (s *Scenario) chooseStartTimes(seed netsim.Seed) (at []netsim.Time) {
	for i := s.numInitialMembers(); i < s.Servers; i++ {
		for len(at) < i {
			at = append(at, 0)
		}
		draw := seed.Stream("late", uint64(i))
		at = append(at, draw.Between(s.Late.Min, s.Late.Max))
	}
	return at
}

// Plan appends the operations for a seed, sorted by client and then by time.
func (s *Scenario) Plan(seed netsim.Seed, into []Operation) []Operation {
	first := len(into)
	into = s.Workload.Plan(seed, s.Servers, s.Workload.keys(), into)
	into = s.Administration.Plan(seed, s.Workload.Clients, s.Servers, into)
	s.diversifyRequests(seed, into[first:])
	return s.planForgettingScenario(seed, s.planReplacement(seed, into))
}

// chooseDiskModel picks the disk model for a seed.
func (s *Scenario) chooseDiskModel(seed netsim.Seed) netsim.DiskModel {
	if s.SlowDisks.Hits(seed.Draw("slow disks")) {
		return s.SlowDisk
	}
	return s.Disk
}

// throttledTime is the additional time to settle for work that low limits make sequential: one import per round trip,
// or one entry of the configuration log per sync. It equals 50 of the slowest syncs.
const throttledTime = 20 * second

// choosePhases returns the phases of a seed. They are those of the scenario, unless low limits meet a backup or the
// slowest disks.
func (s *Scenario) choosePhases(seed netsim.Seed) lab.Phases {
	p := s.Phases
	if s.VariesSettings && (s.Restores.Num > 0 || s.chooseDiskModel(seed).Sync.Max > longSync) {
		p.Settled, p.End = p.Settled+throttledTime, p.End+throttledTime
	}
	return p
}
