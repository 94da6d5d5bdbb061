package main

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"text/tabwriter"
	"time"
)

// The cluster of the listing benchmark.
const (
	listingNodes  = 6
	listingShards = 2
	listingPath   = "/key-value-store-keys"
)

// maxSlowerListed is the target for read latency during a listing: its 99th percentile relative to that without one.
const maxSlowerListed = 2.0

// span is an interval with or without listing, measured from the start of the load.
type span struct {
	listing  bool
	from, to time.Duration
	cpu      time.Duration // used by the nodes
}

func benchListing(o options, w io.Writer) error {
	return withKeys(o, listingNodes, listingShards, func(s *cluster, keys *keyspace, clients []*client) error {
		return measureListings(o, s, keys, clients, w)
	})
}

func measureListings(o options, s *cluster, keys *keyspace, clients []*client, w io.Writer) (err error) {
	before := s.memory()
	load := startSessions(keys, clients, o.rate, oneInFive, w)
	time.Sleep(warmUp)
	var spans []span
	for round := 0; round < o.rounds && err == nil; round++ {
		done := s.profile(o, "listing", round)
		var once []span
		once, err = s.listWithPauses(o, load.now, w)
		done()
		spans = append(spans, once...)
	}
	samples := load.end()
	if failed := load.failed.Load(); err == nil && failed > 0 {
		err = fmt.Errorf("%d requests failed", failed)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "%d processes on %d CPUs, %d keys, %d requests/s from %d sessions, 20 %% writes; all keys are listed %d times, alternating with pauses of %v\n",
		listingNodes, runtime.NumCPU(), o.keys, o.rate, keyClients, o.rounds, o.roundTime)
	fmt.Fprintf(w, "memory of a node: after loading %v; after listing %v\n\n", before, s.memory())
	return reportListings(w, samples, spans)
}

// listWithPauses lists all keys, alternating with pauses of equal length so that both phases see the same background
// load.
func (s *cluster) listWithPauses(o options, now func() time.Duration, w io.Writer) (spans []span, err error) {
	began, used := now(), s.cpuTime()
	begin, first := began, true
	turn := func(listing bool) {
		spans = append(spans, span{listing: listing, from: began, to: now(), cpu: s.cpuTime() - used})
		began, used = now(), s.cpuTime()
	}
	err = s.list(o.keys, func(last bool) {
		if first {
			fmt.Fprintf(w, "the first page arrived after %v\n", now()-begin)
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

func reportListings(w io.Writer, samples []sample, spans []span) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\ttime\tCPUs used by nodes\tGET\tmedian\tp99\tp99.9\tmax\tp99, median of rounds")
	var slow [2]float64 // medians over rounds, which one stall of the machine does not affect
	for i, name := range []string{"without listing", "during listing"} {
		var took, cpu time.Duration
		var all latencies
		var turns []float64
		for _, s := range spans {
			if s.listing == (i == 1) {
				took, cpu = took+s.to-s.from, cpu+s.cpu
				turn := between(samples, s.from, s.to, false)
				all, turns = append(all, turn...), append(turns, float64(turn.quantile(0.99)))
			}
		}
		slices.Sort(all)
		slow[i] = median(turns)
		fmt.Fprintf(table, "%s\t%.1f s\t%.2f\t%s\t%s\n", name, took.Seconds(), cpu.Seconds()/took.Seconds(), all.row(), ms(time.Duration(slow[i])))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	slower := slow[1] / max(slow[0], 1)
	fmt.Fprintf(w, "\n99th percentile of GET during a listing: %.2f times that without a listing (target %.1f)\n", slower, maxSlowerListed)
	return missedIf(slower > maxSlowerListed)
}

// list lists all keys through the first node and checks that each appears once. It calls between after each page.
func (s *cluster) list(keys int, between func(last bool)) error {
	last, found := "", 0
	for next := listingPath; next != ""; between(next == "") {
		var page struct {
			Keys []string `json:"keys"`
			Next string   `json:"next"`
		}
		if err := s.doJSON(&page, http.MethodGet, s.addresses[0], next, ""); err != nil {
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
	if found != keys {
		return fmt.Errorf("the listing has %d keys, want %d", found, keys)
	}
	return nil
}
