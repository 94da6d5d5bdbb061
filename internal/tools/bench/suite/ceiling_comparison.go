package suite

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// workloadResult holds the measurements of a workload, one per round.
type workloadResult struct {
	workload
	rates    []float64 // responses per second
	ceilings []float64 // responses per second of the trivial HTTP server, measured just before
	settled  []time.Duration

	count, ceilingCount float64       // sums of the rates
	cpu, ceilingCPU     time.Duration // CPU time used by the cluster and by the trivial HTTP server
}

// measureThroughputAgainstTrivialServer measures a node's throughput for each workload. Its rounds alternate with
// rounds against a trivial HTTP server, whose throughput serves as the reference.
func measureThroughputAgainstTrivialServer(o options, s *cluster) ([]workloadResult, error) {
	all, err := prepareWorkloads(s, keyCount)
	if err != nil {
		return nil, err
	}
	node, err := dialLoadGenerator(s.Addresses[0], o.connections, nil)
	if err != nil {
		return nil, err
	}
	defer node.close()
	address, err := s.startTrivialHTTPServer()
	if err != nil {
		return nil, err
	}
	ceiling, err := dialLoadGenerator(address, o.connections, nil)
	if err != nil {
		return nil, err
	}
	defer ceiling.close()
	constant := [][]byte{rawRequest("GET", keysPath+"key", "", "")}

	var results []workloadResult
	for _, w := range all {
		if o.only == "" || o.only == w.name {
			results = append(results, workloadResult{workload: w})
		}
	}
	if len(results) == 0 {
		return nil, fmt.Errorf("-only: there is no workload named %q", o.only)
	}
	for round := -1; round < o.rounds; round++ { // round -1 is the warm-up
		for i := range results {
			r := &results[i]
			before := s.cpuTime()
			ceilingBefore := cpuTimeOf(s.ceiling.PID())
			top, err := ceiling.measureRate(constant, o.roundTime)
			if err != nil {
				return nil, fmt.Errorf("cannot measure the trivial reference server: %w", err)
			}
			done := s.startCPUProfile(o, r.name, round)
			rate, err := node.measureRate(r.requests, o.roundTime)
			done()
			if err != nil {
				return nil, fmt.Errorf("%s: %w", r.name, err)
			}
			var settled time.Duration
			if r.writes {
				if settled, err = s.waitForConvergence(); err != nil {
					return nil, err
				}
			}
			after := s.cpuTime()
			ceilingAfter := cpuTimeOf(s.ceiling.PID())
			if round >= 0 {
				r.count += rate
				r.cpu += after - before
				r.ceilingCount += top
				r.ceilingCPU += ceilingAfter - ceilingBefore
				r.rates = append(r.rates, rate)
				r.ceilings = append(r.ceilings, top)
				r.settled = append(r.settled, settled)
			}
		}
	}
	return results, nil
}

// startCPUProfile starts a CPU profile of the first node if -profile is set and round is 0. The returned function waits
// until the profile is written.
func (s *cluster) startCPUProfile(o options, name string, round int) (wait func()) {
	if o.profile == "" || round != 0 {
		return func() {}
	}
	file := filepath.Join(o.profile, strings.NewReplacer(" ", "-", ",", "").Replace(name)+".cpu")
	ended := make(chan error, 1)
	go func() {
		_, text, err := s.sendRequest("GET", s.debug, fmt.Sprintf("/debug/pprof/profile?seconds=%d", max(1, int(o.roundTime.Seconds()))), "")
		if err == nil {
			err = os.WriteFile(file, text, 0o666)
		}
		ended <- err
	}()
	return func() {
		if err := <-ended; err != nil {
			fmt.Fprintln(os.Stderr, "bench: cannot write the profile:", err)
		}
	}
}
