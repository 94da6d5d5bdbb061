package kvsim

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Scenario is everything about a run but its seed. Scenarios are values: change a copy at will.
type Scenario struct {
	Name    string
	Servers int // store nodes n1, n2, …; the clients follow as c1, c2, …
	Shards  int // in the beginning
	// Founders are the first of the servers, which form the store; the others come at a time from Late
	// and join. Zero: all of them.
	Founders int
	Late     netsim.Range

	// Core configures the machines; address, view, shards and entropy are filled in per boot.
	Core           core.Config
	Workload       Workload
	Administration Administration
	Network        netsim.Network
	Disk           netsim.DiskModel
	// SlowDisk takes the place of Disk in that share of the seeds.
	SlowDisk  netsim.DiskModel
	SlowDisks netsim.Ratio

	// Faults draws the schedule; a Count of zero means none at all. Targets, Begin and End are
	// filled in.
	Faults netsim.Swarm
	// Lags draws more of them for the links within each shard: replicas that fall behind although
	// everybody is up. Targets, Begin and End are filled in.
	Lags netsim.Swarm

	// Liar draws more of them for one node, which the seed draws: its disk says that it wrote what it did not.
	// Targets, Begin and End are filled in.
	Liar netsim.Swarm

	// Losses are of the memory of nodes, or of nodes.
	Losses Losses
	// Restores is the share of the nodes that begin with a backup to import; one does at least, unless it is zero.
	Restores netsim.Ratio
	// Varies has each node differ in its settings, some of them too low for real use, and its shell do what shells may.
	Varies bool
	// Forgets has a shard lose all its founders' memory, or all founders go.
	Forgets bool
	// Replaces has all founders replaced but one, which is away meanwhile.
	Replaces bool
	// Planned says that faults or requests are planned for these nodes and times, which no addition may change.
	Planned bool
	// GivenUp is how long after its client has gone a write may still be made; zero: nobody looks at that, and clients
	// that give up keep their connections.
	GivenUp netsim.Time
	// Tolerance is how much earlier or later a key may be gone than its time to live says; zero: hybrid times decide.
	Tolerance netsim.Time
	// Hanging is how long nodes may take to do without one whose disk hangs; zero: nobody looks at that.
	Hanging netsim.Time
	// More draw further faults.
	More []faultGenerator
	// Turns is the share of the seeds that have stops in turns, and slowness, in the place of all other faults.
	Turns netsim.Ratio
	// FewFaults has a run keep two of its other faults at most.
	FewFaults bool

	StartWithin netsim.Time // how far apart the nodes start
	lab.Phases
	// MaxEvents is far more than a healthy run needs: beyond it, messages breed messages.
	MaxEvents uint64
	Audits    int // reads with collected tokens per client in the audit, before its writes; zero: neither

	Linearizable bool // the history is judged as if there were one copy of everything

	// Reaches are the situations that a sweep of this scenario must reach, or it decides nothing.
	Reaches []core.Probe

	Has []string // the names of its additions
}

