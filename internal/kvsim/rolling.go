package kvsim

import (
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Rolling restarts all nodes in turns, as an update does: each is stopped in order, and may lose its disk then. The next one
// follows as soon as the last one calls itself ready, or a while later.
func Rolling() Scenario {
	s := Standard()
	s.Name = "rolling"
	s.More = turns{}
	s.Core.MaxWaiting, s.Core.MaxBuffered = 0, 0          // whoever fails should do so for one reason only
	s.Core.ChunkBytes, s.Core.CopyPause = 60, time.Second // who copies is not done at once
	s.Workload.Keys = 40
	s.Workload.To = 108 * netsim.Second
	s.Workload.MinTimeout = 6 * netsim.Second
	s.Workload.Confirmed = netsim.Ratio{Num: 1, Den: 4}
	s.Faults = s.slowness()
	s.Lags = netsim.Swarm{}
	s.Phases = lab.Phases{ChaosEnd: 110 * netsim.Second, Settled: 140 * netsim.Second, End: 150 * netsim.Second}
	s.MaxEvents = 150_000
	s.Promises = []string{ProbeReady, ProbeLeft, ProbeLearns, ProbeServes}
	return s
}

// RollingThree is Rolling for the smallest store that can do without a node: it depends on two votes each time.
func RollingThree() Scenario {
	s := Rolling()
	s.Name = "rolling-three"
	s.Servers, s.Shards = 3, 1
	return s
}

// RollingTwo is Rolling for two nodes: when one of them loses its disk, half of the votes are gone, and the other one decides alone.
func RollingTwo() Scenario {
	s := Rolling()
	s.Name = "rolling-two"
	s.Servers, s.Shards = 2, 1
	s.Workload.Confirmed = netsim.Ratio{}
	return s
}

// turns restart all nodes, one after the other.
type turns struct{}

// draw draws the restarts: who comes when, and whether disks are lost. Half of the seeds are in a hurry: no node is away for
// longer than it needs, and the next one follows at once.
func (turns) draw(s *Scenario, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("turns")
	lost := min(draw.Below(4), 2) // 0: no disk, 1: some, 2: all
	hurries := draw.Below(2) == 0
	order := s.drawOrder(&draw)
	for i, node := range order {
		f := netsim.Fault{Kind: netsim.Stop, Nodes: netsim.Nodes(node), For: 2 * netsim.Second, When: netsim.Trigger{Probe: ProbeReady}}
		if lost == 2 || lost == 1 && draw.Below(2) == 0 {
			f.Kind = netsim.Replace
		}
		if !hurries {
			f.For <<= draw.Below(4)
		}
		if i == 0 { // once all have formed the store
			f.When.By, f.When.After = netsim.Nodes(node), draw.Between(5*netsim.Second, 12*netsim.Second)
		} else {
			f.When.By, f.When.Skip = netsim.Nodes(order[i-1]), 1
			if !hurries && draw.Below(2) == 0 {
				f.When.After = draw.Between(0, 4*netsim.Second)
			}
		}
		schedule = append(schedule, f)
	}
	return schedule
}

// drawOrder draws the order of the servers: any, or that of their names, which leads through one shard after the other.
func (s *Scenario) drawOrder(draw *netsim.Stream) []netsim.NodeID {
	order := make([]netsim.NodeID, s.Servers)
	for i := range order {
		order[i] = netsim.NodeID(i)
	}
	if draw.Below(2) == 0 {
		return order
	}
	for i := range order {
		j := i + int(draw.Below(uint64(len(order)-i)))
		order[i], order[j] = order[j], order[i]
	}
	return order
}
