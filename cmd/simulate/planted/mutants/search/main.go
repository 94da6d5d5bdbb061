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

	"github.com/sequitur-kv/sequitur/cmd/simulate/planted/mutants/on"
	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	baselineSeeds = 8       // seeds per scenario that are run to measure coverage
	mixes         = 150     // of the swarm, each with its own seed
	reviewSeeds   = 40      // seeds in a sweep whose effort is checked
	maxSeconds    = 10      // of processor time for a run: the longest one without any mutant takes one
	maxMemory     = 3 << 30 // bytes
)

// Found is the result of the search for a mutant.
type Found struct {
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
	s, err := newSearcher(mutants, args[2])
	if err != nil {
		return err
	}
	go s.watchdog()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		mutant, err := strconv.Atoi(lines.Text())
		if err != nil || mutant < 1 || mutant > mutants {
			return fmt.Errorf("invalid mutant number %q", lines.Text())
		}
		s.report(s.search(mutant, seconds))
	}
	return nil
}

// searcher holds the scenarios to run: all named scenarios, and mixes from the swarm.
type searcher struct {
	scenarios []scenario

	mu    sync.Mutex
	now   Found
	begun time.Duration // processor time at the start of the current run; zero if none
}

type scenario struct {
	system lab.System
	runner lab.Runner
	first  uint64 // seed
	bounds bool   // it has bounds on its effort
	Plain  []baseline
}

// baseline is a run without any mutant.
type baseline struct {
	Meets          []byte // a bit for each mutant
	Digest, Events uint64
}

func (p *baseline) covers(mutant int) bool { return p.Meets[mutant/8]&(1<<(mutant%8)) != 0 }

func newSearcher(mutants int, file string) (*searcher, error) {
	s := &searcher{}
	for i, system := range kvsim.Systems() {
		s.scenarios = append(s.scenarios, scenario{system, system.Runner(), 1, kvsim.Rows()[i].Seeds > 0, make([]baseline, baselineSeeds)})
	}
	for seed := uint64(1); seed <= mixes; seed++ {
		system := lab.Drawn(kvsim.Swarm(), seed)
		s.scenarios = append(s.scenarios, scenario{system, system.Runner(), seed, false, make([]baseline, 1)})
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
			on.Watch(mutants)
			result := sc.runner.Run(sc.first + uint64(i))
			sc.Plain[i] = baseline{make([]byte, mutants/8+1), result.Digest, result.Events}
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

// candidate is the search state of a scenario whose runs cover the mutant.
type candidate struct {
	*scenario
	runs    int
	cost    float64 // time spent on it, discounted if the mutant changes its runs
	changed bool
	growth  float64 // largest ratio of events to the baseline
}

// search runs seeds of the scenarios that cover a mutant, favoring those whose runs it changes.
func (s *searcher) search(mutant int, seconds float64) Found {
	found := Found{Mutant: mutant}
	var leads []*candidate
	for i := range s.scenarios {
		if sc := &s.scenarios[i]; slices.ContainsFunc(sc.Plain, func(p baseline) bool { return p.covers(mutant) }) {
			// Named scenarios come first. Mixes join gradually, so that even a short search runs many seeds of each.
			leads = append(leads, &candidate{scenario: sc, cost: float64(i*i) / 3e5})
		}
	}
	if found.Met = len(leads) > 0; !found.Met {
		return found
	}
	for found.Seconds < seconds && found.Rule == "" {
		l := slices.MinFunc(leads, func(a, b *candidate) int { return cmp.Compare(a.cost, b.cost) })
		at := l.runs
		if l.runs++; at < len(l.Plain) && !l.Plain[at].covers(mutant) {
			continue
		}
		before := found.Seconds
		result := s.try(&found, l.scenario, l.first+uint64(at))
		if at < len(l.Plain) && result.Digest != l.Plain[at].Digest {
			l.changed, found.Changes, l.growth = true, true, max(l.growth, float64(result.Events)/float64(l.Plain[at].Events))
		}
		if l.changed {
			l.cost += (found.Seconds - before) / 8
		} else {
			l.cost += found.Seconds - before
		}
	}
	if leads = slices.DeleteFunc(leads, func(l *candidate) bool { return !l.bounds || l.growth < 1.05 }); found.Rule == "" && len(leads) > 0 {
		s.review(&found, slices.MaxFunc(leads, func(a, b *candidate) int { return cmp.Compare(a.growth, b.growth) }).scenario)
	}
	return found
}

// review runs a short sweep and checks its effort against the bounds.
func (s *searcher) review(found *Found, sc *scenario) {
	var tally lab.Tally
	for seed := uint64(1); seed <= reviewSeeds && found.Rule == ""; seed++ {
		tally.Add(s.try(found, sc, seed).Tally)
	}
	for _, chapter := range lab.ReviewOf(sc.system, reviewSeeds, tally) {
		if found.Rule == "" && len(chapter.Broken) > 0 {
			found.Rule, found.Scenario, found.Seed = chapter.Broken[0], sc.system.Name(), reviewSeeds
		}
	}
}

// try runs one seed with the mutant. A failure counts only if the seed passes without it.
func (s *searcher) try(found *Found, sc *scenario, seed uint64) lab.Result {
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

// watchdog ends the process if a run hangs or uses too much memory. The parent process then starts a new one.
func (s *searcher) watchdog() {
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
		s.report(s.now)
		os.Exit(0)
	}
}

func (*searcher) report(found Found) {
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
