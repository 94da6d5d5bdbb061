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

	"github.com/sequitur-kv/sequitur/cmd/simulate/planted"
)

// The thresholds.
const (
	maxSeeds       = 2000 // a bug that takes longer counts as missed
	maxMissedOneIn = 15   // at most one in this many bugs of a layer may be missed
	medianSeeds    = 50
	medianElements = 15 // faults and operations after shrinking
	medianSeconds  = 10.0
)

// score is the result for one bug.
type score struct {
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
		err = compareWithCommit(ctx, os.Stdout, *base, flag.Args())
	} else {
		ok, err = run(ctx, os.Stdout, *bugDir, flag.Args(), mode{write: *write, rows: *rows, blind: *blind})
	}
	switch {
	case err != nil:
		fmt.Fprintf(os.Stderr, "scorecard: %v\n", err)
		os.Exit(2)
	case !ok:
		os.Exit(1)
	}
}

// mode holds the flags that select the measurement.
type mode struct {
	write, rows bool
	blind       uint64
}

// progress prints a line right away, because a whole scorecard takes long.
func progress(line string) { fmt.Fprint(os.Stderr, line) }

// run measures the named bugs, or all.
func run(ctx context.Context, out io.Writer, bugDir string, names []string, m mode) (bool, error) {
	bugs, _, err := planted.List(bugDir)
	if err != nil {
		return false, err
	}
	if len(names) > 0 {
		bugs = slices.DeleteFunc(bugs, func(b planted.Bug) bool { return !slices.Contains(names, b.Name) })
	}
	if len(bugs) == 0 {
		return false, fmt.Errorf("%s has no bug named %s", bugDir, strings.Join(names, " or "))
	}
	dir, err := os.MkdirTemp("", "scorecard")
	if err != nil {
		return false, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	builder, err := planted.NewBuilder(".", bugs, dir)
	if err != nil {
		return false, err
	}
	if m.blind > 0 {
		return true, searchBlind(ctx, out, builder, bugs, m.blind, dir)
	}
	if m.rows {
		return true, reportRedundantRows(ctx, out, builder, bugs)
	}
	var scores []score
	for _, bug := range bugs {
		s, err := measure(ctx, builder, bug, m.write)
		if err != nil {
			return false, fmt.Errorf("%s: %w", bug.Name, err)
		}
		progress(fmt.Sprintf("%-30s %s\n", bug.Name, s.by))
		scores = append(scores, s)
	}
	ok := report(out, scores)
	return ok, reportByCode(ctx, out, scores)
}

// measure plants a bug and looks for it.
func measure(ctx context.Context, builder *planted.Builder, bug planted.Bug, write bool) (score, error) {
	s := score{bug: bug}
	dir, err := os.MkdirTemp("", "scorecard")
	if err != nil {
		return s, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if what, aimed := bug.Aimed(); aimed {
		s.by = what
		s.found, err = builder.AimedFails(ctx, &bug)
		return s, err
	}
	begin := time.Now()
	capsule, err := s.search(ctx, builder, dir, maxSeeds)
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
	if err := simulate(ctx, builder, &bug, &shrunk, "shrink", capsule, "-o", small); err != nil {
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

// firstStage is the number of seeds after which a search first checks the effort. Each later stage ends at four times
// as many.
const firstStage = 100

// search finds the first seed that fails with the bug and passes without it, and returns its capsule. A bug that only
// increases effort is found at the end of a stage, and has no capsule.
func (s *score) search(ctx context.Context, builder *planted.Builder, dir string, most uint64) (capsule string, err error) {
	for first, last := uint64(1), min(firstStage, most); first <= most; {
		var sweep struct {
			Verdict    string
			Complaints []string
			Failures   []struct {
				Seed          uint64
				Name, Capsule string
			}
		}
		err := simulate(ctx, builder, &s.bug, &sweep, "sweep", "--scenario", s.bug.Scenario, "--first-failure", "--capsules", dir,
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
			if err := simulate(ctx, builder, nil, &without, "replay", "--verdict-only", failure.Capsule); err != nil {
				return "", err
			}
			if without[0].Verdict == "holds" {
				s.found, s.seeds, s.by = true, failure.Seed, failure.Name
				return failure.Capsule, nil
			}
			first = failure.Seed + 1
		}
		if first > last {
			last = min(4*last, most)
		}
	}
	return "", nil
}

// simulate runs the simulator and decodes its JSON output. A nonzero exit code is not an error.
func simulate(ctx context.Context, builder *planted.Builder, bug *planted.Bug, into any, args ...string) error {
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

// report prints a table for each layer and reports whether the thresholds are met.
func report(out io.Writer, scores []score) bool {
	var data, configuration []score
	for _, s := range scores {
		if s.bug.Configuration {
			configuration = append(configuration, s)
		} else {
			data = append(data, s)
		}
	}
	ok := true
	if len(data) > 0 {
		table(out, "data-plane", data)
		ok = checkDataPlane(out, data)
	}
	if len(configuration) > 0 {
		table(out, "configuration", configuration)
		ok = checkConfiguration(out, configuration) && ok
	}
	return ok
}

func table(out io.Writer, layer string, scores []score) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight|tabwriter.DiscardEmptyColumns)
	fmt.Fprintf(w, "seeds\tseconds\tfaults\toperations\tshrinking\t  %s bug, and the rule or test that detected it\n", layer)
	for _, s := range scores {
		what := fmt.Sprintf("  %s: %s", s.bug.Name, s.by)
		_, aimed := s.bug.Aimed()
		switch {
		case aimed:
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

// sums holds the totals that are compared with the thresholds.
type sums struct {
	searched, found             int       // by simulated runs
	aimed, silent               int       // bugs with a script or test; those that it misses
	seeds, elements, shrinkings []float64 // seeds of all searched bugs; the others of found bugs only
}

func add(scores []score) (total sums) {
	for _, s := range scores {
		if _, aimed := s.bug.Aimed(); aimed {
			total.aimed++
			if !s.found {
				total.silent++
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

// checkDataPlane requires that simulation finds data-plane bugs quickly and shrinks them well. Bugs with a script or
// test do not count toward those thresholds, but must be detected.
func checkDataPlane(out io.Writer, scores []score) bool {
	t := add(scores)
	ok := (t.searched-t.found)*maxMissedOneIn <= t.searched && median(t.seeds) <= medianSeeds && median(t.elements) <= medianElements &&
		median(t.shrinkings) <= medianSeconds && t.silent == 0
	fmt.Fprintf(out, "\n%d of %d found within %d seeds; medians: %.0f seeds (limit %d), shrunk to %.0f faults and operations (limit %d) in %.1f s (limit %.0f); %s\n\n",
		t.found, t.searched, maxSeeds, median(t.seeds), medianSeeds, median(t.elements), medianElements, median(t.shrinkings), medianSeconds, verdict(ok))
	return ok
}

// checkConfiguration requires only that configuration bugs are detected, by the means that their files name. Many
// need a sequence of events that only a script can arrange.
func checkConfiguration(out io.Writer, scores []score) bool {
	t := add(scores)
	missed := t.searched - t.found + t.silent
	ok := missed*maxMissedOneIn <= len(scores)
	fmt.Fprintf(out, "\n%d of %d found: %d by scripts and tests, %d within %d seeds; medians: %.0f seeds, shrunk to %.0f faults and operations in %.1f s; %s\n\n",
		len(scores)-missed, len(scores), t.aimed-t.silent, t.found, maxSeeds, median(t.seeds), median(t.elements), median(t.shrinkings), verdict(ok))
	return ok
}

func verdict(ok bool) string {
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
