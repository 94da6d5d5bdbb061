package suite

import (
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"time"
)

// readLatencyBench is a cluster whose read latency is measured under write load.
type readLatencyBench struct {
	cluster *cluster
	keys    *keyspace
	clients []*rawClient
	slow    []float64 // 99th percentile of GET per round, in ms
	busy    []float64 // CPUs used by the nodes, per round
}

// measureRound runs one round in which half of the sessions write and the others read.
func (r *readLatencyBench) measureRound(o options, w io.Writer) error {
	used := r.cluster.cpuTime()
	load := startSessions(r.keys, r.clients, o.rate, onlyOddSessionsWrite, w)
	time.Sleep(o.period)
	used = r.cluster.cpuTime() - used
	samples := load.stopAndCollectSamples()
	if failed := load.failed.Load(); failed > 0 {
		return fmt.Errorf("%d requests failed", failed)
	}
	slow := latenciesBetween(samples, 0, o.period, false).quantile(0.99)
	r.slow = append(r.slow, float64(slow.Microseconds())/1000)
	r.busy = append(r.busy, used.Seconds()/o.period.Seconds())
	return nil
}

// measureReadLatency compares the read latency of a durable cluster with that of an in-memory cluster, while both
// receive writes at the same rate.
func measureReadLatency(o options, w io.Writer) error {
	o.keys = durableKeys
	volatile, durable := o, o
	volatile.data, durable.data = "", filepath.Join(o.data, "reads")
	return withPopulatedCluster(volatile, throughputNodes, throughputShards, func(s *cluster, keys *keyspace, clients []*rawClient) error {
		inMemory := &readLatencyBench{cluster: s, keys: keys, clients: clients}
		return withPopulatedCluster(durable, throughputNodes, throughputShards, func(s *cluster, keys *keyspace, clients []*rawClient) error {
			return compareReadLatency(o, w, inMemory, &readLatencyBench{cluster: s, keys: keys, clients: clients})
		})
	})
}

// compareReadLatency measures the read latency of an in-memory and a durable cluster in alternating rounds, and prints
// the ratio.
func compareReadLatency(o options, w io.Writer, sides ...*readLatencyBench) error {
	for range o.rounds {
		for _, side := range sides {
			if err := side.measureRound(o, w); err != nil {
				return err
			}
		}
	}
	memory, disk := sides[0].slow, sides[1].slow
	slower := medianRatio(disk, memory)
	fmt.Fprintf(w, "\nGET latency during %d PUTs/s, %d rounds of %v: p99 %.2f ms in memory, %.2f ms on disk, ratio %.2f (target %.1f: %s)\n",
		o.rate/2, o.rounds, o.period, median(memory), median(disk), slower, maxDurableReadSlowdown, formatMetOrMissed(slower > maxDurableReadSlowdown))
	fmt.Fprintf(w, "CPUs used by the nodes: %.2f with data in memory, %.2f with data on disk (%d CPUs available)\n", median(sides[0].busy), median(sides[1].busy), runtime.NumCPU())
	return errIfTargetMissed(slower > maxDurableReadSlowdown)
}
