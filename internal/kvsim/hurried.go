package kvsim

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Hurried has the store change all the time, in a short time, while messages arrive once more that belong to what it was before.
func Hurried() Scenario {
	s := collecting(changing(), "hurried")
	administration := s.Administration
	s = dense(s)
	s.Servers, s.Founders = 6, 5
	s.Late = netsim.Range{Min: netsim.Second, Max: 8 * netsim.Second}
	s.Workload.Clients, s.Workload.Operations = 5, 300
	s.Core.HeartbeatInterval, s.Core.SuspectAfter = 200*time.Millisecond, 600*time.Millisecond
	s.Core.DependencyWait, s.Core.ForwardTimeout, s.Core.RetryInterval = 2*time.Second, time.Second, 300*time.Millisecond
	s.Core.AdministrationWait, s.Core.ReshardPatience, s.Core.CopyPause = 3*time.Second, 1500*time.Millisecond, 50*time.Millisecond
	administration.Operations, administration.LeastMembers = 40, 4
	administration.From, administration.To = 3*netsim.Second, 19*netsim.Second
	administration.MinTimeout, administration.MaxTimeout = 500*netsim.Millisecond, 5*netsim.Second
	s.Administration = administration
	s.Faults.Count = 30
	s.Faults.Kinds = []netsim.FaultKind{
		netsim.Isolate, netsim.Block, netsim.Clog, netsim.Pause, netsim.Crash, netsim.Delay, netsim.Reorder,
	}
	s.Faults.Situations, s.Faults.Triggered = situations(), netsim.Ratio{Num: 1, Den: 2}
	s.More = echoes{}
	s.Promises = []string{
		string(core.ProbeCollected), string(core.ProbeForeignMessage), ProbeReshardSwitched, ProbeMemberJoined, ProbeMemberLeft, ProbeKilled,
	}
	return s
}

// echoes have messages arrive again when much has changed since.
type echoes struct{}

// draw draws one after the other, each for all links between servers.
func (echoes) draw(s *Scenario, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("echoes")
	all := netsim.FirstNodes(s.Servers)
	for at := draw.Between(0, 2*netsim.Second); at < s.ChaosEnd; {
		f := netsim.Fault{
			Kind: netsim.Echo, At: at, For: draw.Between(netsim.Second, 4*netsim.Second), Nodes: all, Peers: all,
			Chance: netsim.Ratio{Num: 1, Den: uint32(10 + draw.Below(60))}, Amount: draw.Between(netsim.Second, 8*netsim.Second),
		}
		schedule = append(schedule, f)
		at += f.For + draw.Between(0, 2*netsim.Second)
	}
	return schedule
}
