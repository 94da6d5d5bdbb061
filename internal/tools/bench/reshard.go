package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"text/tabwriter"
	"time"
)

// The cluster of the resharding benchmark.
const (
	reshardNodes   = 7
	reshardFrom    = 2
	reshardTo      = 3
	warmUp         = 2 * time.Second
	reshardTimeout = 3 * time.Minute // for the reshard to complete
	shardPath      = "/key-value-store-shard/"
)

// Targets for resharding.
const (
	maxSlower = 3.0 // 99th percentile of reads, relative to before
	maxMoved  = 1.1 // keys moved, relative to the minimum
)

// reshardResult holds the measurements of a reshard.
type reshardResult struct {
	keys                int
	samples             []sample
	began, responded    time.Duration // the reshard's request and response, from the start of the load
	settled, over       time.Duration
	failed, lost, moved int
	cpu                 time.Duration // used by the nodes before the reshard
	before, after       memory
}

func benchReshard(o options, w io.Writer) error {
	return withKeys(o, reshardNodes, reshardFrom, func(s *cluster, keys *keyspace, clients []*client) error {
		r, err := measureReshard(o, s, keys, clients, w)
		if err != nil {
			return err
		}
		verdict := r.report(o, w)
		if err = measureMembers(s, o.keys/reshardTo, w); errors.Is(err, errMissed) {
			return cmp.Or(verdict, err) // a missed target must not hide lost keys
		}
		return cmp.Or(err, verdict)
	})
}

func measureReshard(o options, s *cluster, keys *keyspace, clients []*client, w io.Writer) (r reshardResult, err error) {
	r.before = s.memory()
	shards := slices.Clone(keys.shards)

	load := startSessions(keys, clients, o.rate, oneInFive, w)
	time.Sleep(warmUp)
	used := s.cpuTime()
	time.Sleep(o.period)
	r.began, r.cpu = load.now(), s.cpuTime()-used
	if r.responded, r.settled, err = s.reshard(load.now); err == nil {
		time.Sleep(o.period)
	}
	r.over = load.now()
	r.samples, r.failed, r.keys = load.end(), int(load.failed.Load()), o.keys
	if err != nil {
		return r, err
	}
	r.after = s.memory()
	if _, err := s.settle(); err != nil {
		return r, err
	}
	if r.lost, err = keys.countLost(clients, load.tokens, w); err != nil {
		return r, err
	}
	for key := range shards {
		if shards[key] != keys.shards[key] {
			r.moved++
		}
	}
	return r, s.checkKeyCount(o.keys)
}

// reshard changes the number of shards. It returns the times, according to now, when the response arrived and when
// all remaining work was done.
func (s *cluster) reshard(now func() time.Duration) (responded, settled time.Duration, err error) {
	err = s.doJSON(nil, http.MethodPut, s.addresses[0], shardPath+"reshard", fmt.Sprintf(`{"shard-count":%d}`, reshardTo))
	if responded = now(); err != nil {
		return responded, 0, err
	}
	_, err = pollUntil(reshardTimeout, "the reshard has not finished", func() (bool, error) {
		var progress struct{ Phase string }
		err := s.doJSON(&progress, http.MethodGet, s.addresses[0], shardPath+"reshard", "")
		return progress.Phase == "idle", err
	})
	return responded, now(), err
}

// checkKeyCount checks that the members of each shard hold equally many keys, and that the shards add up to keys.
func (s *cluster) checkKeyCount(keys int) error {
	held := make(map[string]uint64)
	total := uint64(0)
	for _, address := range s.addresses {
		st, err := s.status(address)
		if err != nil {
			return err
		}
		switch before, known := held[st.Shard]; {
		case !known:
			held[st.Shard] = st.Keys
			total += st.Keys
		case before != st.Keys:
			return fmt.Errorf("members of shard %s hold %d and %d keys", st.Shard, before, st.Keys)
		}
	}
	if total != uint64(keys) {
		return fmt.Errorf("the shards hold %v keys, want %d in total", held, keys)
	}
	return nil
}

// report prints the results. It returns an error if a request failed, a key was lost or a target was missed.
func (r *reshardResult) report(o options, w io.Writer) error {
	fmt.Fprintf(w, "%d processes, %d keys, %d requests/s from %d sessions, 20 %% writes; latencies are measured from the scheduled send time\n",
		reshardNodes, r.keys, o.rate, keyClients)
	fmt.Fprintf(w, "resharding from %d to %d shards returned after %.2f s, and finished after %.2f s\n\n",
		reshardFrom, reshardTo, (r.responded - r.began).Seconds(), (r.settled - r.began).Seconds())
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "when\trequest\tcount\tmedian\tp99\tp99.9\tmax")
	for _, write := range []bool{false, true} {
		name := "GET"
		if write {
			name = "PUT"
		}
		for _, phase := range []struct {
			name     string
			from, to time.Duration
		}{{"before", warmUp, r.began}, {"until the response", r.began, r.responded}, {"until completion", r.responded, r.settled}, {"after", r.settled, r.over}} {
			fmt.Fprintf(table, "%s\t%s\t%s\n", phase.name, name, between(r.samples, phase.from, phase.to, write).row())
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	before, during := between(r.samples, warmUp, r.began, false), between(r.samples, r.began, r.settled, false)
	slower := float64(during.quantile(0.99)) / float64(max(1, before.quantile(0.99)))
	least := float64(r.keys) / reshardTo
	moved := float64(r.moved) / least
	fmt.Fprintf(w, "\n99th percentile of GET: %.1f times that before the reshard (target %.1f)\n", slower, maxSlower)
	fmt.Fprintf(w, "keys moved: %d, %.3f times the minimum (target %.1f)\n", r.moved, moved, maxMoved)
	fmt.Fprintf(w, "failed requests: %d; lost keys: %d (target 0)\n", r.failed, r.lost)
	fmt.Fprintf(w, "CPUs used by the nodes before the reshard: %.2f of %d\n", r.cpu.Seconds()/o.period.Seconds(), runtime.NumCPU())
	fmt.Fprintf(w, "memory of a node: after loading %v; after the reshard %v\n", r.before, r.after)
	if r.failed > 0 || r.lost > 0 {
		return fmt.Errorf("%d requests failed, %d keys are lost", r.failed, r.lost)
	}
	return missedIf(slower > maxSlower || moved > maxMoved)
}
