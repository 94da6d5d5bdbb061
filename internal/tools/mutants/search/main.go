// Command search tries to detect mutants with simulated runs. It is built with all mutants compiled in. It reads
// mutant numbers from standard input, one per line, and writes a line of JSON for each.
//
// Usage: search MUTANTS SECONDS FILE. MUTANTS is the number of mutants, and SECONDS the processor time for each. FILE
// caches which runs cover which mutants, and is created if it does not exist.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/tools/mutants/on"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	baselineSeeds    = 8       // seeds per scenario that are run to measure coverage
	randomScenarios  = 150     // number of randomly composed scenarios, each run with its own seed
	effortCheckSeeds = 40      // seeds that are run to check how much work the nodes do
	maxSeconds       = 10      // CPU time limit per run; without a mutant, the longest takes 1 s
	maxMemory        = 3 << 30 // bytes
)

// searchResult is the result of the search for a mutant.
type searchResult struct {
	Mutant   int
	Met      bool   // some run reaches its code
	Changes  bool   // it changes the digest of some run
	Rule     string // the violated rule; "" if none was found
	Scenario string
	Seed     uint64
	Seeds    int // runs so far, over all scenarios
	Seconds  float64
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "search:", err)
		os.Exit(2)
	}
}

func run(args []string) error {
	if len(args) != 3 {
		return errors.New("usage: search MUTANTS SECONDS FILE")
	}
	mutants, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	seconds, err := strconv.ParseFloat(args[1], 64)
	if err != nil {
		return err
	}
	debug.SetGCPercent(400)
	s, err := newMutantSearcher(mutants, args[2])
	if err != nil {
		return err
	}
	go s.exitIfRunExceedsLimits()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		mutant, err := strconv.Atoi(lines.Text())
		if err != nil || mutant < 1 || mutant > mutants {
			return fmt.Errorf("invalid mutant number %q", lines.Text())
		}
		s.printResult(s.findFailingRun(mutant, seconds))
	}
	return nil
}

// mutantSearcher holds the scenarios to run: all named scenarios, and randomly composed ones.
type mutantSearcher struct {
	scenarios []simulationScenario

	mu    sync.Mutex
	now   searchResult
	begun time.Duration // processor time at the start of the current run; zero if none
}

// simulationScenario is a scenario in which to search for a failing run, with the results of its runs without a mutant.
type simulationScenario struct {
	system          lab.System
	runner          lab.Runner
	firstSeed       uint64 // seed
	hasEffortBounds bool   // the scenario limits how much work, such as messages, its runs may take
	Plain           []baselineRun
}

// baselineRun is a run without any mutant.
type baselineRun struct {
	Meets          []byte // bit set of the mutants whose code the run reaches
	Digest, Events uint64
}

func (p *baselineRun) covers(mutant int) bool { return p.Meets[mutant/8]&(1<<(mutant%8)) != 0 }

