package availability

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
)

// requireRelayedService extends the requirement from the nodes of a fully connected majority to all that
// pattern.nearHub returns. Their service is measured in any case.
const requireRelayedService = true

// pattern holds, by node, the nodes that its messages do not reach.
type pattern []netsim.NodeSet

// newPattern returns the pattern in which the links for which isBroken returns true are broken. Links are numbered from
// zero.
func newPattern(nodes int, isBroken func(link int, from, to netsim.NodeID) bool) pattern {
	p, link := make(pattern, nodes), 0
	for from := range netsim.NodeID(nodes) {
		for to := range netsim.NodeID(nodes) {
			if from == to {
				continue
			}
			if isBroken(link, from, to) {
				p[from] |= netsim.Nodes(to)
			}
			link++
		}
	}
	return p
}

func (p pattern) String() string {
	var links []string
	for from, unreached := range p {
		for to := range p {
			if unreached.Has(netsim.NodeID(to)) {
				links = append(links, fmt.Sprintf("%d>%d", from+1, to+1))
			}
		}
	}
	return "broken links [" + strings.Join(links, " ") + "]"
}

func (p pattern) faults() (faults []netsim.Fault) {
	for from, unreached := range p {
		if unreached != 0 {
			faults = append(faults, netsim.Fault{Kind: netsim.Block, Nodes: netsim.Nodes(netsim.NodeID(from)), Peers: unreached})
		}
	}
	return faults
}

// neighbors returns a node and those with which it has two-way links.
func (p pattern) neighbors(node netsim.NodeID) (nodes netsim.NodeSet) {
	for other := range netsim.NodeID(len(p)) {
		if !p[node].Has(other) && !p[other].Has(node) {
			nodes |= netsim.Nodes(other)
		}
	}
	return nodes
}

// inConnectedMajority returns the nodes that belong to any fully connected majority.
func (p pattern) inConnectedMajority() (nodes netsim.NodeSet) {
	for set := range netsim.FirstNodes(len(p)) + 1 {
		connected := 2*set.Len() > len(p)
		for node, unreached := range p {
			connected = connected && (!set.Has(netsim.NodeID(node)) || unreached&set == 0)
		}
		if connected {
			nodes |= set
		}
	}
	return nodes
}

// nearHub returns the nodes that have two-way links to a majority, and their neighbors.
func (p pattern) nearHub() (nodes netsim.NodeSet) {
	for hub := range netsim.NodeID(len(p)) {
		if neighbors := p.neighbors(hub); 2*neighbors.Len() > len(p) {
			nodes |= neighbors
		}
	}
	return nodes
}

// survey checks patterns, and collects how soon service resumed.
type survey struct {
	t                  *testing.T
	connected, relayed []netsim.Time
	lateElections      int
	failures           int
}

// Leadership may return to a preferred node once after service has resumed. After settleTime it must stay.
const settleTime = 20 * second

// check applies a pattern to a cluster for the given time.
func (s *survey) check(c *cluster, p pattern, length netsim.Time) {
	leader, began := c.leader(), c.inject(p.faults()...)
	c.run(length)
	fail := func(format string, args ...any) {
		if s.failures++; s.failures <= 10 {
			s.t.Errorf("seed %d, leader %d, %v: %s", c.seed, leader+1, p, fmt.Sprintf(format, args...))
		}
	}
	required := p.inConnectedMajority()
	if required != 0 {
		s.connected = append(s.connected, c.resumedAfter(began, required, fast))
	}
	s.relayed = append(s.relayed, c.resumedAfter(began, p.nearHub(), fast))
	if requireRelayedService {
		required = p.nearHub()
	}
	late := c.electionsSince(began + resumeLimit)
	s.lateElections += late
	switch after := c.resumedAfter(began, required, fast); {
	case after > resumeLimit:
		fail("commands still failed after %v, want at most %v", after, resumeLimit)
	case required != 0 && (late > 1 || c.electionsSince(began+settleTime) > 0):
		fail("leadership flaps: the fault began at %v, and the elections were at %v", began, c.elections)
	}
}

func (s *survey) report() {
	describe := func(what string, times []netsim.Time) {
		slices.Sort(times)
		prompt, _ := slices.BinarySearch(times, 3*second+1)
		timely, _ := slices.BinarySearch(times, resumeLimit+1)
		undisturbed, _ := slices.BinarySearch(times, 1)
		s.t.Logf("%s: %d patterns, %d without interruption, %d resumed within 3 s, %d within %v; median interruption %v, longest %v",
			what, len(times), undisturbed, prompt, timely, resumeLimit, times[(undisturbed+len(times)-1)/2], times[len(times)-1])
	}
	describe("fully connected majority", s.connected)
	describe("neighbors of a node with two-way links to a majority", s.relayed)
	s.t.Logf("%d elections more than %v after the fault; %d patterns failed", s.lateElections, resumeLimit, s.failures)
}

