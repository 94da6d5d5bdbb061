package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/tools/mutants/job"
	"github.com/sequitur-kv/sequitur/internal/tools/mutants/on"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// A run with a mutant counts as hanging after hangSeconds plus hangFactor times the processor time of its baseline.
const (
	hangSeconds = 10
	hangFactor  = 10
)

// swarmSearch tries to detect mutants with simulated runs.
type swarmSearch struct {
	swarm    lab.System
	baseline []job.Result // the runs that pass without a mutant
	seconds  float64      // processor time for each mutant
}

// detect runs the seeds that trigger a mutant, until one fails or the time is up.
func (s *swarmSearch) detect(run runFunc, mutant int) (detectionResult, error) {
	candidates := slices.DeleteFunc(slices.Clone(s.baseline), func(r job.Result) bool { return !r.Triggers(mutant) })
	if len(candidates) == 0 {
		return detectionResult{how: fmt.Sprintf("%s: by none of %s", neverTriggered, words.Counted(len(s.baseline), "seed"))}, nil
	}
	var (
		seconds float64
		tried   []uint64
		changed int
		tally   lab.Tally
	)
	for _, clean := range candidates {
		if seconds >= s.seconds {
			break
		}
		request := job.Request{Seed: clean.Seed, Mutant: mutant, MaxSeconds: hangSeconds + hangFactor*clean.Seconds}
		result, err := run(request)
		if err != nil {
			return detectionResult{}, err
		}
		seconds += result.Seconds
		if result.Verdict == lab.Violated {
			found := detectionResult{by: byRuns, how: fmt.Sprintf("%s, swarm seed %d", result.Rule, clean.Seed), seconds: seconds}
			return found, confirmBaseline(run, clean)
		}
		if result.Digest != clean.Digest {
			changed++
		}
		tried = append(tried, clean.Seed)
		tally.Add(result.Tally)
	}
	counts := fmt.Sprintf("%d of %s changed; %s could", changed, words.Counted(len(tried), "run"), words.Counted(len(candidates), "seed"))
	if changed == 0 {
		return detectionResult{how: neverTriggered + ": " + counts, seconds: seconds}, nil
	}
	limit, err := s.limitExceededByMutant(run, tried, tally)
	if limit != "" {
		return detectionResult{by: byRuns, how: limit, seconds: seconds}, err
	}
	return detectionResult{how: notNoticed + ": " + counts, seconds: seconds}, err
}

// confirmBaseline checks that a seed without a mutant repeats its recorded run, so that a failure is due to the
// mutant.
func confirmBaseline(run runFunc, clean job.Result) error {
	again, err := run(job.Request{Seed: clean.Seed, MaxSeconds: maxBaselineSeconds})
	if err == nil && (again.Verdict != lab.Holds || again.Digest != clean.Digest) {
		return fmt.Errorf("mutants: without a mutant, swarm seed %d does not repeat its baseline run", clean.Seed)
	}
	return err
}

// limitExceededByMutant returns a limit of a whole sweep, such as on the number of messages, that the seeds exceed with
// the mutant, or "". tally is the sum of their counters with the mutant.
func (s *swarmSearch) limitExceededByMutant(run runFunc, seeds []uint64, tally lab.Tally) (string, error) {
	limit := s.exceededLimit(len(seeds), tally)
	if limit == "" {
		return "", nil
	}
	// The seeds that trigger a mutant are no fair sample of the swarm, so they may exceed a limit by themselves.
	var clean lab.Tally
	for _, seed := range seeds {
		result, err := run(job.Request{Seed: seed, MaxSeconds: maxBaselineSeconds})
		if err != nil {
			return "", err
		}
		clean.Add(result.Tally)
	}
	if s.exceededLimit(len(seeds), clean) != "" {
		return "", nil
	}
	return limit, nil
}

func (s *swarmSearch) exceededLimit(seeds int, tally lab.Tally) string {
	for _, section := range lab.ReviewOf(s.swarm, uint64(seeds), tally) {
		if len(section.Broken) > 0 {
			return section.Broken[0]
		}
	}
	return ""
}

// detectByTests runs the tests of the mutant's package, then those of the whole core, until one fails.
func detectByTests(ctx context.Context, b *builder, suites []testSuite, m mutant) (detectionResult, error) {
	for i, suite := range suites {
		if suite.dir != path.Dir(m.file) && i < len(suites)-1 {
			continue
		}
		program, err := b.build(ctx, suite.dir)
		if err != nil {
			return detectionResult{}, err
		}
		for _, which := range []string{"^TestScripts$", "."} { // run the fastest tests first
			output, err := runTests(ctx, b.root, program, suite, which, m)
			if ctx.Err() != nil {
				return detectionResult{}, ctx.Err()
			}
			if err != nil {
				return detectionResult{by: byTests, how: suite.dir + " " + firstFailedTestName(output)}, nil
			}
		}
	}
	return detectionResult{by: survived}, nil
}

// runTests runs the tests of a package that match pattern, with a mutant enabled. It stops at the first failure.
func runTests(ctx context.Context, root, program string, suite testSuite, pattern string, m mutant) ([]byte, error) {
	command := exec.CommandContext(ctx, program, "-test.failfast", "-test.short", "-test.timeout=3m", "-test.run="+pattern)
	if suite.usesRapid {
		command.Args = append(command.Args, "-rapid.nofailfile")
	}
	command.Dir = filepath.Join(root, suite.dir)
	command.Env = append(os.Environ(), fmt.Sprintf("%s=%d", on.Variable, m.number))
	return command.CombinedOutput()
}

func firstFailedTestName(output []byte) string {
	for line := range bytes.Lines(output) {
		if name, ok := bytes.CutPrefix(bytes.TrimSpace(line), []byte("--- FAIL: ")); ok {
			return string(name)
		}
	}
	return "crashed or timed out"
}