// Standard is the scenario that every change is judged by, and the base of all others.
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
			// Shorter than what is left between the last repair and the audit.
			AdministrationWait: 5 * time.Second,
			// Small, so that the limits are met.
			MaxWaiting:  5,
			MaxBuffered: 4,
			ChunkBytes:  300,
			// Long, so that much happens between two parts.
			CopyPause:      150 * time.Millisecond,
			KeepTombstones: true, // see the addition deletions
		},
		Workload: Workload{
			Clients:    6,
			Operations: 300,
			Keys:       10,
			From:       2500 * milli,
			To:         58 * second,
			MinTimeout: second,
			MaxTimeout: 12 * second,

			Gets:         share(50, 100),
			Puts:         share(40, 100),
			AtFavourite:  share(30, 100),
			Hot:          share(40, 100),
			InStep:       share(1, 2),
			Follows:      share(1, 2),
			ForgetsToken: share(3, 100),
			SendsBoth:    share(1, 10),
		},
		Network: netsim.Network{
			Latency:   within(200*netsim.Microsecond, 15*milli),
			Jitter:    4 * milli,
			Duplicate: share(1, 100),
			Reorder:   true,
		},
		Disk:        netsim.DiskModel{Sync: within(200*netsim.Microsecond, 12*milli)},
		SlowDisk:    netsim.DiskModel{Sync: within(2*milli, 400*milli)},
		SlowDisks:   share(2, 5),
		StartWithin: 2 * second,
		Faults:      netsim.Swarm{Count: 16, Kinds: standardFaultKinds(), Situations: exchangeTriggers()},
		Lags: netsim.Swarm{
			Count: 4, Kinds: []netsim.FaultKind{netsim.Delay, netsim.Reorder, netsim.Clog},
			Longest: 30 * second, Strongest: 3 * second,
		},
		Phases:    phases(60, 80, 90),
		MaxEvents: 60_000,
		Audits:    6,
		Reaches: []core.Probe{
			probeCrashUnsynced, core.ProbeForwardDuplicate, core.ProbeReplyUnexpected, core.ProbeForwardRetried, core.ProbeForwardUnknown,
			core.ProbeForwardWaiting, core.ProbeShardDown, core.ProbeParked, core.ProbeParkedTwice, core.ProbeUnsatisfied, core.ProbeOverloaded,
			core.ProbeProxied, core.ProbeProxyUncovered, core.ProbeStreamGap, core.ProbeStreamRepeated, core.ProbeStreamHeld, core.ProbeStreamOverflow,
			core.ProbePullOverwritten, core.ProbePullOtherSource, core.ProbeInstallCovered, core.ProbeInstallOvertaken, core.ProbeClockFloor,
			core.ProbeConcurrentResolved, core.ProbePeerDown, core.ProbePeerReturned,
		},
	}
}

// standardFaultKinds are all that nodes get over, but those of disks, which have a scenario of their own.
func standardFaultKinds() []netsim.FaultKind {
	return slices.DeleteFunc(netsim.Recoverable(), func(k netsim.FaultKind) bool {
		return k == netsim.Tear || k == netsim.FailDisk || k == netsim.FillDisk
	})
}

// names lists the nodes of the world: servers, then clients.
func (s *Scenario) names() []string {
	names := make([]string, 0, s.Servers+s.Workload.Clients)
	for i := range s.Servers {
		names = append(names, fmt.Sprintf("n%d", i+1))
	}
	for i := range s.Workload.Clients + s.Administration.Clients {
		names = append(names, fmt.Sprintf("c%d", i+1))
	}
	return names
}

// founders is the number of the servers that form the store.
func (s *Scenario) founders() int {
	if s.Founders == 0 {
		return s.Servers
	}
	return s.Founders
}

// startAt draws when the nodes come that do not form the store.
func (s *Scenario) startAt(seed netsim.Seed) (at []netsim.Time) {
	for i := s.founders(); i < s.Servers; i++ {
		for len(at) < i {
			at = append(at, 0)
		}
		draw := seed.Stream("late", uint64(i))
		at = append(at, draw.Between(s.Late.Min, s.Late.Max))
	}
	return at
}

// Plan appends the operations of a seed, sorted by client and then by time.
func (s *Scenario) Plan(seed netsim.Seed, into []Operation) []Operation {
	first := len(into)
	into = s.Workload.Plan(seed, s.Servers, s.Workload.keys(), into)
	into = s.Administration.Plan(seed, s.Workload.Clients, s.Servers, into)
	s.diversify(seed, into[first:])
	if hasTxns(s) {
		into = append(into[:first], s.planTxns(seed, into[first:])...)
	}
	return s.planForgetting(seed, s.planReplacement(seed, into))
}

// disk draws the disks of a seed.
func (s *Scenario) disk(seed netsim.Seed) netsim.DiskModel {
	if s.SlowDisks.Hits(seed.Draw("slow disks")) {
		return s.fitLeases(s.SlowDisk)
	}
	return s.Disk
}
