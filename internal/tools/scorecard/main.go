// Command scorecard plants each bug in turn, and measures how quickly the simulator finds it and how far it shrinks
// the failure. Run it at the module root, or use "make scorecard".
//
// Exit codes: 0 all thresholds are met; 1 one is missed; 2 bad usage, or the tree cannot be built.
package main

import (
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
	"strings"
	"text/tabwriter"
	"time"

	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

// The thresholds.
const (
	maxSeeds       = 2000 // a bug that takes longer counts as missed
	maxMissedOneIn = 15   // at most one in this many bugs of a layer may be missed
	medianSeeds    = 50
	medianElements = 15 // faults and operations after shrinking
	medianSeconds  = 10.0
)

// bugScore records whether and how quickly one planted bug was detected.
type bugScore struct {
	bug        planted.Bug
	found      bool
	by         string // the rule or script that detected it
	seeds      uint64
	seconds    float64
	faults     int
	operations int
	shrinking  float64
}

func main() {
	write := flag.Bool("write", false, "save the shrunk capsules next to the bug files")
	bugDir := flag.String("bugs", "cmd/simulate/planted/testdata", "`directory` of the bug files")
	base := flag.String("base", "", "only compare the time to find the bugs with this `commit`")
	rows := flag.Bool("rows", false, "only report which scenarios of \"make seeds\" find a bug that no other one finds (about an hour)")
	blind := flag.Uint64("blind", 0, "only search for the bugs in this many `seeds` of the swarm")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ok, err := true, error(nil)
	if *base != "" {
		err = compareWithCommit(ctx, os.Stdout, *base, flag.Args(), *blind)
	} else {
		ok, err = run(ctx, os.Stdout, *bugDir, flag.Args(), modeFlags{write: *write, rows: *rows, blind: *blind})
	}
	switch {
	case err != nil:
		fmt.Fprintf(os.Stderr, "scorecard: %v\n", err)
		os.Exit(2)
	case !ok:
		os.Exit(1)
	}
}

// modeFlags holds the flags that select the measurement.
type modeFlags struct {
	write, rows bool
	blind       uint64
}

// printProgress prints a line to standard error right away, because scoring all bugs takes a long time.
func printProgress(line string) { fmt.Fprint(os.Stderr, line) }

// run scores the named bugs, or all bugs if names is empty, and reports whether the thresholds are met.
func run(ctx context.Context, out io.Writer, bugDir string, names []string, m modeFlags) (bool, error) {
	all, _, err := planted.List(bugDir)
	if err != nil {
		return false, err
	}
	bugs := all
	if len(names) > 0 {
		bugs = slices.DeleteFunc(slices.Clone(all), func(b planted.Bug) bool { return !slices.Contains(names, b.Name) })
	}
	if len(bugs) == 0 {
		return false, fmt.Errorf("%s has no bug named %s", bugDir, strings.Join(names, " or "))
	}
	dir, err := os.MkdirTemp("", "scorecard")
	if err != nil {
		return false, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	builder, err := planted.NewBuilder(".", all, dir) // every selection shares one build with "make planted"
	if err != nil {
		return false, err
	}
	if m.blind > 0 {
		return true, searchWithRandomScenarios(ctx, out, builder, bugs, m.blind, dir)
	}
	if m.rows {
		return true, reportRedundantScenarios(ctx, out, builder, bugs)
	}
	var scores []bugScore
	for _, bug := range bugs {
		s, err := scoreBug(ctx, builder, bug, m.write)
		if err != nil {
			return false, fmt.Errorf("%s: %w", bug.Name, err)
		}
		printProgress(fmt.Sprintf("%-30s %s\n", bug.Name, s.by))
		scores = append(scores, s)
	}
	ok := reportScores(out, scores)
	return ok, reportDetectionByCodeArea(ctx, out, scores)
}

// scoreBug plants a bug, measures how quickly the simulator finds it, and shrinks the failing run. If write is true, it
// saves the shrunk run next to the bug's file.
func scoreBug(ctx context.Context, builder *planted.Builder, bug planted.Bug, write bool) (bugScore, error) {
	s := bugScore{bug: bug}
	dir, err := os.MkdirTemp("", "scorecard")
	if err != nil {
		return s, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if what, hasDedicatedTest := bug.DedicatedTest(); hasDedicatedTest {
		s.by = what
		s.found, err = builder.DedicatedTestFails(ctx, &bug)
		return s, err
	}
	begin := time.Now()
	capsule, err := s.findFirstFailingSeed(ctx, builder, dir, maxSeeds)
	if err != nil {
		return s, err
	}
	s.seconds = time.Since(begin).Seconds()
	if !s.found {
		s.by = "not found"
	}
	if capsule == "" {
		return s, nil
	}
	var shrunk struct {
		Faults, Operations int
		Seconds            float64
	}
	small := filepath.Join(dir, "small.capsule")
	if err := runSimulatorJSON(ctx, builder, &bug, &shrunk, "shrink", capsule, "-o", small); err != nil {
		return s, err
	}
	s.faults, s.operations, s.shrinking = shrunk.Faults, shrunk.Operations, shrunk.Seconds
	if !write {
		return s, nil
	}
	text, err := os.ReadFile(small)
	if err != nil {
		return s, err
	}
	return s, os.WriteFile(bug.Capsule(), text, 0o644)
}

// firstStageSeeds is the number of seeds in the first stage of a search. Each later stage ends at four times as many
// seeds. At the end of a stage, the simulator checks whether the nodes did too much work.
const firstStageSeeds = 100

// findFirstFailingSeed finds the first seed that fails with the bug and passes without it. It returns the path of the
// capsule, the file that reproduces that run. A bug that only makes the nodes do more work is found at the end of a
// stage (see firstStageSeeds), and has no capsule.
func (s *bugScore) findFirstFailingSeed(ctx context.Context, builder *planted.Builder, dir string, seedLimit uint64) (capsule string, err error) {
	for first, last := uint64(1), min(firstStageSeeds, seedLimit); first <= seedLimit; {
		var sweep struct {
			Verdict    string
			Complaints []string
			Failures   []struct {
				Seed          uint64
				Name, Capsule string
			}
		}
		err := runSimulatorJSON(ctx, builder, &s.bug, &sweep, "sweep", "--scenario", s.bug.Scenario, "--first-failure", "--capsules", dir,
			"--seeds", fmt.Sprintf("%d..%d", first, last))
		switch {
		case err != nil:
			return "", err
		case len(sweep.Failures) == 0 && sweep.Verdict == "violated":
			s.found, s.seeds, s.by = true, last, sweep.Complaints[0]
			return "", nil
		case len(sweep.Failures) == 0:
			first = last + 1
		default:
			failure := sweep.Failures[0]
			var without []struct{ Verdict string }
			if err := runSimulatorJSON(ctx, builder, nil, &without, "replay", "--verdict-only", failure.Capsule); err != nil {
				return "", err
			}
			if without[0].Verdict == "holds" {
				s.found, s.seeds, s.by = true, failure.Seed, failure.Name
				return failure.Capsule, nil
			}
			first = failure.Seed + 1
		}
		if first > last {
			last = min(4*last, seedLimit)
		}
	}
	return "", nil
}

// runSimulatorJSON runs the simulator and decodes its JSON output. A nonzero exit code is not an error.
func runSimulatorJSON(ctx context.Context, builder *planted.Builder, bug *planted.Bug, into any, args ...string) error {
	command, err := builder.Simulate(ctx, bug, append(args, "--json")...)
	if err != nil {
		return err
	}
	output, err := command.Output()
	var failed *exec.ExitError
	if err != nil && !errors.As(err, &failed) {
		return err
	}
	if err := json.Unmarshal(output, into); err != nil {
		text := ""
		if failed != nil {
			text = string(failed.Stderr)
		}
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, text)
	}
	return nil
}

// reportScores prints one table for the data-plane bugs and one for the configuration bugs, and reports whether the
// detection thresholds are met.
func reportScores(out io.Writer, scores []bugScore) bool {
	var data, configuration []bugScore
	for _, s := range scores {
		if s.bug.Configuration {
			configuration = append(configuration, s)
		} else {
			data = append(data, s)
		}
	}
	ok := true
	if len(data) > 0 {
		printScoreTable(out, "data-plane", data)
		ok = checkDataPlaneThresholds(out, data)
	}
	if len(configuration) > 0 {
		printScoreTable(out, "configuration", configuration)
		ok = checkConfigurationThresholds(out, configuration) && ok
	}
	return ok
}

func printScoreTable(out io.Writer, layer string, scores []bugScore) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight|tabwriter.DiscardEmptyColumns)
	fmt.Fprintf(w, "seeds\tseconds\tfaults\toperations\tshrinking\t  %s bug, and the rule or test that detected it\n", layer)
	for _, s := range scores {
		what := fmt.Sprintf("  %s: %s", s.bug.Name, s.by)
		_, hasDedicatedTest := s.bug.DedicatedTest()
		switch {
		case hasDedicatedTest:
			if !s.found {
				what += ", which DOES NOT find it"
			}
			fmt.Fprintf(w, "\u2013\t\u2013\t\u2013\t\u2013\t\u2013\t%s\n", what)
			continue
		case s.bug.Scenario != "standard":
			what += " (scenario " + s.bug.Scenario + ")"
		}
		if s.found {
			fmt.Fprintf(w, "%d\t%.1f\t%d\t%d\t%.1f s\t%s\n", s.seeds, s.seconds, s.faults, s.operations, s.shrinking, what)
		} else {
			fmt.Fprintf(w, ">%d\t%.1f\t\u2013\t\u2013\t\u2013\t%s\n", maxSeeds, s.seconds, what)
		}
	}
	_ = w.Flush()
}

