// Command simbench measures how many seeds the simulator runs a second, beside another commit if one is named. Both are
// run in turns, on one core each time, and beside a loop that computes the same everywhere: of two machines, compare
// seeds per billion steps of it.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/internal/earlier"
)

// load is what is measured of a scenario: about two seconds in each turn.
type load struct {
	scenario string
	seeds    int
}

func main() {
	base := flag.String("base", "", "the release or `commit` to compare with; none: the present tree alone")
	turns := flag.Int("turns", 7, "how often each is run; the medians count")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout, *base, *turns, []load{{"standard", 200}, {"membership", 50}})
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "simbench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, out io.Writer, base string, turns int, loads []load) error {
	dir, err := os.MkdirTemp("", "simbench")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	programs := []*program{{name: "this tree"}}
	if base != "" {
		programs = append(programs, &program{name: base})
	}
	for i, p := range programs {
		p.dir = filepath.Join(dir, fmt.Sprint(i))
		build := func(tree string) error { return p.build(ctx, tree) }
		if i == 0 {
			err = build(".")
		} else {
			err = earlier.Tree(ctx, base, build)
		}
		if err != nil {
			return err
		}
	}
	var steps []float64
	for range turns {
		steps = append(steps, calibrate())
		for _, l := range loads {
			for _, p := range programs {
				if err := p.measure(ctx, l); err != nil {
					return err
				}
			}
		}
	}
	report(out, programs, loads, median(steps))
	return nil
}

// program is a simulator and what was measured of it.
type program struct {
	name string // a commit, or the present tree
	dir  string // of its own, which is removed in the end
	took map[string][]figures
}

// figures are those that a sweep prints.
type figures struct {
	Seeds  float64 `json:"seeds_per_second"`
	Events float64 `json:"events_per_second"`
}

func (p *program) file() string { return filepath.Join(p.dir, "simulate.exe") }

// build compiles the simulator of a tree.
func (p *program) build(ctx context.Context, tree string) error {
	if output, err := exec.CommandContext(ctx, "go", "-C", tree, "build", "-o", p.file(), "./cmd/simulate").CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, output)
	}
	return nil
}

// measure runs seeds of a scenario on one core. Whether they hold is another question.
func (p *program) measure(ctx context.Context, l load) error {
	c := exec.CommandContext(ctx, p.file(), "sweep", "--json", "--workers", "1", "--scenario", l.scenario, "--seeds", fmt.Sprintf("1..%d", l.seeds))
	c.Dir, c.Env = p.dir, append(os.Environ(), "GOMAXPROCS=1")
	var stderr bytes.Buffer
	c.Stderr = &stderr
	output, err := c.Output()
	var f figures
	if json.Unmarshal(output, &f) != nil || f.Seeds == 0 || ctx.Err() != nil {
		return fmt.Errorf("%s, %s: %w\n%s", p.name, l.scenario, cmp.Or(err, errors.New("no figures")), stderr.Bytes())
	}
	if p.took == nil {
		p.took = make(map[string][]figures)
	}
	p.took[l.scenario] = append(p.took[l.scenario], f)
	return nil
}

// calibrate is how many steps a second this core makes of a computation that needs no memory: each waits for the one
// before it.
func calibrate() float64 {
	const steps = 200_000_000
	x, begin := uint64(1), time.Now()
	for range steps {
		x ^= x >> 30
		x *= 0xbf58476d1ce4e5b9
	}
	if took := time.Since(begin).Seconds(); x != 0 { // which it never is; but the compiler cannot leave the loop out
		return steps / took
	}
	return 0
}

func report(out io.Writer, programs []*program, loads []load, steps float64) {
	_, _ = fmt.Fprintf(out, "on one core, which makes %.0f million steps of the calibrated loop a second; medians of %d turns\n\n", steps/1e6, len(programs[0].took[loads[0].scenario]))
	_, _ = fmt.Fprintf(out, "%-12s %-12s %8s %10s %22s\n", "scenario", "", "seeds/s", "events/s", "seeds/billion steps")
	for _, l := range loads {
		for _, p := range programs {
			seeds, events := p.medians(l.scenario)
			_, _ = fmt.Fprintf(out, "%-12s %-12.12s %8.1f %10.0f %22.1f\n", l.scenario, p.name, seeds, events, seeds/steps*1e9)
		}
		if len(programs) > 1 {
			ratios := make([]float64, len(programs[0].took[l.scenario]))
			for turn, f := range programs[0].took[l.scenario] {
				ratios[turn] = f.Seeds / programs[1].took[l.scenario][turn].Seeds
			}
			_, _ = fmt.Fprintf(out, "%-12s %-12s %7.2f ×  (median of the ratios of the turns, not the ratio of the medians)\n", "", "", median(ratios))
		}
	}
}

func (p *program) medians(scenario string) (seeds, events float64) {
	var all, allEvents []float64
	for _, f := range p.took[scenario] {
		all, allEvents = append(all, f.Seeds), append(allEvents, f.Events)
	}
	return median(all), median(allEvents)
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
