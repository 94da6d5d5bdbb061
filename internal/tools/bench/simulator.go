package main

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
	dir  string                   // private working directory
	took map[string][]sweepSpeeds // by scenario
}

// sweepSpeeds holds the rates that "simulate sweep --json" prints.
type sweepSpeeds struct {
	Seeds  float64 `json:"seeds_per_second"`
	Events float64 `json:"events_per_second"`
}

// sweepSpec specifies a sweep of the simulator: one run of the scenario for each seed from 1 to seeds.
type sweepSpec struct {
	scenario string
	seeds    int
}

func (s *simulatorBinary) path() string { return filepath.Join(s.dir, "simulate.exe") }

func (s *simulatorBinary) build(ctx context.Context, tree string) error {
	return runProgram(ctx, "go", "-C", tree, "build", "-o", s.path(), "./cmd/simulate")
}

// runSweep runs the simulator on one core for a range of seeds. A run that violates an invariant is an error, because
// it ends early and distorts the rate.
func (s *simulatorBinary) runSweep(ctx context.Context, spec sweepSpec) (speeds sweepSpeeds, err error) {
	c := newInterruptibleCommand(ctx, s.path(), "sweep", "--json", "--workers", "1", "--scenario", spec.scenario, "--seeds", fmt.Sprintf("1..%d", spec.seeds))
	c.Dir, c.Env = s.dir, append(os.Environ(), "GOMAXPROCS=1")
	text, err := commandOutput(c)
	if err == nil && (json.Unmarshal(text, &speeds) != nil || speeds.Seeds == 0) {
		err = fmt.Errorf("the sweep of %s printed no statistics: %.200s", spec.scenario, text)
	}
	return speeds, err
}

// nominalSeedTime is the assumed duration of one simulated run. It converts the length of a round to a number of seeds,
// so that all compared source trees do the same work.
const nominalSeedTime = 14 * time.Millisecond

// setupSimulator sets up the simulator's row of the table.
func setupSimulator(sys *systemUnderTest) (roundFunc, error) {
	s := &simulatorBinary{dir: sys.scratch}
	return func(length time.Duration) (roundResult, error) {
		speeds, err := s.runSweep(sys.ctx, sweepSpec{"standard", max(1, int(length/nominalSeedTime))})
		return roundResult{values: []float64{speeds.Seeds}}, err
	}, s.build(sys.ctx, sys.tree)
}

// benchSimulator measures two scenarios, alternating with the simulator of o.base, if set, and with a fixed
// calibration loop. Seeds per billion loop steps can be compared across machines.
func benchSimulator(o options, w io.Writer) error {
	sweeps := []sweepSpec{{"standard", 200}, {"membership", 50}}
	simulators := []*simulatorBinary{{name: "this tree", dir: o.scratch, took: map[string][]sweepSpeeds{}}}
	root, err := moduleRoot(o.ctx)
	if err == nil {
		err = simulators[0].build(o.ctx, root)
	}
	if err == nil && o.base != "" {
		base := &simulatorBinary{name: o.base, dir: filepath.Join(o.scratch, "earlier"), took: map[string][]sweepSpeeds{}}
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
				speeds, err := s.runSweep(o.ctx, what)
				if err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
				s.took[what.scenario] = append(s.took[what.scenario], speeds)
			}
		}
	}
	reportSweeps(w, simulators, sweeps, median(steps))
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

func reportSweeps(w io.Writer, simulators []*simulatorBinary, sweeps []sweepSpec, steps float64) {
	fmt.Fprintf(w, "on one core, which runs %.0f million steps of the calibration loop per second; medians of %d rounds\n\n",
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
			fmt.Fprintf(w, "%-12s %-12s %7.2f ×  (median of the ratios of the rounds, not the ratio of the medians)\n", "", "", medianRatio(seeds[0], seeds[1]))
		}
	}
}
