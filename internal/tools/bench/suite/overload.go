package suite

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// The overload benchmark doubles the number of clients that send transactions without conflicts to two shards. The
// saturating load is the number of clients with the highest throughput.

const (
	fewestOverloadClients = 32
	overloadFactor        = 4   // times the saturating load
	overloadTarget        = 0.9 // the share of the peak throughput that must remain

	// The pauses after a rejection, as in the client libraries.
	firstBackoff   = 50 * time.Millisecond
	longestBackoff = time.Second
)

// overloadLevel holds the rates per second with one number of clients.
type overloadLevel struct{ committed, rejected, micros float64 }

func benchOverload(o options, w io.Writer) error {
	if o.keys < 2 || o.connections < overloadFactor*fewestOverloadClients {
		return fmt.Errorf("-keys must be at least 2, and -connections at least %d", overloadFactor*fewestOverloadClients)
	}
	return withCluster(o, throughputNodes, throughputShards, func(s *cluster) error {
		printMarkdownHeader(w, 1, []string{"clients", "commits/s", "rejections/s", "µs per commit"})
		var rates []float64
		for clients := fewestOverloadClients; clients <= o.connections; clients *= 2 {
			level, err := measureOverloadLevel(o, s, clients)
			if err != nil {
				return fmt.Errorf("%d clients: %w", clients, err)
			}
			rates = append(rates, level.committed)
			printMarkdownRow(w, []string{
				fmt.Sprint(clients), formatNumber(level.committed), formatNumber(level.rejected), formatNumber(level.micros),
			})
		}
		return reportOverload(w, rates)
	})
}

// reportOverload compares the throughput under overload with the peak. Each rate has twice the clients of the last.
func reportOverload(w io.Writer, rates []float64) error {
	peak := slices.Index(rates, slices.Max(rates))
	overloaded := peak + 2
	fmt.Fprintf(w, "\nThe peak is at %d clients. ", fewestOverloadClients<<peak)
	if overloaded >= len(rates) {
		fmt.Fprintf(w, "Raise -connections to %d or more.\n", fewestOverloadClients<<overloaded)
		return errTargetMissed
	}
	kept := rates[overloaded] / rates[peak]
	fmt.Fprintf(w, "%d times as many keep %.2f of it; the target is %.2f.\n", overloadFactor, kept, overloadTarget)
	return errIfTargetMissed(kept < overloadTarget)
}

// measureOverloadLevel counts the responses in one round. It leaves out the time in which the queues fill and drain.
func measureOverloadLevel(o options, s *cluster, clients int) (overloadLevel, error) {
	var generator loadGenerator
	defer generator.close()
	var writers []*overloadWriter
	for i := range clients {
		conn, err := connect(s.Addresses[i%len(s.Addresses)], nil)
		if err != nil {
			return overloadLevel{}, err
		}
		generator.clients = append(generator.clients, conn)
		writers = append(writers, newOverloadWriter(conn, i, o.keys))
	}
	var committed, rejected atomic.Int64
	warmUp := o.roundTime / 2
	measured := make(chan overloadLevel, 1)
	timer := time.AfterFunc(warmUp, func() {
		done := s.startCPUProfile(o, fmt.Sprint("overload ", clients), 0)
		committed.Store(0)
		rejected.Store(0)
		before := s.cpuTime()
		begin := time.Now()
		time.Sleep(o.roundTime)
		seconds := time.Since(begin).Seconds()
		commits := committed.Load()
		level := overloadLevel{
			committed: float64(commits) / seconds,
			rejected:  float64(rejected.Load()) / seconds,
			micros:    microsPerRequest(s.cpuTime()-before, int(commits)),
		}
		done()
		measured <- level
	})
	defer timer.Stop()
	_, err := load.ForDuration(clients, warmUp+o.roundTime, func(i, _ int) (bool, error) {
		ok, err := writers[i].tryCommit()
		if ok {
			committed.Add(1)
		} else {
			rejected.Add(1)
		}
		return ok, err
	})
	if err != nil {
		return overloadLevel{}, err
	}
	return <-measured, nil
}

// overloadWriter repeats one transaction on keys of its own.
type overloadWriter struct {
	*idempotentWriter
	transaction string
	backoff     time.Duration // the pause before its next request
}

func newOverloadWriter(conn *rawClient, client, keys int) *overloadWriter {
	changes := make([]string, keys)
	for i := range changes {
		changes[i] = fmt.Sprintf(`{"key":"overload/%d/%d","value":1}`, client, i)
	}
	return &overloadWriter{
		idempotentWriter: newIdempotentWriter(conn),
		transaction:      `{"changes":[` + strings.Join(changes, ",") + `]}`,
	}
}

// tryCommit sends the transaction, and reports whether it has committed. A rejection is not an error.
func (p *overloadWriter) tryCommit() (bool, error) {
	time.Sleep(p.backoff)
	err := p.post(listingPath, p.transaction)
	if errors.Is(err, errUnavailable) {
		p.backoff = min(max(2*p.backoff, firstBackoff), longestBackoff)
		return false, nil
	}
	p.backoff = 0
	return err == nil, err
}