func newMutantSearcher(mutants int, file string) (*mutantSearcher, error) {
	s := &mutantSearcher{}
	for i, system := range kvsim.Systems() {
		if kvsim.IsHeavy(system) {
			continue
		}
		s.scenarios = append(s.scenarios, simulationScenario{system, system.Runner(), 1, kvsim.Rows()[i].Seeds > 0, make([]baselineRun, baselineSeeds)})
	}
	for seed := uint64(1); seed <= randomScenarios; seed++ {
		system := lab.SystemForSeed(kvsim.Swarm(), seed)
		s.scenarios = append(s.scenarios, simulationScenario{system, system.Runner(), seed, false, make([]baselineRun, 1)})
	}
	text, err := os.ReadFile(file)
	if err == nil {
		return s, json.Unmarshal(text, &s.scenarios)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, sc := range s.scenarios {
		for i := range sc.Plain {
			on.RecordCoverage(mutants)
			result := sc.runner.Run(sc.firstSeed + uint64(i))
			sc.Plain[i] = baselineRun{make([]byte, mutants/8+1), result.Digest, result.Events}
			for mutant, met := range on.Reached() {
				if met {
					sc.Plain[i].Meets[mutant/8] |= 1 << (mutant % 8)
				}
			}
		}
	}
	if text, err = json.Marshal(s.scenarios); err != nil {
		return nil, err
	}
	return s, os.WriteFile(file, text, 0o600)
}

// candidateScenario tracks the search for a failing seed in one scenario whose runs execute the mutated code.
type candidateScenario struct {
	*simulationScenario
	runs    int
	cost    float64 // time spent on it, discounted if the mutant changes its runs
	changed bool
	growth  float64 // largest ratio of events to the baseline
}

// findFailingRun searches for a simulated run that fails with the mutant. It tries the scenarios that execute the
// mutated code, and favors those whose behavior the mutant changes.
func (s *mutantSearcher) findFailingRun(mutant int, seconds float64) searchResult {
	found := searchResult{Mutant: mutant}
	var leads []*candidateScenario
	for i := range s.scenarios {
		if sc := &s.scenarios[i]; slices.ContainsFunc(sc.Plain, func(p baselineRun) bool { return p.covers(mutant) }) {
			// Named scenarios come first. Randomly composed ones join gradually, so that even a short search runs many
			// seeds of each.
			leads = append(leads, &candidateScenario{simulationScenario: sc, cost: float64(i*i) / 3e5})
		}
	}
	if found.Met = len(leads) > 0; !found.Met {
		return found
	}
	for found.Seconds < seconds && found.Rule == "" {
		l := slices.MinFunc(leads, func(a, b *candidateScenario) int { return cmp.Compare(a.cost, b.cost) })
		at := l.runs
		if l.runs++; at < len(l.Plain) && !l.Plain[at].covers(mutant) {
			continue
		}
		before := found.Seconds
		result := s.runSeedWithMutant(&found, l.simulationScenario, l.firstSeed+uint64(at))
		if at < len(l.Plain) && result.Digest != l.Plain[at].Digest {
			l.changed, found.Changes, l.growth = true, true, max(l.growth, float64(result.Events)/float64(l.Plain[at].Events))
		}
		if l.changed {
			l.cost += (found.Seconds - before) / 8
		} else {
			l.cost += found.Seconds - before
		}
	}
	if leads = slices.DeleteFunc(leads, func(l *candidateScenario) bool { return !l.hasEffortBounds || l.growth < 1.05 }); found.Rule == "" && len(leads) > 0 {
		s.checkEffortBounds(&found, slices.MaxFunc(leads, func(a, b *candidateScenario) int { return cmp.Compare(a.growth, b.growth) }).simulationScenario)
	}
	return found
}

// checkEffortBounds runs a few seeds of a scenario with the mutant, and checks that the work that the nodes do stays
// within the scenario's bounds.
func (s *mutantSearcher) checkEffortBounds(found *searchResult, sc *simulationScenario) {
	var tally lab.Tally
	for seed := uint64(1); seed <= effortCheckSeeds && found.Rule == ""; seed++ {
		tally.Add(s.runSeedWithMutant(found, sc, seed).Tally)
	}
	for _, chapter := range lab.ReviewOf(sc.system, effortCheckSeeds, tally) {
		if found.Rule == "" && len(chapter.Broken) > 0 {
			found.Rule, found.Scenario, found.Seed = chapter.Broken[0], sc.system.Name(), effortCheckSeeds
		}
	}
}

// runSeedWithMutant runs one seed with the mutant. A failure counts only if the seed passes without it.
func (s *mutantSearcher) runSeedWithMutant(found *searchResult, sc *simulationScenario, seed uint64) lab.Result {
	begin := processorTime()
	s.mu.Lock()
	s.now, s.begun = *found, begin
	s.now.Scenario, s.now.Seed = sc.system.Name(), seed
	s.mu.Unlock()
	on.Set(found.Mutant)
	result := sc.runner.Run(seed)
	s.mu.Lock()
	s.begun = 0
	s.mu.Unlock()
	found.Seeds, found.Seconds = found.Seeds+1, found.Seconds+(processorTime()-begin).Seconds()
	if on.Set(0); result.Verdict == lab.Violated && sc.runner.Run(seed).Verdict == lab.Holds {
		found.Rule, found.Scenario, found.Seed = result.Failure.Name, sc.system.Name(), seed
	}
	return result
}

// exitIfRunExceedsLimits ends the process if a run hangs or uses too much memory. The parent process then starts a new
// one.
func (s *mutantSearcher) exitIfRunExceedsLimits() {
	memory := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	for range time.Tick(100 * time.Millisecond) {
		metrics.Read(memory)
		s.mu.Lock()
		took := (processorTime() - s.begun).Seconds()
		if s.begun == 0 || took < maxSeconds && memory[0].Value.Uint64() < maxMemory {
			s.mu.Unlock()
			continue
		}
		s.now.Rule, s.now.Seeds, s.now.Seconds = "the run hangs or exhausts memory", s.now.Seeds+1, s.now.Seconds+took
		s.printResult(s.now)
		os.Exit(0)
	}
}

func (*mutantSearcher) printResult(found searchResult) {
	if err := json.NewEncoder(os.Stdout).Encode(found); err != nil {
		fmt.Fprintln(os.Stderr, "search:", err)
		os.Exit(2)
	}
}

// processorTime returns the user and system time of this process.
func processorTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
