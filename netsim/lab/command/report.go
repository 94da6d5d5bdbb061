package command

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/fatih/color"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// maxDetailedFailures is the number of failures that the sweep command reports in detail. For the others, it prints
// only seeds.
const maxDetailedFailures = 3

// printSweepHeader prints the seed range and the system before a sweep starts, so that it can be reproduced even after
// a crash.
func printSweepHeader(c *commandState, system lab.System, first, last uint64, note string) {
	out := c.stdout
	if c.json {
		out = c.stderr // keep standard output free for the JSON result
	}
	_, _ = fmt.Fprintf(out, "seeds %d..%d\n%s\n%s", first, last, describeSystem(system), note)
}

// reportRun prints the result of one seed; the error carries the exit code.
func (c *commandState) reportRun(system lab.System, r *lab.Result) error {
	if err := c.writeFailureCapsules(system, []lab.Result{*r}); err != nil {
		return err
	}
	if c.json {
		return exitWithVerdict(r.Verdict, writeJSON(c.stdout, newRunJSON(r)))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", describeSystem(system))
	if r.Failure != nil {
		b.WriteByte('\n')
		describeFailure(&b, c, r)
		b.WriteByte('\n')
	} else {
		fmt.Fprintf(&b, "seed %d: %s\n", r.Seed, inGreen("no violation"))
	}
	describeUnrecoverable(&b, r)
	c.describeRun(&b, r)
	_, err := io.WriteString(c.stdout, b.String())
	return exitWithVerdict(r.Verdict, err)
}

// describeRun prints the statistics of a run.
func (c *commandState) describeRun(b *strings.Builder, r *lab.Result) {
	stats := c.newStats()
	stats.Add(r)
	b.WriteString(stats.Lines())
	names := make([]string, len(r.Probes))
	for i, p := range r.Probes {
		names[i] = fmt.Sprintf("%s %s", p.Name, words.Grouped(p.Count))
	}
	fmt.Fprintf(b, "  probes       %s\n", textOrNone(strings.Join(names, " · ")))
	describeContract(b, r)
	fmt.Fprintf(b, "  events       %s in %v of virtual time\n", words.Grouped(r.Events), r.Virtual.Duration().Round(time.Millisecond))
	fmt.Fprintf(b, "  digest       %016x\n", r.Digest)
}

// reportSweep prints the result of a sweep. The error carries the exit code.
func (c *commandState) reportSweep(system lab.System, s *lab.SweepResult, whole *seedRange, stats Stats, elapsed time.Duration) error {
	if err := c.writeFailureCapsules(system, s.Failures); err != nil {
		return err
	}
	if c.json {
		return exitWithVerdict(s.Verdict(), writeJSON(c.stdout, newSweepJSON(c, s, whole, elapsed)))
	}
	var b strings.Builder
	b.WriteByte('\n')
	for i := range s.Failures {
		if i == maxDetailedFailures {
			seeds := make([]string, 0, len(s.Failures)-maxDetailedFailures)
			for _, f := range s.Failures[maxDetailedFailures:min(len(s.Failures), maxDetailedFailures+20)] {
				seeds = append(seeds, fmt.Sprint(f.Seed))
			}
			fmt.Fprintf(&b, "and %d more failures, including seeds %s\n\n", len(s.Failures)-maxDetailedFailures, strings.Join(seeds, ", "))
			break
		}
		describeFailure(&b, c, &s.Failures[i])
		b.WriteByte('\n')
	}
	describeWhatWasTested(&b, s, stats)
	b.WriteString("\n" + sweepHeadline(s))
	isUndecidedByProbes := s.Verdict() == lab.Undecided && len(s.Unreached) > 0
	if c.verbose || isUndecidedByProbes {
		describeProbes(&b, system, s)
	}
	if c.verbose {
		c.describeSweepStatistics(&b, s, stats, elapsed)
	}
	c.describeReview(&b, s.Review)
	_, err := io.WriteString(c.stdout, b.String())
	return exitWithVerdict(s.Verdict(), err)
}

// describeWhatWasTested prints the part of a sweep's summary that precedes the verdict.
func describeWhatWasTested(b *strings.Builder, s *lab.SweepResult, stats Stats) {
	fmt.Fprintf(b, "  tested       %s, one per seed, covering %s of simulated time\n",
		words.Counted(s.Seeds, "run"), formatRoughly(s.Virtual.Duration()))
	if summarizer, ok := stats.(Summarizer); ok {
		b.WriteString(summarizer.Summary())
		return
	}
	b.WriteString(stats.Lines())
}

// describeSweepStatistics prints the lines that --verbose adds to the summary of a sweep.
func (c *commandState) describeSweepStatistics(b *strings.Builder, s *lab.SweepResult, stats Stats, elapsed time.Duration) {
	if _, ok := stats.(Summarizer); ok { // otherwise they are part of the summary
		b.WriteString(stats.Lines())
	}
	seconds := max(elapsed.Seconds(), 1e-9)
	fmt.Fprintf(b, "  speed        %s seeds/s   %s events/s   %s × real time   %s events per seed\n",
		words.Grouped(uint64(float64(s.Seeds)/seconds)), formatRate(float64(s.Events)/seconds),
		words.Grouped(uint64(s.Virtual.Duration().Seconds()/seconds)), words.Grouped(s.Events/max(1, s.Seeds)))
	fmt.Fprintf(b, "  probe pairs  %s reached together in a run; new pairs per 1,000 seeds: %s\n",
		words.Grouped(uint64(s.Ground.Pairs())), formatSparkline(s.Ground.NewPairsPerBlock()))
	fmt.Fprintf(b, "  recovery     time from the end of faults to the last delayed response: p99 %s, max %s%s\n",
		formatSeconds(s.Recovery.Percentile(99)), formatSeconds(s.Recovery.Longest), c.slowestSeedSuffix(s))
}

// slowestSeedSuffix returns, in parentheses, the command for the seed that took longest to respond after the faults
// ended. It returns "" if no response was delayed.
func (c *commandState) slowestSeedSuffix(s *lab.SweepResult) string {
	if s.Recovery.Longest == 0 {
		return ""
	}
	return " (" + reproduceSeedCommand(c, s.Recovery.Seed) + ")"
}

// sweepHeadline returns the verdict line of a sweep.
func sweepHeadline(s *lab.SweepResult) string {
	text := words.Counted(s.Seeds, "seed") + ": "
	if s.Stopped {
		text = fmt.Sprintf("stopped after %s of %s: ", words.Grouped(s.Seeds), words.Counted(s.Last-s.First+1, "seed"))
	}
	if s.Interrupted {
		text = fmt.Sprintf("interrupted after %s of %s: ", words.Grouped(s.Seeds), words.Counted(s.Last-s.First+1, "seed"))
	}
	switch {
	case s.Failed > 0:
		return text + inBoldRed(fmt.Sprintf("%s failed", words.Grouped(s.Failed))) + fmt.Sprintf(", %s passed\n", words.Grouped(s.Passed))
	case s.Review.Verdict() == lab.Violated:
		return text + inBoldRed("failed: ") + "every run passed, but the sweep as a whole exceeds a limit\n"
	case s.Undecided > 0:
		return text + inBoldRed(fmt.Sprintf("%s undecided", words.Grouped(s.Undecided))) + fmt.Sprintf(", %s passed\n", words.Grouped(s.Passed))
	case s.Interrupted:
		return text + "no violation so far, undecided\n"
	case s.Review.Verdict() == lab.Undecided:
		return text + inBoldRed("undecided: ") + "no violation, but the runs missed a coverage goal of the scenario\n"
	case s.Verdict() == lab.Undecided:
		return text + inBoldRed("undecided: ") + "no violation, but required coverage probes were never reached\n"
	}
	return text + inGreen("no violation") + "\n"
}

// describeUnrecoverable prints any damage that exceeds the system's fault tolerance.
func describeUnrecoverable(b *strings.Builder, r *lab.Result) {
	if r.Ruin != "" {
		fmt.Fprintf(b, "  the faults exceeded what the system tolerates: %s\n", r.Ruin)
	}
}

// describeContract prints the tier of a run, and the checks that were waived because an injected fault makes their
// violation legitimate.
func describeContract(b *strings.Builder, r *lab.Result) {
	list := func(head string, lines []string) {
		for _, line := range lines {
			fmt.Fprintf(b, "  %-12s %s\n", head, line)
			head = ""
		}
	}
	list("tier", r.Tier)
	list("exemptions", r.Excused)
}

func describeFailure(b *strings.Builder, c *commandState, r *lab.Result) {
	f := r.Failure
	first, rest, _ := strings.Cut(f.Explanation, "\n")
	if !f.IsSelfExplanatory() {
		first = f.Name + ": " + first
	}
	fmt.Fprintf(b, "seed %d: %s\n", r.Seed, inBoldRed(first))
	if r.Scenario != "" && c.scenario != "" && r.Scenario != c.scenario { // the seed of a swarm selected this scenario
		fmt.Fprintf(b, "  in scenario %s\n", r.Scenario)
	}
	if f.At != 0 {
		line := fmt.Sprintf("  at %.3f s   %s", f.At.Duration().Seconds(), f.Event)
		b.WriteString("\n" + strings.TrimRight(line, " ") + "\n")
	}
	if rest = strings.Trim(rest, "\n"); rest != "" {
		fmt.Fprintf(b, "\n%s\n", rest)
	}
	fmt.Fprintf(b, "\n  reproduce   %s\n", reproduceSeedCommand(c, r.Seed))
	if file := c.written[r.Seed]; file != "" {
		fmt.Fprintf(b, "  replay      %s replay %s\n", c.Name, file)
		fmt.Fprintf(b, "  shrink      %s shrink %-30s (currently %s, %s)\n", c.Name, file, words.Counted(len(r.Faults), "fault"), words.Counted(r.Operations, "operation"))
	}
}

// reproduceSeedCommand returns the command that reruns a seed.
func reproduceSeedCommand(c *commandState, seed uint64) string {
	text := fmt.Sprintf("%s run --seed %d", c.Name, seed)
	if c.scenario != c.Systems[0].Name() {
		text += " --scenario " + c.scenario
	}
	if c.judged {
		text += " --" + c.Judge
	}
	return text
}

func formatSeconds(t netsim.Time) string {
	return words.FormatDuration(t.Duration().Round(time.Millisecond))
}

// formatRoughly formats a duration in whole hours or minutes if it has at least two of them.
func formatRoughly(d time.Duration) string {
	switch {
	case d >= 2*time.Hour:
		return words.Counted(uint64(d/time.Hour), "hour")
	case d >= 2*time.Minute:
		return words.Counted(uint64(d/time.Minute), "minute")
	}
	return words.FormatDuration(d.Round(time.Millisecond))
}

// formatSparkline formats points as a one-line bar chart, followed by the last five values as numbers.
func formatSparkline(points []int) string {
	const bars, most = "▁▂▃▄▅▆▇█", 60
	if len(points) == 0 {
		return "none"
	}
	var shape, values strings.Builder
	for _, n := range points[max(0, len(points)-most):] {
		shape.WriteRune([]rune(bars)[n*7/max(1, slices.Max(points))])
	}
	for i, n := range points[max(0, len(points)-5):] {
		if i > 0 {
			values.WriteString(", ")
		}
		values.WriteString(words.Grouped(uint64(n)))
	}
	if len(points) == 1 {
		return values.String()
	}
	return shape.String() + "  last: " + values.String()
}

// describeSystem returns a one-line description of a system.
func describeSystem(system lab.System) string {
	if s, ok := system.(fmt.Stringer); ok {
		return s.String()
	}
	return system.Name()
}

func describeProbes(b *strings.Builder, system lab.System, s *lab.SweepResult) {
	required := system.Cast().Sometimes
	if len(required) == 0 {
		return
	}
	fmt.Fprintf(b, "  coverage     %d of %d required probes (rare events) reached", len(required)-len(s.Unreached), len(required))
	if len(s.Unreached) > 0 {
		fmt.Fprintf(b, "; not reached: %s\n", strings.Join(s.Unreached, ", "))
		return
	}
	var rarest lab.ProbeStats
	for _, name := range required {
		if p := s.Reached(name); rarest.Name == "" || p.Seeds < rarest.Seeds {
			rarest = p
		}
	}
	if rarest.Name != "" {
		fmt.Fprintf(b, "; rarest: %s (%s)", rarest.Name, words.Counted(rarest.Seeds, "seed"))
	}
	b.WriteByte('\n')
}

// exitWithVerdict converts a verdict to an exit code. A failure to write the result takes precedence over the verdict.
func exitWithVerdict(v lab.Verdict, err error) error {
	if err != nil {
		return fmt.Errorf("cannot write the result: %w", err)
	}
	switch v {
	case lab.Holds:
		return nil
	case lab.Violated:
		return exitError{ExitViolated}
	case lab.Undecided:
	}
	return exitError{ExitUndecided}
}

type failureJSON struct {
	Seed        uint64 `json:"seed"`
	Scenario    string `json:"scenario,omitempty"` // chosen by the seed, in a swarm
	Verdict     string `json:"verdict"`
	Kind        string `json:"kind"`
	Name        string `json:"name"`
	Explanation string `json:"explanation"`
	Reproduce   string `json:"reproduce"`
	Capsule     string `json:"capsule,omitempty"` // name of the capsule file
}

func newFailureJSON(c *commandState, r *lab.Result) failureJSON {
	return failureJSON{
		Seed: r.Seed, Scenario: r.Scenario, Verdict: r.Verdict.String(), Kind: string(r.Failure.Kind), Name: r.Failure.Name,
		Explanation: r.Failure.Explanation, Reproduce: reproduceSeedCommand(c, r.Seed), Capsule: c.written[r.Seed],
	}
}

type runJSON struct {
	Seed           uint64   `json:"seed"`
	Scenario       string   `json:"scenario"`
	Verdict        string   `json:"verdict"`
	Digest         string   `json:"digest"`
	Events         uint64   `json:"events"`
	Operations     int      `json:"operations"`
	VirtualSeconds float64  `json:"virtual_seconds"`
	Failure        string   `json:"failure,omitempty"`
	Ruin           string   `json:"ruin,omitempty"` // damage that exceeds the system's fault tolerance
	Excused        []string `json:"excused,omitempty"`
	Tier           []string `json:"tier,omitempty"`
}

func newRunJSON(r *lab.Result) runJSON {
	j := runJSON{
		Seed: r.Seed, Scenario: r.Scenario, Verdict: r.Verdict.String(), Digest: fmt.Sprintf("%016x", r.Digest),
		Events: r.Events, Operations: r.Operations, VirtualSeconds: float64(r.Virtual) / float64(netsim.Second), Ruin: r.Ruin,
		Excused: r.Excused, Tier: r.Tier,
	}
	if r.Failure != nil {
		j.Failure = r.Failure.Name + ": " + r.Failure.Explanation
	}
	return j
}

func writeJSON(w io.Writer, v any) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	return encoder.Encode(v)
}

func inGreen(text string) string { return color.New(color.FgGreen).Sprint(text) }

func inBoldRed(text string) string { return color.New(color.FgRed, color.Bold).Sprint(text) }

func textOrNone(text string) string {
	if text == "" {
		return "none"
	}
	return text
}

// formatRate formats a rate with about two significant digits, as in "940", "12 k" or "1.4 M".
func formatRate(x float64) string {
	switch {
	case x < 1e3:
		return fmt.Sprintf("%.0f", x)
	case x < 1e6:
		return fmt.Sprintf("%.0f k", x/1e3)
	default:
		return fmt.Sprintf("%.1f M", x/1e6)
	}
}
