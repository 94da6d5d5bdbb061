package suite

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"text/tabwriter"
	"time"
)

// The cluster size and the request path for the benchmark that lists all keys.
const (
	listingNodes  = 6
	listingShards = 2
	listingPath   = "/key-value-store-keys"
)

// maxListingReadSlowdown limits how much listing all keys may slow down reads. It is the highest acceptable ratio of
// p99 read latency during a listing to p99 read latency without one.
const maxListingReadSlowdown = 2.0

// listingPhase is a period in which keys are being listed, or a pause between two such periods. Its times are measured
// from the start of the load.
type listingPhase struct {
	listing  bool
	from, to time.Duration
	cpu      time.Duration // CPU time used by the nodes
}

func benchListing(o options, w io.Writer) error {
	return withPopulatedCluster(o, listingNodes, listingShards, func(s *cluster, keys *keyspace, clients []*rawClient) error {
		return measureReadLatencyDuringListing(o, s, keys, clients, w)
	})
}

func measureReadLatencyDuringListing(o options, s *cluster, keys *keyspace, clients []*rawClient, w io.Writer) (err error) {
	before := s.memoryUsage()
	load := startSessions(keys, clients, o.rate, writeOneRequestInFive, w)
	time.Sleep(warmUp)
	var spans []listingPhase
	for round := 0; round < o.rounds && err == nil; round++ {
		done := s.startCPUProfile(o, "listing", round)
		var once []listingPhase
		once, err = s.listWithPauses(o, load.elapsed, w)
		done()
		spans = append(spans, once...)
	}
	samples := load.stopAndCollectSamples()
	if failed := load.failed.Load(); err == nil && failed > 0 {
		err = fmt.Errorf("%d requests failed", failed)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "%d processes on %d CPUs, %d keys, %d requests/s from %d sessions, 20 %% writes; all keys are listed %d times, alternating with pauses of %v\n",
		listingNodes, runtime.NumCPU(), o.keys, o.rate, keyClients, o.rounds, o.roundTime)
	fmt.Fprintf(w, "memory use per node: after loading the keys %v; after listing them %v\n\n", before, s.memoryUsage())
	return reportReadLatencyDuringListing(w, samples, spans)
}

// listWithPauses lists all keys, and pauses at regular intervals. Listing and pausing alternate in periods of equal
// length, so that read latency is measured under the same background load in both.
func (s *cluster) listWithPauses(o options, now func() time.Duration, w io.Writer) (spans []listingPhase, err error) {
	began, used := now(), s.cpuTime()
	begin, first := began, true
	turn := func(listing bool) {
		spans = append(spans, listingPhase{listing: listing, from: began, to: now(), cpu: s.cpuTime() - used})
		began, used = now(), s.cpuTime()
	}
	err = s.listAllKeys(o.keys, func(last bool) {
		if first {
			fmt.Fprintf(w, "the first page of the key listing arrived after %v\n", now()-begin)
			first = false
		}
		if last || now()-began >= o.roundTime {
			turn(true)
			time.Sleep(o.roundTime)
			turn(false)
		}
	})
	return spans, err
}

func reportReadLatencyDuringListing(w io.Writer, samples []latencySample, spans []listingPhase) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\ttime\tCPUs used by nodes\tGET requests\tmedian latency\tp99\tp99.9\tmax\tmedian of per-round p99")
	var slow [2]float64 // median of the per-round p99, so that one stall of the machine has no effect
	for i, name := range []string{"without listing", "during listing"} {
		var took, cpu time.Duration
		var all latencies
		var turns []float64
		for _, s := range spans {
			if s.listing == (i == 1) {
				took, cpu = took+s.to-s.from, cpu+s.cpu
				turn := latenciesBetween(samples, s.from, s.to, false)
				all, turns = append(all, turn...), append(turns, float64(turn.quantile(0.99)))
			}
		}
		slices.Sort(all)
		slow[i] = median(turns)
		fmt.Fprintf(table, "%s\t%.1f s\t%.2f\t%s\t%s\n", name, took.Seconds(), cpu.Seconds()/took.Seconds(), all.formatTableCells(), formatMillis(time.Duration(slow[i])))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	slower := slow[1] / max(slow[0], 1)
	fmt.Fprintf(w, "\np99 GET latency while keys are listed is %.2f times the p99 without a listing (target: at most %.1f)\n", slower, maxListingReadSlowdown)
	return errIfTargetMissed(slower > maxListingReadSlowdown)
}

// listAllKeys lists all keys through the first node, and checks that each appears once. It calls afterPage after each
// page.
func (s *cluster) listAllKeys(wantKeys int, afterPage func(last bool)) error {
	last := ""
	found := 0
	for next := listingPath; next != ""; afterPage(next == "") {
		var page struct {
			Keys []string `json:"keys"`
			Next string   `json:"next"`
		}
		if err := s.requestJSON(&page, http.MethodGet, s.Addresses[0], next, ""); err != nil {
			return err
		}
		for _, key := range page.Keys {
			if key <= last {
				return fmt.Errorf("the listing is out of order: %s comes after %s", key, last)
			}
			last = key
		}
		found += len(page.Keys)
		next = page.Next
	}
	if found != wantKeys {
		return fmt.Errorf("the listing has %d keys, want %d", found, wantKeys)
	}
	return nil
}
