// Command search is the worker process of the mutation tool, which builds it with mutants compiled in. It reads
// requests from standard input, runs a seed of the swarm for each, and writes the results to standard output. Package
// job defines both.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/tools/mutants/job"
	"github.com/sequitur-kv/sequitur/internal/tools/mutants/on"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const maxHeapBytes = 3 << 30

func main() {
	if err := serve(); err != nil {
		fmt.Fprintln(os.Stderr, "search:", err)
		os.Exit(2)
	}
}

func serve() error {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(maxHeapBytes / 2) // so that garbage does not count toward maxHeapBytes
	runner := kvsim.Swarm().Runner()
	requests := json.NewDecoder(os.Stdin)
	results := json.NewEncoder(os.Stdout)
	for requests.More() {
		var request job.Request
		if err := requests.Decode(&request); err != nil {
			return err
		}
		result := runWithinLimits(runner, request)
		if err := results.Encode(result); err != nil || result.Exited {
			return err
		}
	}
	return nil
}

// runWithinLimits runs a request, but gives up if it hangs or uses too much memory. The process must then exit.
func runWithinLimits(runner lab.Runner, request job.Request) job.Result {
	begin := processorTime()
	done := make(chan job.Result, 1)
	go func() { done <- run(runner, request) }()
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	for {
		select {
		case result := <-done:
			result.Seconds = (processorTime() - begin).Seconds()
			return result
		case <-ticker.C:
		}
		metrics.Read(heap)
		seconds := (processorTime() - begin).Seconds()
		if seconds > request.MaxSeconds || heap[0].Value.Uint64() > maxHeapBytes {
			const rule = "the run hangs or exhausts memory"
			return job.Result{Seed: request.Seed, Verdict: lab.Violated, Rule: rule, Seconds: seconds, Exited: true}
		}
	}
}

func run(runner lab.Runner, request job.Request) job.Result {
	on.Set(request.Mutant)
	if request.Record > 0 {
		on.RecordCoverage(request.Record)
	}
	r := runner.Run(request.Seed)
	result := job.Result{Seed: request.Seed, Verdict: r.Verdict, Digest: r.Digest}
	if r.Failure != nil {
		result.Rule = r.Failure.Name
	}
	if request.Record > 0 {
		result.SetTriggered(on.Reached())
	} else {
		result.Tally = r.Tally
	}
	return result
}

// processorTime returns the user and system time of this process.
func processorTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
