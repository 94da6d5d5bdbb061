package suite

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

// The cluster size, timing and request path for the resharding benchmark.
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
	maxReshardReadSlowdown = 3.0 // p99 read latency during the reshard, divided by that before it
	maxMovedKeysRatio      = 1.1 // number of keys moved, divided by the minimum necessary
)

// reshardResult holds the measurements of a reshard.
type reshardResult struct {
	keys                int
	samples             []latencySample
	began, responded    time.Duration // the reshard's request and response, from the start of the load
	settled, over       time.Duration
	failed, lost, moved int
	cpu                 time.Duration // CPU time used by the nodes before the reshard
	before, after       memoryUsage
}

func benchReshard(o options, w io.Writer) error {
	return withPopulatedCluster(o, reshardNodes, reshardFrom, func(s *cluster, keys *keyspace, clients []*rawClient) error {
		r, err := measureReshard(o, s, keys, clients, w)
		if err != nil {
			return err
		}
		verdict := r.report(o, w)
		if err = measureJoinAndRecovery(s, o.keys/reshardTo, w); errors.Is(err, errTargetMissed) {
			return cmp.Or(verdict, err) // a missed target must not hide lost keys
		}
		return cmp.Or(err, verdict)
	})
}

func measureReshard(o options, s *cluster, keys *keyspace, clients []*rawClient, w io.Writer) (r reshardResult, err error) {
	r.before = s.memoryUsage()
	shards := slices.Clone(keys.shards)

	load := startSessions(keys, clients, o.rate, writeOneRequestInFive, w)
	time.Sleep(warmUp)
	used := s.cpuTime()
	time.Sleep(o.period)
	r.began, r.cpu = load.elapsed(), s.cpuTime()-used
	if r.responded, r.settled, err = s.reshard(load.elapsed); err == nil {
		time.Sleep(o.period)
	}
	r.over = load.elapsed()
	r.samples, r.failed, r.keys = load.stopAndCollectSamples(), int(load.failed.Load()), o.keys
	if err != nil {
		return r, err
	}
	r.after = s.memoryUsage()
	if _, err := s.waitForConvergence(); err != nil {
		return r, err
	}
	if r.lost, err = keys.countLostKeys(clients, load.tokens, w); err != nil {
		return r, err
	}
	for key := range shards {
		if shards[key] != keys.shards[key] {
			r.moved++
		}
	}
	return r, s.checkKeyCount(o.keys)
}

// reshard changes the number of shards and waits until resharding is complete. It returns two readings of the clock
// now: when the response arrived, and when the cluster had finished the remaining background work.
func (s *cluster) reshard(now func() time.Duration) (responded, settled time.Duration, err error) {
	err = s.requestJSON(nil, http.MethodPut, s.Addresses[0], shardPath+"reshard", fmt.Sprintf(`{"shard-count":%d}`, reshardTo))
	responded = now()
	if err != nil {
		return responded, 0, err
	}
	_, err = pollUntil(reshardTimeout, "the reshard has not finished", func() (bool, error) {
		var progress struct{ Phase string }
		err := s.requestJSON(&progress, http.MethodGet, s.Addresses[0], shardPath+"reshard", "")
		return progress.Phase == "idle", err
	})
	return responded, now(), err
}

// checkKeyCount checks that all members of a shard hold the same number of keys, and that the total over all shards
// equals keys.
func (s *cluster) checkKeyCount(keys int) error {
	held := make(map[string]uint64)
	total := uint64(0)
	for _, address := range s.Addresses {
		st, err := s.fetchStatus(address)
		if err != nil {
			return err
		}
		switch before, known := held[st.Shard]; {
		case !known:
			held[st.Shard] = st.Keys
			total += st.Keys
		case before != st.Keys:
			return fmt.Errorf("two replicas of shard %s hold different numbers of keys: %d and %d", st.Shard, before, st.Keys)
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
	fmt.Fprintf(w, "the request to reshard from %d to %d shards got its response after %.2f s; resharding finished after %.2f s\n\n",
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
			fmt.Fprintf(table, "%s\t%s\t%s\n", phase.name, name, latenciesBetween(r.samples, phase.from, phase.to, write).formatTableCells())
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	before, during := latenciesBetween(r.samples, warmUp, r.began, false), latenciesBetween(r.samples, r.began, r.settled, false)
	slower := float64(during.quantile(0.99)) / float64(max(1, before.quantile(0.99)))
	least := float64(r.keys) / reshardTo
	moved := float64(r.moved) / least
	fmt.Fprintf(w, "\np99 GET latency during resharding is %.1f times the p99 before it (target: at most %.1f)\n", slower, maxReshardReadSlowdown)
	fmt.Fprintf(w, "resharding moved %d keys, %.3f times the minimum necessary (target: at most %.1f)\n", r.moved, moved, maxMovedKeysRatio)
	fmt.Fprintf(w, "failed requests: %d; lost keys: %d (target 0)\n", r.failed, r.lost)
	fmt.Fprintf(w, "CPUs used by the nodes before the reshard: %.2f of %d\n", r.cpu.Seconds()/o.period.Seconds(), runtime.NumCPU())
	fmt.Fprintf(w, "memory use per node: after loading the keys %v; after the reshard %v\n", r.before, r.after)
	if r.failed > 0 || r.lost > 0 {
		return fmt.Errorf("%d requests failed, %d keys are lost", r.failed, r.lost)
	}
	return errIfTargetMissed(slower > maxReshardReadSlowdown || moved > maxMovedKeysRatio)
}
