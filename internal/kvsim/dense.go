package kvsim

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// dense has much happen in a short time: faults last less than a second, and nodes that are as quick to miss each other have to
// agree again and again.
func dense(s Scenario) Scenario {
	s.Phases = lab.Phases{ChaosEnd: 20 * netsim.Second, Settled: 34 * netsim.Second, End: 42 * netsim.Second}
	s.Workload.Operations = 500
	s.Workload.From, s.Workload.To = 2500*netsim.Millisecond, 18*netsim.Second
	s.Workload.MaxTimeout = 3 * netsim.Second
	s.Core.HeartbeatInterval, s.Core.SuspectAfter = 100*time.Millisecond, 300*time.Millisecond
	s.SlowDisk.Sync.Max = 30 * netsim.Millisecond
	s.Lags = netsim.Swarm{}
	s.Faults = netsim.Swarm{
		Count: 70, Longest: netsim.Second, Strongest: 500 * netsim.Millisecond,
		Kinds: []netsim.FaultKind{netsim.Isolate, netsim.Block, netsim.Block, netsim.Clog, netsim.Pause, netsim.Pause, netsim.Crash, netsim.Delay},
	}
	s.MaxEvents = 200_000
	return s
}

// Contended has all clients want two keys, which are written under conditions only, while their three owners lose sight of each other.
func Contended() Scenario {
	s := dense(conditional(Standard(), "contended"))
	s.Servers, s.Shards = 3, 1
	s.Workload.Clients, s.Workload.Keys, s.Workload.Conditional = 5, 2, 2
	s.Workload.Gets, s.Workload.Puts = netsim.Ratio{Num: 15, Den: 100}, netsim.Ratio{Num: 75, Den: 100}
	s.Workload.Hot, s.Workload.InStep = netsim.Ratio{Num: 90, Den: 100}, netsim.Ratio{Num: 3, Den: 4}
	s.Faults.Situations = probeNames([]core.Probe{core.ProbeMandateSought, core.ProbeConditionHandedOn, core.ProbeConditionUnmet, core.ProbePeerDown})
	s.Faults.Triggered = netsim.Ratio{Num: 1, Den: 2}
	s.Promises = probeNames([]core.Probe{
		core.ProbeConditionUnmet, core.ProbeConditionUnknown, core.ProbeConditionHandedOn, core.ProbeConditionAnew, core.ProbeMandateLost,
	})
	return withTurns(s)
}

// Watching has clients follow the changes of two shards, and delete as much as they write.
func Watching() Scenario {
	s := dense(collecting(Standard(), "watching"))
	s.Servers, s.Shards = 4, 2
	s.Workload.Clients, s.Workload.Keys = 6, 12
	s.Workload.Listing, s.Workload.Watches, s.Workload.Waiting = netsim.Ratio{Num: 1, Den: 2}, true, netsim.Ratio{Num: 1, Den: 2}
	s.Workload.Gets, s.Workload.Puts = netsim.Ratio{Num: 10, Den: 100}, netsim.Ratio{Num: 50, Den: 100}
	s.Workload.Expiring = netsim.Ratio{Num: 1, Den: 4}
	s.Core.Limits.Changes = 2
	s.Core.DependencyWait = 2 * time.Second // and half of that for the next change, so that some wait in vain
	s.Promises = append(probeNames([]core.Probe{core.ProbeCollected, core.ProbeExpired}), ProbePageCloses, ProbeWaitsForChange)
	return withTurns(s)
}

// Paging has clients read pages, or begin to follow all keys, while others write the same few keys: what the shards tell comes one key
// after the other.
func Paging() Scenario {
	s := dense(collecting(Standard(), "paging"))
	s.Servers, s.Shards = 4, 2
	s.Workload.Keys = 8
	s.Workload.Listing, s.Workload.Forgetful = netsim.Ratio{Num: 1, Den: 2}, true
	s.Workload.Gets, s.Workload.Puts = netsim.Ratio{Num: 10, Den: 100}, netsim.Ratio{Num: 60, Den: 100}
	s.Workload.InStep = netsim.Ratio{Num: 9, Den: 10}
	s.Network.Latency.Max = 30 * netsim.Millisecond
	s.Core.HeartbeatInterval, s.Core.SuspectAfter = 200*time.Millisecond, 800*time.Millisecond
	s.Core.ChunkBytes, s.Core.Limits.Changes = 1, 1
	s.Faults.Count = 20
	s.Promises = []string{string(core.ProbeCollected), ProbeNextPage, ProbePageCloses}
	return s
}
