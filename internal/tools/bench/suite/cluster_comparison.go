package suite

import (
	"cmp"
	"fmt"
	"io"
	"text/tabwriter"
	"time"
)

// clusterComparison measures the cost of a feature, by running a baseline cluster and one with the feature in
// alternating rounds.
type clusterComparison struct {
	description string     // how the second cluster differs
	names       [2]string  // one-word labels
	targets     [2]float64 // minimum relative throughput of reads and of writes
	clusters    [2]*cluster
	clients     [2]*loadGenerator
}

// withClusters starts two clusters, configured by first and second, calls fn, and then stops both clusters.
func (p *clusterComparison) withClusters(first, second options, fn func() error) error {
	return withCluster(first, throughputNodes, throughputShards, func(s *cluster) error {
		return withCluster(second, throughputNodes, throughputShards, func(other *cluster) error {
			p.clusters = [2]*cluster{s, other}
			return fn()
		})
	})
}

// run starts the two clusters, compares them, and stops them.
func (p *clusterComparison) run(o options, w io.Writer, first, second options) error {
	return p.withClusters(first, second, func() error {
		missed, err := p.compareWorkloads(o, w)
		return cmp.Or(err, errIfTargetMissed(missed))
	})
}

// compareWorkloads measures each kind of request on both clusters.
func (p *clusterComparison) compareWorkloads(o options, w io.Writer) (missed bool, err error) {
	var workloadsOf [2][]workload
	for i, s := range p.clusters {
		if workloadsOf[i], err = prepareWorkloads(s, keyCount); err != nil {
			return false, err
		}
	}
	for i, s := range p.clusters { // dial only now, because nodes close idle connections
		if p.clients[i], err = dialLoadGenerator(s.Addresses[0], o.connections, s.security.tlsConfig); err != nil {
			return false, err
		}
		defer p.clients[i].close()
	}
	fmt.Fprintf(w, "comparing two clusters of %d nodes, one of which %s; %d client connections to one node of each; results are medians of %d rounds of %v\n\n",
		throughputNodes, p.description, o.connections, o.rounds, o.roundTime)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "request\t%s\t%s\tratio\ttarget\t\tCPU, %s\t%s\n", p.names[0], p.names[1], p.names[0], p.names[1])
	for k := range workloadsOf[0] {
		slow, err := p.measureWorkload(o, table, workloadsOf[0][k], workloadsOf[1][k])
		if err != nil {
			return false, err
		}
		missed = missed || slow
	}
	return missed, table.Flush()
}

// measureWorkload measures one kind of request on both clusters, and prints a line of the results table.
func (p *clusterComparison) measureWorkload(o options, table io.Writer, requests ...workload) (missed bool, err error) {
	var rates [2][]float64
	var counts [2]float64
	var used [2]time.Duration
	for round := -1; round < o.rounds; round++ { // round -1 is the warm-up
		var turn [2]float64
		for i, s := range p.clusters {
			done := func() {}
			if i == 1 {
				done = s.startCPUProfile(o, requests[i].name, round)
			}
			before := s.cpuTime()
			turn[i], err = p.clients[i].measureRate(requests[i].requests, o.roundTime)
			done()
			if err != nil {
				return false, fmt.Errorf("workload %s failed in round %d on the %s cluster: %w", requests[i].name, round, p.names[i], err)
			}
			counts[i], used[i] = counts[i]+turn[i]*o.roundTime.Seconds(), used[i]+s.cpuTime()-before
		}
		if round >= 0 {
			rates[0], rates[1] = append(rates[0], turn[0]), append(rates[1], turn[1])
		}
	}
	target := p.targets[0]
	if requests[0].writes {
		target = p.targets[1]
	}
	share := medianRatio(rates[1], rates[0])
	fmt.Fprintf(table, "%s\t%.0f\t%.0f\t%s\t%s\t%s\n", requests[0].name, median(rates[0]), median(rates[1]), formatValueAndTargetCells(share, target),
		formatCPUPerRequest(used[0], counts[0]), formatCPUPerRequest(used[1], counts[1]))
	return share < target, nil
}