// scoreTotals summarizes the results for all planted bugs, for comparison with the detection thresholds.
type scoreTotals struct {
	searched, found              int       // bugs searched for by simulation, and those of them that it found
	dedicated, missedByDedicated int       // bugs that name a script or test, and those of them that it misses
	seeds, elements, shrinkings  []float64 // seeds of all searched bugs; the others of found bugs only
}

func totalScores(scores []bugScore) (total scoreTotals) {
	for _, s := range scores {
		if _, hasDedicatedTest := s.bug.DedicatedTest(); hasDedicatedTest {
			total.dedicated++
			if !s.found {
				total.missedByDedicated++
			}
			continue
		}
		total.searched++
		if !s.found {
			total.seeds = append(total.seeds, maxSeeds+1)
			continue
		}
		total.found++
		total.seeds = append(total.seeds, float64(s.seeds))
		total.elements = append(total.elements, float64(s.faults+s.operations))
		total.shrinkings = append(total.shrinkings, s.shrinking)
	}
	return total
}

// checkDataPlaneThresholds reports whether simulation finds the data-plane bugs quickly enough, and shrinks the failing
// runs enough. Bugs with their own script or test do not count toward those thresholds, but must be detected.
func checkDataPlaneThresholds(out io.Writer, scores []bugScore) bool {
	t := totalScores(scores)
	ok := (t.searched-t.found)*maxMissedOneIn <= t.searched && median(t.seeds) <= medianSeeds && median(t.elements) <= medianElements &&
		median(t.shrinkings) <= medianSeconds && t.missedByDedicated == 0
	fmt.Fprintf(out, "\n%d of %d bugs found within %d seeds; medians: found after %.0f seeds (limit %d), failing run shrunk to %.0f faults and operations (limit %d) in %.1f s (limit %.0f); %s\n\n",
		t.found, t.searched, maxSeeds, median(t.seeds), medianSeeds, median(t.elements), medianElements, median(t.shrinkings), medianSeconds, formatVerdict(ok))
	return ok
}

// checkConfigurationThresholds reports whether enough bugs in the configuration layer are detected by the scenario,
// script or test that their files name. It has no other threshold, because many of these bugs need a sequence of events
// that only a script can arrange.
func checkConfigurationThresholds(out io.Writer, scores []bugScore) bool {
	t := totalScores(scores)
	missed := t.searched - t.found + t.missedByDedicated
	ok := missed*maxMissedOneIn <= len(scores)
	fmt.Fprintf(out, "\n%d of %d bugs found: %d by scripts and tests, %d by simulation within %d seeds; medians: found after %.0f seeds, failing run shrunk to %.0f faults and operations in %.1f s; %s\n\n",
		len(scores)-missed, len(scores), t.dedicated-t.missedByDedicated, t.found, maxSeeds, median(t.seeds), median(t.elements), median(t.shrinkings), formatVerdict(ok))
	return ok
}

func formatVerdict(ok bool) string {
	if ok {
		return "all thresholds met"
	}
	return "THRESHOLD MISSED"
}

// median returns the median. For an even count it returns the greater of the two middle values.
func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Clone(values)
	slices.Sort(sorted)
	return sorted[len(sorted)/2]
}
