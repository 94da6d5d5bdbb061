package suite

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/sequitur-kv/sequitur/internal/tools/checkout"
)

// simulatorBinary is the simulate binary built from one source tree.
type simulatorBinary struct {
	name string
	dir  string                       // private working directory
	took map[string][]simulationSpeed // by scenario
}

// simulationSpeed holds the simulator's speed over a range of seeds, as printed by "simulate sweep --json".
type simulationSpeed struct {
	Seeds  float64 `json:"seeds_per_second"`
	Events float64 `json:"events_per_second"`
}

// scenarioAndSeedCount specifies a sweep of the simulator: one run of the scenario for each seed from 1 to seeds.
type scenarioAndSeedCount struct {
	scenario string
	seeds    int
}

func (s *simulatorBinary) path() string { return filepath.Join(s.dir, "simulate.exe") }

func (s *simulatorBinary) build(ctx context.Context, tree string) error {
	return buildProgram(ctx, tree, "./cmd/simulate", s.path())
}

// measureSpeed runs the simulator on one core for a range of seeds. A run that violates an invariant is an error,
// because it ends early and distorts the rate.
func (s *simulatorBinary) measureSpeed(ctx context.Context, spec scenarioAndSeedCount) (speeds simulationSpeed, err error) {
	c := newInterruptibleCommand(ctx, s.path(), "sweep", "--json", "--workers", "1", "--scenario", spec.scenario, "--seeds", fmt.Sprintf("1..%d", spec.seeds))
	c.Dir, c.Env = s.dir, append(os.Environ(), "GOMAXPROCS=1")
	text, err := commandOutput(c)
	if err == nil && (json.Unmarshal(text, &speeds) != nil || speeds.Seeds == 0) {
		err = fmt.Errorf("'simulate sweep' for the scenario %s printed no statistics: %.200s", spec.scenario, text)
	}
	return speeds, err
}

// nominalSeedTime is the assumed time to simulate one seed. The duration of a benchmark round is divided by it to get a
// fixed number of seeds, so that all compared versions do the same work.
const nominalSeedTime = 14 * time.Millisecond

// setupSimulator builds the simulator, and returns a function that measures how many seeds it runs per second.
func setupSimulator(sys *systemUnderTest) (roundFunc, error) {
	s := &simulatorBinary{dir: sys.scratch}
	return func(length time.Duration) (roundResult, error) {
		speeds, err := s.measureSpeed(sys.ctx, scenarioAndSeedCount{"standard", max(1, int(length/nominalSeedTime))})
		return roundResult{values: []float64{speeds.Seeds}}, err
	}, s.build(sys.ctx, sys.tree)
}

// benchSimulator measures the simulator's speed on two scenarios. If o.base is set, it also measures the simulator of
// that commit, in alternating rounds. It times a fixed calibration loop as well, so that the speed can be given in
// seeds per billion loop iterations and compared across machines.
func benchSimulator(o options, w io.Writer) error {
	sweeps := []scenarioAndSeedCount{{"standard", 200}, {"membership", 50}}
	simulators := []*simulatorBinary{{name: "this tree", dir: o.scratch, took: map[string][]simulationSpeed{}}}
	root, err := moduleRoot(o.ctx)
	if err == nil {
		err = simulators[0].build(o.ctx, root)
	}
	if err == nil && o.base != "" {
		base := &simulatorBinary{name: o.base, dir: filepath.Join(o.scratch, "earlier"), took: map[string][]simulationSpeed{}}
		simulators = append(simulators, base)
		err = checkout.WithTree(o.ctx, o.base, func(tree string) error { return base.build(o.ctx, tree) })
	}
	if err != nil {
		return err
	}
	var steps []float64
	for range o.rounds {
		steps = append(steps, measureCalibrationLoop())
		for _, what := range sweeps {
			for _, s := range simulators {
				speeds, err := s.measureSpeed(o.ctx, what)
				if err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
				s.took[what.scenario] = append(s.took[what.scenario], speeds)
			}
		}
	}
	reportSimulationSpeeds(w, simulators, sweeps, median(steps))
	return nil
}

// measureCalibrationLoop returns how many iterations per second this core runs of a fixed loop. The loop uses no
// memory, and each iteration depends on the previous one.
func measureCalibrationLoop() float64 {
	const steps = 200_000_000
	x, begin := uint64(1), time.Now()
	for range steps {
		x ^= x >> 30
		x *= 0xbf58476d1ce4e5b9
	}
	if took := time.Since(begin).Seconds(); x != 0 { // always true, but keeps the compiler from removing the loop
		return steps / took
	}
	return 0
}

func reportSimulationSpeeds(w io.Writer, simulators []*simulatorBinary, sweeps []scenarioAndSeedCount, steps float64) {
	fmt.Fprintf(w, "simulator speed on one core, which runs a fixed calibration loop at %.0f million steps per second; results are medians of %d rounds\n\n",
		steps/1e6, len(simulators[0].took[sweeps[0].scenario]))
	fmt.Fprintf(w, "%-12s %-12s %8s %10s %22s\n", "scenario", "", "seeds/s", "events/s", "seeds/billion steps")
	for _, what := range sweeps {
		seeds := make([][]float64, len(simulators))
		for i, s := range simulators {
			var events []float64
			for _, speeds := range s.took[what.scenario] {
				seeds[i], events = append(seeds[i], speeds.Seeds), append(events, speeds.Events)
			}
			fmt.Fprintf(w, "%-12s %-12.12s %8.1f %10.0f %22.1f\n", what.scenario, s.name, median(seeds[i]), median(events), median(seeds[i])/steps*1e9)
		}
		if len(simulators) > 1 {
			fmt.Fprintf(w, "%-12s %-12s %7.2f ×  (speedup over the earlier commit: the median of the per-round ratios)\n", "", "", medianRatio(seeds[0], seeds[1]))
		}
	}
}
