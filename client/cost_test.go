//go:build unix

package client_test

import (
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

var kvnodeFlag = flag.String("kvnode", "", "the `program` that BenchmarkCall runs; by default it builds one")

// BenchmarkCall reports the client's processor time per call, with the built-in transport and with that of net/http.
// The three nodes are other processes. Values have 1,000 bytes, and all callers share one session, as in YCSB.
func BenchmarkCall(b *testing.B) {
	nodes := startNodeProcesses(b)
	for writes, name := range []string{"get", "mixed", "put"} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("%s/callers=%d", name, callers), func(b *testing.B) { compareTransports(b, nodes, callers, writes) })
		}
	}
}

// compareTransports makes b.N calls with each transport. They take turns, so that other load affects both alike. writes
// is the number of writes in two calls.
func compareTransports(b *testing.B, nodes []string, callers, writes int) {
	const keys, callsPerTurn = 255, 2000
	value := strings.Repeat("v", 1000)
	key := func(i int) string { return "key" + strconv.Itoa(i%keys) }
	stores := map[string]*client.Store{}
	standard := &http.Transport{MaxIdleConnsPerHost: 256, IdleConnTimeout: time.Minute}
	for name, transport := range map[string]http.RoundTripper{"built-in": nil, "standard": standard} {
		store, err := client.New(client.Config{Nodes: nodes, Transport: transport})
		if err != nil {
			b.Fatal(err)
		}
		defer store.Close()
		stores[name] = store
		callConcurrently(b, callers, keys, func(i int) error { return store.Put(b.Context(), key(i), value) })
	}
	b.ResetTimer()
	spent := map[string]time.Duration{}
	for left := b.N; left > 0; left -= callsPerTurn {
		for name, store := range stores {
			before := processorTime(b)
			callConcurrently(b, callers, min(left, callsPerTurn), func(i int) error {
				if i%2 < writes {
					return store.Put(b.Context(), key(i), value)
				}
				_, err := store.Get(b.Context(), key(i), new(string))
				return err
			})
			spent[name] += processorTime(b) - before
		}
	}
	b.StopTimer()
	b.ReportMetric(0, "ns/op")
	for name, total := range spent {
		b.ReportMetric(float64(total.Microseconds())/float64(b.N), name+"-µs/op")
	}
}

// startNodeProcesses starts one shard in memory, and returns its addresses.
func startNodeProcesses(b *testing.B) []string {
	cluster := nodeproc.Cluster{Program: *kvnodeFlag, Addresses: ports.For(b, 3), Env: []string{"SHARD_COUNT=1"}}
	if cluster.Program == "" {
		cluster.Program = filepath.Join(b.TempDir(), "kvnode")
		if err := nodeproc.Build(cluster.Program); err != nil {
			b.Fatal(err)
		}
	}
	b.Cleanup(cluster.Kill)
	for i := range cluster.Addresses {
		if err := cluster.Start(b.Context(), i, nodeproc.Options{}); err != nil {
			b.Fatal(err)
		}
	}
	if err := cluster.WaitReady(b.Context()); err != nil {
		b.Fatal(err)
	}
	return cluster.Addresses
}

// callConcurrently passes the numbers from 1 to count to call.
func callConcurrently(b *testing.B, callers, count int, call func(int) error) {
	var last atomic.Int64
	var running sync.WaitGroup
	for range callers {
		running.Go(func() {
			for i := int(last.Add(1)); i <= count; i = int(last.Add(1)) {
				if err := call(i); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
}

func processorTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
