package command

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// sweepJSON is the JSON result of running a range of seeds (a sweep), or of merging several such results.
type sweepJSON struct {
	Scenario        string            `json:"scenario"`
	First           uint64            `json:"first"`
	Last            uint64            `json:"last"`
	Verdict         string            `json:"verdict"`
	Seeds           uint64            `json:"seeds"` // number of seeds that were run
	Passed          uint64            `json:"passed"`
	Failed          uint64            `json:"failed"` // violated
	Undecided       uint64            `json:"undecided"`
	Events          uint64            `json:"events"`
	SeedsPerSecond  float64           `json:"seeds_per_second"`
	EventsPerSecond float64           `json:"events_per_second"`
	Probes          map[string]uint64 `json:"probes"`               // hits; required probes appear even if zero
	Reached         map[string]uint64 `json:"reached"`              // number of seeds that hit each probe
	Failures        []failureJSON     `json:"failures"`             // the violated and undecided seeds
	Missing         []string          `json:"missing"`              // ranges that were not run
	Whole           *seedRange        `json:"whole,omitempty"`      // range divided by --part; absent before 0.4.0
	Tally           lab.Tally         `json:"tally,omitempty"`      // the system's counters for its review
	Tallied         uint64            `json:"tallied,omitempty"`    // seeds in Tally; zero before 0.4.0
	Complaints      []string          `json:"complaints,omitempty"` // exceeded bounds and missed coverage
}

type seedRange struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

// missingSeedsBeforeAndAfter returns the parts of the requested seed range that this result does not cover: those
// before s.First and those after s.Last.
func (s *sweepJSON) missingSeedsBeforeAndAfter() (before, after []string) {
	if s.Whole != nil && s.Whole.First < s.First {
		before = []string{fmt.Sprintf("%d..%d", s.Whole.First, s.First-1)}
	}
	if s.Whole != nil && s.Whole.Last > s.Last {
		after = []string{fmt.Sprintf("%d..%d", s.Last+1, s.Whole.Last)}
	}
	return before, after
}

func newSweepJSON(c *commandState, s *lab.SweepResult, whole *seedRange, elapsed time.Duration) sweepJSON {
	seconds := max(elapsed.Seconds(), 1e-9)
	j := sweepJSON{
		Scenario: s.Scenario, First: s.First, Last: s.Last, Verdict: s.Verdict().String(),
		Seeds: s.Seeds, Passed: s.Passed, Failed: s.Failed, Undecided: s.Undecided, Events: s.Events,
		SeedsPerSecond: float64(s.Seeds) / seconds, EventsPerSecond: float64(s.Events) / seconds,
		Probes: make(map[string]uint64), Reached: make(map[string]uint64),
		Failures: make([]failureJSON, 0, len(s.Failures)), Missing: []string{}, Whole: whole,
		Tally: s.Tally, Complaints: reviewProblems(s.Review),
	}
	if len(s.Tally) > 0 {
		j.Tallied = s.Seeds
	}
	for _, name := range s.Unreached {
		j.Probes[name], j.Reached[name] = 0, 0
	}
	for _, p := range s.Probes {
		j.Probes[p.Name], j.Reached[p.Name] = p.Count, p.Seeds
	}
	for i := range s.Failures {
		j.Failures = append(j.Failures, newFailureJSON(c, &s.Failures[i]))
	}
	if s.Interrupted {
		j.Missing = append(j.Missing, fmt.Sprintf("%d of %d..%d", s.Last-s.First+1-s.Seeds, s.First, s.Last))
	}
	return j
}

