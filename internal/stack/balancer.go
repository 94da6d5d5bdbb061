//go:build !js && !wasip1

package stack

import "github.com/sequitur-kv/sequitur/netsim"

// balancerName is the name of the scenario whose clients reach the nodes only through a TCP load balancer, which is part of
// the application.
const balancerName = "stack-balancer"

// hasBalancer reports whether the clients of a run are behind the balancer.
func (s Scenario) hasBalancer(seed netsim.Seed) bool {
	draw := seed.Stream("balancer")
	return s.name == balancerName || s.name == cancelName && draw.Below(3) == 0
}

// breakMinority returns the first fault of a run in which only a minority fails. Behind the balancer it may hang, since
// probes then reach the other nodes and say nothing about a connection.
func (s Scenario) breakMinority(seed netsim.Seed, minority netsim.NodeSet, from, to netsim.Time) netsim.Fault {
	draw := seed.Stream("hang")
	if s.hasBalancer(seed) && draw.Below(3) == 0 {
		return netsim.Fault{Kind: netsim.Pause, Nodes: minority, At: from, For: to - from}
	}
	return netsim.Fault{Kind: netsim.Isolate, Nodes: minority, Peers: netsim.FirstNodes(s.nodes) &^ minority, At: from, For: to - from}
}
