package linear

import (
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// heapOf returns by how much the live heap grew at most while a function ran.
func heapOf(f func()) int64 {
	defer debug.SetGCPercent(debug.SetGCPercent(10))
	live := func() int64 {
		sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(sample)
		return int64(sample[0].Value.Uint64())
	}
	runtime.GC()
	before := live()
	var over atomic.Bool
	peak := make(chan int64)
	go func() {
		most := before
		for ; !over.Load(); time.Sleep(time.Millisecond) {
			most = max(most, live())
		}
		peak <- most
	}()
	f()
	over.Store(true)
	return <-peak - before
}

// spoil has a late read return an old version of its key, and returns that read.
func spoil(h checker.History) int {
	for i := len(h.Operations) * 9 / 10; ; i++ {
		op := &h.Operations[i]
		if op.Outcome != checker.Acknowledged || op.Kind.Writes() {
			continue
		}
		old := h.Operations[slices.IndexFunc(h.Operations, func(w checker.Operation) bool {
			return w.Key == op.Key && w.Kind.Writes() && w.Outcome == checker.Acknowledged
		})]
		if op.Kind == checker.Read {
			op.Version = old.Version
		} else {
			op.List = checker.NewList(old.Version)
		}
		return i
	}
}

// TestLongHistories takes a fiftieth of each history. With LINEAR_LONG=1 it takes all, and measures.
func TestLongHistories(t *testing.T) {
	tier.Slow(t)
	for name, w := range map[string]workload{
		"many keys":       {nodes: 1_000_000, keys: 1000, kinds: registers},
		"time-outs":       {nodes: 200_000, keys: 10, kinds: registers, timeouts: 0.01},
		"no versions":     {nodes: 200_000, keys: 10, kinds: registers, timeouts: 0.01, nameless: true},
		"swaps":           {nodes: 200_000, keys: 10, kinds: swaps, timeouts: 0.01},
		"five values":     {nodes: 200_000, keys: 10, kinds: registers, timeouts: 0.01, values: 5},
		"swaps of five":   {nodes: 100_000, keys: 10, kinds: swaps, timeouts: 0.01, values: 5},
		"one key":         {nodes: 200_000, keys: 1, kinds: registers, timeouts: 0.01},
		"lists":           {nodes: 100_000, keys: 200, kinds: lists, timeouts: 0.01},
		"transactions":    {nodes: 100_000, keys: 1000, kinds: registers, timeouts: 0.01, longest: 4},
		"list txns":       {nodes: 50_000, keys: 500, kinds: lists, timeouts: 0.01, longest: 4},
		"a coarse clock":  {nodes: 200_000, keys: 100, kinds: registers, latency: 1},
		"requests in row": {nodes: 200_000, keys: 100, kinds: registers, latency: 50, least: 1, values: 5},
	} {
		t.Run(name, func(t *testing.T) {
			if w.clients = 20; w.latency == 0 {
				w.latency, w.pause = 1_000_000, 100_000
			}
			limits, measure := checker.Limits{Bytes: 300 << 20}, os.Getenv("LINEAR_LONG") != ""
			if !measure {
				w.nodes, w.keys = w.nodes/50, min(w.keys, 300)
			}
			h := w.history(rand.New(rand.NewPCG(1, 3)))
			judge := func(want checker.Status) checker.Verdict {
				start := time.Now()
				v := Judge(h, limits)
				if v.Status != want {
					t.Fatalf("%v after %v, want %v: %s%s", v.Status, time.Since(start), want, v.Reason, v.Story)
				}
				if took := time.Since(start); measure {
					heap := heapOf(func() { Judge(h, limits) })
					t.Logf("%d operations: %v in %.1f s with %d MiB", len(h.Operations), want, took.Seconds(), heap>>20)
				}
				return v
			}
			judge(checker.Holds)
			if w.values > 0 || w.nameless {
				return // an old version may have been written again
			}
			culprit := spoil(h)
			if v := judge(checker.Violated); v.Read != culprit || len(v.Witness) > 4*max(1, w.longest) {
				t.Errorf("the culprit is %d, want %d, with few others:\n%s", v.Read, culprit, v.Story)
			}
		})
	}
}

// hard has writes at the same time that are each read twice later, which no order explains. To be
// sure of that, a search has to visit all subsets of them.
func hard(key string, writes int) []checker.Operation {
	var ops []checker.Operation
	for i := range 2 * writes {
		ops = append(ops, checker.Operation{
			Session: i, Kind: checker.Write, Key: key, Version: strconv.Itoa(i / 2),
			Invoked: 1, Returned: 2, Outcome: checker.Acknowledged,
		})
	}
	for i := range writes {
		ops = append(ops, checker.Operation{
			Kind: checker.Read, Key: key, Version: strconv.Itoa(i),
			Invoked: int64(10 + 2*i), Returned: int64(11 + 2*i), Outcome: checker.Acknowledged,
		})
	}
	return ops
}

func TestMemoryStaysWithinTheLimit(t *testing.T) {
	tier.Slow(t)
	const limit = 24 << 20
	r := rand.New(rand.NewPCG(1, 4))
	long := workload{nodes: 36_000, clients: 3, keys: 1, kinds: registers, latency: 1000, pause: 100}
	crowd := workload{nodes: 2000, clients: 100, keys: 300, kinds: registers, longest: 4, values: 2, latency: 1000}
	for name, c := range map[string]struct {
		history checker.History
		want    checker.Status
	}{
		"many states": {checker.History{Operations: hard("x", 20)}, checker.Undecided},
		"long sets":   {checker.History{Operations: hard("x", 2000)}, checker.Undecided},
		"many keys":   {crowd.history(r), checker.Undecided},
		"a long part": {long.history(r), checker.Holds},
	} {
		var v checker.Verdict
		heap := heapOf(func() { v = Judge(c.history, checker.Limits{Bytes: limit, Steps: 1 << 40}) })
		t.Logf("%s: %.1f MiB", name, float64(heap)/(1<<20))
		if v.Status != c.want || !v.OK() && !strings.Contains(v.Reason, "needs more than 24 MiB; raise the limit") {
			t.Errorf("%s: %v: %s", name, v.Status, v.Reason)
		}
		if heap > limit || heap < limit/8 {
			t.Errorf("%s: the heap grew by %d bytes, with a limit of %d", name, heap, limit)
		}
	}
}