func newMergeCommand(c *commandState) *cobra.Command {
	command := &cobra.Command{
		Use:   "merge FILE…",
		Short: "Combine the JSON results of several sweeps",
		Long: `merge combines the output of "sweep --part I/N --json" and prints the overall result. A file may
contain several results, and - means standard input. Other lines, such as log output, are skipped.

The exit codes are the same as for sweep. If a part is missing, the result is undecided.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			var parts []sweepJSON
			for _, name := range files {
				read, err := readSweeps(name, cmd.InOrStdin())
				if err != nil {
					return err
				}
				parts = append(parts, read...)
			}
			whole, err := c.mergeSweeps(parts)
			if err != nil {
				return err
			}
			return c.reportMergedSweeps(&whole, len(parts))
		},
	}
	c.addStatisticsFlags(command)
	return command
}

// readSweeps reads all sweep results from the named file, or from stdin if name is "-".
func readSweeps(name string, stdin io.Reader) (all []sweepJSON, err error) {
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return nil, fmt.Errorf("cannot read the sweep result: %w", err)
		}
		defer func() { _ = file.Close() }()
		stdin = file
	}
	in := bufio.NewReader(stdin)
	for {
		first, err := in.Peek(1)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if first[0] != '{' { // skip other output, such as log lines
			if _, err := in.ReadString('\n'); errors.Is(err, io.EOF) {
				break
			}
			continue
		}
		decoder := json.NewDecoder(in)
		var s sweepJSON
		if err := decoder.Decode(&s); err != nil {
			return nil, fmt.Errorf("%s: invalid sweep result: %w", name, err)
		}
		in = bufio.NewReader(io.MultiReader(decoder.Buffered(), in))
		all = append(all, s)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s contains no sweep result; expected the output of sweep --json", name)
	}
	return all, nil
}

// mergeSweeps combines the results of sweeps over parts of one seed range.
func (c *commandState) mergeSweeps(parts []sweepJSON) (whole sweepJSON, err error) {
	slices.SortFunc(parts, func(a, b sweepJSON) int { return cmp.Compare(a.First, b.First) })
	whole = sweepJSON{
		Scenario: parts[0].Scenario, First: parts[0].First, Probes: make(map[string]uint64), Reached: make(map[string]uint64),
		Failures: []failureJSON{}, Missing: []string{},
	}
	for i, p := range parts {
		switch {
		case p.Scenario != whole.Scenario:
			return whole, fmt.Errorf("cannot merge results of different scenarios, %s and %s; merge each scenario separately", whole.Scenario, p.Scenario)
		case i > 0 && p.First <= whole.Last:
			return whole, fmt.Errorf("cannot merge: seeds %d..%d appear in two results; remove one of those results", p.First, min(p.Last, whole.Last))
		case i > 0 && p.First > whole.Last+1:
			whole.Missing = append(whole.Missing, fmt.Sprintf("%d..%d", whole.Last+1, p.First-1))
		}
		whole.Last = p.Last
		whole.Seeds += p.Seeds
		whole.Passed += p.Passed
		whole.Failed += p.Failed
		whole.Undecided += p.Undecided
		whole.Events += p.Events
		whole.Tally.Add(p.Tally)
		whole.Tallied += p.Tallied
		whole.SeedsPerSecond += p.SeedsPerSecond
		whole.EventsPerSecond += p.EventsPerSecond
		whole.Failures = append(whole.Failures, p.Failures...)
		ends := slices.Concat(p.missingSeedsBeforeAndAfter()) // missing in an earlier merge, but other results may cover them
		whole.Missing = append(whole.Missing, slices.DeleteFunc(p.Missing, func(m string) bool { return slices.Contains(ends, m) })...)
		if p.Whole != nil {
			known := cmp.Or(whole.Whole, p.Whole)
			whole.Whole = &seedRange{min(known.First, p.Whole.First), max(known.Last, p.Whole.Last)}
		}
		for name, count := range p.Probes {
			whole.Probes[name] += count
			whole.Reached[name] += p.Reached[name]
		}
	}
	before, after := whole.missingSeedsBeforeAndAfter()
	whole.Missing = append(slices.Insert(whole.Missing, 0, before...), after...)
	if _, err := c.findSystem(whole.Scenario); err != nil && whole.Tallied > 0 {
		return whole, fmt.Errorf("cannot check the merged statistics against the limits of their scenario: %w", err)
	}
	swept := whole.toSweepResult(c)
	whole.Verdict, whole.Complaints = swept.Verdict().String(), reviewProblems(swept.Review)
	return whole, nil
}

// toSweepResult converts a JSON sweep result to a lab.SweepResult. It sets only the fields that determine the verdict.
func (s *sweepJSON) toSweepResult(c *commandState) lab.SweepResult {
	swept := lab.SweepResult{Passed: s.Passed, Undecided: s.Undecided, Interrupted: len(s.Missing) > 0}
	swept.Seeds, swept.Failed = s.Seeds, s.Failed
	if system, err := c.findSystem(s.Scenario); err == nil {
		swept.Unreached = slices.DeleteFunc(slices.Clone(system.Cast().Sometimes), func(name string) bool { return s.Reached[name] > 0 })
		swept.Review = lab.ReviewOf(system, s.Tallied, s.Tally)
	}
	return swept
}

func (c *commandState) reportMergedSweeps(s *sweepJSON, parts int) error {
	swept := s.toSweepResult(c)
	verdict := swept.Verdict()
	if c.json {
		return exitWithVerdict(verdict, writeJSON(c.stdout, s))
	}
	text := fmt.Sprintf("%s of %s, seeds %d..%d, in %s: ",
		words.Counted(s.Seeds, "seed"), s.Scenario, s.First, s.Last, words.Counted(parts, "part"))
	switch verdict {
	case lab.Holds:
		text += inGreen("no violation")
	case lab.Violated:
		if s.Failed > 0 {
			text += inBoldRed(words.Grouped(s.Failed) + " failed")
		} else {
			text += inBoldRed("failed: ") + "every run passed, but the sweep as a whole exceeds a limit"
		}
	case lab.Undecided:
		text += inBoldRed("undecided")
	}
	text += "\n"
	if len(s.Missing) > 0 {
		text += "  missing      " + words.List(s.Missing) + "\n"
	}
	for _, name := range slices.Sorted(maps.Keys(s.Reached)) {
		if s.Reached[name] == 0 {
			text += "  not reached  " + name + "\n"
		}
	}
	for i, f := range s.Failures {
		if i == maxDetailedFailures {
			text += fmt.Sprintf("  and %s more\n", words.Grouped(uint64(len(s.Failures)-maxDetailedFailures)))
			break
		}
		text += fmt.Sprintf("  seed %d: %s   %s\n", f.Seed, f.Name, f.Reproduce)
	}
	var review strings.Builder
	if s.Tallied > 0 || len(c.sections) > 0 {
		c.describeReview(&review, swept.Review)
	}
	isReviewed := s.Tallied > 0 || review.Len() > 0
	if isReviewed && s.Tallied < s.Seeds {
		fmt.Fprintf(&review, "  not counted  %s from an earlier release, which did not record these statistics\n",
			words.Counted(s.Seeds-s.Tallied, "seed"))
	}
	_, err := io.WriteString(c.stdout, text+review.String())
	return exitWithVerdict(verdict, err)
}
