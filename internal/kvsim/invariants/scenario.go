package invariants

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Scenario is everything that determines a run except the seed. It is a value, so a copy can be modified freely.
type Scenario struct {
	harness.Cluster
	Workload Workload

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

	Audits int // audit reads with earlier tokens per client; zero also disables audit writes

	SendsChanges bool // see released_scenarios.go
	Linearizable bool // check the history for linearizability
}

// Standard returns the scenario against which every change is tested. It is the base of all others.
func Standard() Scenario {
	cluster := harness.Cluster{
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
		Faults:      netsim.Swarm{Count: 16, Kinds: harness.StandardFaultKinds(), Situations: harness.ExchangeTriggers()},
		Lags: netsim.Swarm{
			Count: 4, Kinds: []netsim.FaultKind{netsim.Delay, netsim.Reorder, netsim.Clog},
			Longest: 30 * second, Strongest: 3 * second,
		},
		Phases:    harness.PhasesEndingAt(60, 80, 90),
		MaxEvents: 60_000,
		Shell:     harness.ShellSettings{CompletionTimeout: completionTimeout, EndsPagesEarly: true},
		RequiredProbes: []core.Probe{
			harness.ProbeCrashUnsynced, core.ProbeForwardDuplicate, core.ProbeReplyUnexpected, core.ProbeForwardRetried, core.ProbeForwardUnknown,
			core.ProbeForwardWaiting, core.ProbeShardDown, core.ProbeParked, core.ProbeParkedTwice, core.ProbeUnsatisfied, core.ProbeOverloaded,
			core.ProbeProxied, core.ProbeProxyUncovered, core.ProbeStreamGap, core.ProbeStreamRepeated, core.ProbeStreamHeld, core.ProbeStreamOverflow,
			core.ProbePullOverwritten, core.ProbePullOtherSource, core.ProbeInstallCovered, core.ProbeInstallOvertaken, core.ProbeClockFloor,
			core.ProbeConcurrentResolved, core.ProbePeerDown, core.ProbePeerReturned,
		},
	}
	return Scenario{
		Cluster: cluster, Audits: 6,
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
	}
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

// Plan appends the operations for a seed, sorted by client and then by time.
func (s *Scenario) Plan(seed netsim.Seed, into []Operation) []Operation {
	first := len(into)
	into = s.Workload.Plan(seed, s.Servers, s.Workload.keys(), into)
	into = appendAdminOperations(into, s.Administration.Plan(seed, s.Workload.Clients, s.Servers))
	s.diversifyRequests(seed, into[first:])
	return appendAdminOperations(into, s.PlanReplacements(seed, s.Workload.Clients))
}

// completionTimeout is how long a page waits for the writes that its values depend on.
const completionTimeout = 2 * netsim.Second
