package kvsim

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Limited is aimed at what fills up: each node has settings of its own, with limits that are a hundredth of the usual ones,
// and at times little memory.
func Limited() Scenario {
	s := changing()
	s.Name = "limited"
	s.Varies = true
	s.Workload.Keys = 16
	s.Workload.Confirmed, s.Workload.Expiring = netsim.Ratio{Num: 1, Den: 4}, netsim.Ratio{Num: 1, Den: 4}
	s.Faults.Count, s.Faults.Strongest = 16, 3*netsim.Second
	s.Faults.Kinds = append(kindsOfStandard(), netsim.FillDisk, netsim.ShortMemory, netsim.FillMemory)
	s.Losses.Share.Num = 1
	s.MaxEvents = 400_000
	s.Promises = []string{
		string(core.ProbeForwardTooOld), string(core.ProbeOverloaded), string(core.ProbeStreamOverflow), ProbeCompacted, ProbeLongCopy,
	}
	return s
}

// vary changes the settings of a node, always in the same way. What is as long for all nodes in practice differs, too: no node
// knows how long others wait.
func (s *Scenario) vary(seed netsim.Seed, node int, c *core.Config) {
	if !s.Varies {
		return
	}
	draw := seed.Stream("settings", uint64(node))
	for _, length := range []struct {
		field *time.Duration
		least time.Duration // at most, what the scenario has
	}{
		{&c.HeartbeatInterval, 500 * time.Millisecond},
		{&c.SuspectAfter, 2500 * time.Millisecond},
		{&c.DependencyWait, 2 * time.Second},
		{&c.ForwardTimeout, time.Second},
		{&c.RetryInterval, 200 * time.Millisecond},
		{&c.AdministrationWait, 3 * time.Second},
		{&c.ReshardPatience, 4 * time.Second},
		{&c.CopyPause, time.Millisecond},
	} {
		*length.field = draw.Between(netsim.Time(length.least), netsim.Time(*length.field)).Duration()
	}
	for _, limit := range []struct {
		field       *int
		least, most uint64
	}{
		{&c.MaxWaiting, 3, uint64(c.MaxWaiting)},
		{&c.MaxWaitingBytes, 20, 400},
		{&c.MaxBuffered, mostJoined, 3 * mostJoined},
		{&c.MaxBufferedSize, 1, 200},
		{&c.ChunkBytes, 1, 300},
		{&c.Limits.Growth, 4, 40},
		{&c.Limits.Entries, 4, 60},
		{&c.Limits.Counters, 1, 20},
		{&c.Limits.Executed, 1, 4},
		{&c.Limits.AdminRequests, 2, 6},
	} {
		*limit.field = int(limit.least + draw.Below(limit.most-limit.least+1))
	}
	// Only somebody has to say how many shards there are to be, and a VIEW is a set that the node itself is part of.
	if node != int(seed.Draw("says how many shards")%uint64(s.founders())) && draw.Below(2) == 0 {
		c.ShardCount = 0
	}
	c.View = slices.Clone(c.View)
	slices.Reverse(c.View)
	if draw.Below(2) == 0 && len(c.View) > 1 {
		c.View = slices.DeleteFunc(c.View, func(address string) bool { return address == c.Address })
	}
}
