package main

import (
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"time"
)

// readSide is a cluster whose read latency is measured under write load.
type readSide struct {
	cluster *cluster
	keys    *keyspace
	clients []*client
	slow    []float64 // 99th percentile of GET per round, in ms
	busy    []float64 // CPUs used by the nodes, per round
}

// measure runs one round in which half of the sessions write and the others read.
func (r *readSide) measure(o options, w io.Writer) error {
	used := r.cluster.cpuTime()
	load := startSessions(r.keys, r.clients, o.rate, oddWrite, w)
	time.Sleep(o.period)
	used = r.cluster.cpuTime() - used
	samples := load.end()
	if failed := load.failed.Load(); failed > 0 {
		return fmt.Errorf("%d requests failed", failed)
	}
	slow := between(samples, 0, o.period, false).quantile(0.99)
	r.slow = append(r.slow, float64(slow.Microseconds())/1000)
	r.busy = append(r.busy, used.Seconds()/o.period.Seconds())
	return nil
}

// measureReads compares read latency during durable writes with that during the same rate of in-memory writes.
func measureReads(o options, w io.Writer) error {
	o.keys = durableKeys
	volatile, durable := o, o
	volatile.data, durable.data = "", filepath.Join(o.data, "reads")
	return withKeys(volatile, ceilingNodes, ceilingShards, func(s *cluster, keys *keyspace, clients []*client) error {
		inMemory := &readSide{cluster: s, keys: keys, clients: clients}
		return withKeys(durable, ceilingNodes, ceilingShards, func(s *cluster, keys *keyspace, clients []*client) error {
			return compareReads(o, w, inMemory, &readSide{cluster: s, keys: keys, clients: clients})
		})
	})
}

// compareReads measures the two clusters in alternating rounds.
func compareReads(o options, w io.Writer, sides ...*readSide) error {
	for range o.rounds {
		for _, side := range sides {
			if err := side.measure(o, w); err != nil {
				return err
			}
		}
	}
	memory, disk := sides[0].slow, sides[1].slow
	slower := medianRatio(disk, memory)
	fmt.Fprintf(w, "\nGET latency during %d PUTs/s, %d rounds of %v: p99 %.2f ms in memory, %.2f ms on disk, ratio %.2f (target %.1f: %s)\n",
		o.rate/2, o.rounds, o.period, median(memory), median(disk), slower, maxSlowerRead, verdict(slower > maxSlowerRead))
	fmt.Fprintf(w, "CPUs used by the nodes: %.2f in memory, %.2f on disk, of %d\n", median(sides[0].busy), median(sides[1].busy), runtime.NumCPU())
	return missedIf(slower > maxSlowerRead)
}
