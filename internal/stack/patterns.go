//go:build !js && !wasip1

package stack

import (
	"slices"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// patternsName is the name of the scenario whose operations are concurrent uses of the client, which the application
// checks itself. Those that repeat do so until the timeout of their operation.
const patternsName = "stack-patterns"

// runsPatterns reports whether the operations of the scenario are patterns.
func (s Scenario) runsPatterns() bool { return s.name == patternsName || s.name == jobsName }

// patternOf returns the pattern that a kind of request names, or "".
func patternOf(kind workload.Kind) remote.Pattern {
	known := []remote.Pattern{remote.Lock, remote.Queue, remote.Claim, remote.Count, remote.FanOut, remote.Jobs, remote.Audit}
	if p := remote.Pattern(kind); slices.Contains(known, p) {
		return p
	}
	return ""
}

// drawPatterns returns a run of that scenario. Replication is held up while sessions fan out, and servers crash while
// they count. In half of the runs, a node then leaves and joins again.
func (s Scenario) drawPatterns(number uint64) lab.Case {
	const (
		round = 2 * second
		end   = workloadStart + 4*round
	)
	draw := netsim.Seed(number).Stream("patterns")
	c := lab.Case{Seed: number, Phases: lab.Phases{ChaosEnd: end, Settled: end + settleTime, End: end + overtime}}
	add := func(caller int, kind workload.Kind, at, length netsim.Time, settings ...client.Consistency) {
		r := request{Request: workload.Request{Kind: kind}, setting: settings[draw.Below(uint64(len(settings)))]}
		node := int(draw.Below(uint64(s.nodes)))
		c.Operations = append(c.Operations, lab.Operation{Client: caller, Number: len(c.Operations), At: at, Node: node, Timeout: length, Request: r})
	}
	servers := netsim.FirstNodes(s.nodes)
	add(0, workload.Kind(remote.Lock), workloadStart, end-workloadStart, "")
	add(1, workload.Kind(remote.Claim), workloadStart+draw.Between(0, 2*round), 300*milli, "", client.Available)
	for at := workloadStart; at < end-round; at += round {
		add(2, workload.Kind(remote.FanOut), at+100*milli, second, "", client.Available, client.Available)
		c.Faults = append(c.Faults, netsim.Fault{Kind: netsim.Clog, Nodes: servers, Peers: servers, At: at + 100*milli, For: 300 * milli})
	}
	at := end - round
	add(3, workload.Kind(remote.Count), at, 200*milli, "", client.Available, client.Available)
	if draw.Below(4) > 0 {
		c.Faults = append(c.Faults, netsim.Fault{Kind: netsim.Crash, Nodes: servers, At: at + draw.Between(80*milli, 160*milli), For: 200 * milli})
	}
	if draw.Below(2) == 0 {
		add(operatorClient, rejoin, end+2*second, patience, "")
	}
	add(4, workload.Kind(remote.Queue), workloadStart+round/4, 2*round, "") // the clients arrive between two clogs
	slices.SortStableFunc(c.Operations, func(a, b lab.Operation) int { return a.Client - b.Client })
	return c
}