// TestThreeNodes tries all patterns of one-way links with each leader. Patterns without a two-way link are skipped,
// since they require nothing.
func TestThreeNodes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := survey{t: t}
	for bits := range 64 {
		p := newPattern(3, func(link int, _, _ netsim.NodeID) bool { return bits>>link&1 != 0 })
		// Each node leads because of its region. Without regions, the first leader stays or is replaced by a restart.
		for variant := range 5 {
			if !tier.IsFull() && (bits+variant)%5 != 0 {
				continue
			}
			c := start(t, setup{seed: netsim.Seed(5*bits + variant), nodes: 3, preferred: netsim.Nodes(netsim.NodeID(variant)) & netsim.FirstNodes(3)})
			if variant == 4 {
				c.inject(netsim.Fault{Kind: netsim.Crash, Nodes: netsim.Nodes(c.leader()), For: 4 * second})
				c.run(6 * second)
			}
			if variant < 3 && c.leader() != netsim.NodeID(variant) {
				t.Fatalf("node %d leads, want %d", c.leader()+1, variant+1)
			}
			if p.nearHub() != 0 {
				s.check(c, p, settleTime+10*second)
			}
		}
	}
	s.report()
}

// TestFiveNodes tries 5,000 random patterns in which some node has two-way links to a majority. Each link is broken
// with a probability between 5 and 50 %, which depends on the seed. In every third pattern, links break in both
// directions. The seed also selects the leader.
func TestFiveNodes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := survey{t: t}
	for seed := range tier.Size[netsim.Seed](60, 5000) {
		draw, p := seed.Stream("pattern"), pattern(nil)
		density, twoWay := netsim.Ratio{Num: uint32(1 + draw.Below(10)), Den: 20}, draw.Below(3) == 0
		for p.nearHub() == 0 || p.faults() == nil {
			var broken [5][5]bool
			p = newPattern(5, func(_ int, from, to netsim.NodeID) bool {
				if broken[from][to] = draw.Chance(density); twoWay && to < from {
					return broken[to][from]
				}
				return broken[from][to]
			})
		}
		length := resumeLimit + 4*second
		if seed%25 == 0 { // long enough to see slow flapping
			length = settleTime + 20*second
		}
		preferred := netsim.Nodes(netsim.NodeID(seed%6)) & netsim.FirstNodes(5)
		s.check(start(t, setup{seed: seed, nodes: 5, preferred: preferred, interval: second / 2}), p, length)
	}
	s.report()
}

// TestPartialPartitions tries the three partial partitions of Omni-Paxos (Ng, Haridi and Carbone, EuroSys 2023), with
// each follower in the middle. All nodes that are connected to it must serve.
func TestPartialPartitions(t *testing.T) {
	tier.Slow(t)
	star := func(nodes int, middle, absent netsim.NodeID) pattern {
		return newPattern(nodes, func(_ int, from, to netsim.NodeID) bool {
			return from != middle && to != middle || from == absent || to == absent
		})
	}
	for _, test := range []struct {
		name    string
		nodes   int
		prepare func(c *cluster, middle netsim.NodeID) pattern
	}{
		{"quorum loss", 5, func(_ *cluster, middle netsim.NodeID) pattern { return star(5, middle, netsim.NoNode) }},
		{"constrained election", 5, func(c *cluster, middle netsim.NodeID) pattern {
			c.inject(netsim.Fault{Kind: netsim.Isolate, Nodes: netsim.Nodes(middle), Peers: c.others(middle), For: 3 * second})
			c.run(3*second - 1) // the node in the middle misses these commands, so its log is the shortest
			return star(5, middle, c.leader())
		}},
		{"chained", 3, func(_ *cluster, middle netsim.NodeID) pattern { return star(3, middle, netsim.NoNode) }},
	} {
		for offset := 1; offset < test.nodes; offset++ {
			t.Run(fmt.Sprintf("%s/%d", test.name, offset), func(t *testing.T) {
				c := start(t, setup{seed: netsim.Seed(offset), nodes: test.nodes})
				p := test.prepare(c, (c.leader()+netsim.NodeID(offset))%netsim.NodeID(test.nodes))
				began := c.inject(p.faults()...)
				c.run(settleTime + 20*second)
				c.requireService(began, p.nearHub())
				c.requireStableLeader(began)
			})
		}
	}
}

// requireStableLeader fails the test if a leader was elected more than settleTime after since.
func (c *cluster) requireStableLeader(since netsim.Time) {
	c.t.Helper()
	if c.electionsSince(since+settleTime) > 0 {
		c.t.Errorf("leadership flaps: the fault began at %v, and the elections were at %v", since, c.elections)
	}
}
