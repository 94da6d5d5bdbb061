package netsimtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// capsuleDir is the directory for the replay files (capsules) of failed runs, relative to the test's directory.
const capsuleDir = "testdata/netsim"

// Sweep searches for a failing seed on all processors. It first replays the saved failures, then runs the seeds from
// 1 to seeds. At the first failure it shrinks the run, prints its trace, saves it as a capsule in testdata/netsim and
// stops the test. It also fails if a probe in Plan.Sometimes was never hit, or a fault in Plan.Script never had an
// effect.
//
// To detect nondeterminism, it runs each seed twice. Once the second runs have taken two seconds, it does so only for
// every tenth seed and for failures.
//
// A seed that a check cannot decide is not a failure, and is neither shrunk nor saved. Sweep logs a warning, and fails
// only if more than 5 % of the seeds are undecided.
//
// With -netsim.for=5m it runs as many fresh seeds as the time allows.
func Sweep[M any](t testing.TB, seeds int, plan lab.Plan[M]) {
	t.Helper()
	if seeds < 1 {
		t.Fatalf("netsim: the number of seeds must be positive, got %d", seeds)
	}
	system := newSystem(t, plan)
	if file := flagValue(capsuleFlag); file != "" {
		replayFile(t, system, file)
		return
	}
	if only := uintFlagValue(seedFlag); only != 0 {
		runSingleSeed(t, system, only)
		return
	}
	replaySavedFailures(t, system)
	first := system.Draw(1)
	if difference := lab.FirstDifference(system, &first); difference != "" {
		t.Fatalf("%s:\n  %s", nondeterminismMessage(1), difference)
	}
	options := lab.SweepOptions{First: 1, Last: uint64(seeds), Workers: runtime.GOMAXPROCS(0)}
	if count := uintFlagValue(seedsFlag); count != 0 {
		options.Last = count
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if long := durationFlagValue(forFlag); long > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, long)
		defer cancel()
		options.First = rand.Uint64N(1<<40)*1_000_000 + 1
		options.Last = options.First + 1<<40
	}
	touched := make([]bool, len(first.Faults))
	faults, effective := 0, 0
	var conditions []string // from a run without any response
	options.Each = func(r *lab.Result) {
		if r.Verdict == lab.Violated {
			stop() // all earlier seeds have started, so the first violation is the same in every sweep
		}
		if r.Answered == 0 && len(r.Conditions) > 0 {
			conditions = r.Conditions
		}
		for i := range r.Faults {
			faults++
			if r.Faults[i].Touched > 0 {
				effective++
				if plan.Script != "" {
					touched[i] = true
				}
			}
		}
	}
	swept := lab.Sweep(ctx, &repeatingSystem{System: system}, options)
	if i := slices.IndexFunc(swept.Failures, func(r lab.Result) bool { return r.Verdict == lab.Violated }); i >= 0 {
		shrinkAndReportFailure(t, system, &swept.Failures[i])
		return
	}
	t.Logf("netsim: %s, %s events, %s of %s faults had an effect, %s of coverage probes (new per 1,000 seeds: %v)",
		words.Counted(swept.Seeds, "seed"), words.Grouped(swept.Events), words.Grouped(uint64(effective)), words.Grouped(uint64(faults)),
		words.Counted(swept.Ground.Pairs(), "pair"), swept.Ground.NewPairsPerBlock())
	if swept.Operations > 0 {
		t.Logf("netsim: %s%s", summarizeOutcomes(&swept), lowResponseRateWarning(&swept))
	}
	untested := unusedProbesAndFaults(plan.Script, system, &swept, first.Faults, touched)
	if swept.Operations > 0 && swept.Answered == 0 {
		untested = append(untested, noResponsesMessage+formatNodeProblems(conditions))
	}
	untested = append(untested, reportUndecided(t, &swept)...)
	if len(untested) > 0 {
		t.Fatalf("netsim: %s left parts of the plan untested:\n  %s%s", words.Counted(swept.Seeds, "seed"), strings.Join(untested, "\n  "), describeReachedProbes(swept.Probes))
	}
}

// maxUndecidedPercent is the share of undecided seeds above which a sweep has tested too little to pass.
const maxUndecidedPercent = 5

// reportUndecided describes the undecided seeds of a sweep without violations. It returns that text if they are too
// many, and otherwise logs it.
func reportUndecided(t testing.TB, s *lab.SweepResult) (untested []string) {
	t.Helper()
	if s.Undecided == 0 {
		return nil
	}
	text := fmt.Sprintf("no violation, but %s of %s undecided; the first is -%s=%d: %s",
		words.Grouped(s.Undecided), words.Counted(s.Seeds, "seed"), seedFlag, s.Failures[0].Seed, failureHeadline(&s.Failures[0]))
	if s.Undecided*100 > s.Seeds*maxUndecidedPercent {
		return []string{text}
	}
	t.Logf("netsim: WARNING: %s", text)
	return nil
}

// unusedProbesAndFaults describes the required probes that were never hit and the scripted faults that never had an
// effect.
func unusedProbesAndFaults(script string, system lab.System, swept *lab.SweepResult, faults netsim.Schedule, touched []bool) (untested []string) {
	if len(swept.Unreached) > 0 {
		untested = append(untested, "coverage probes never reached: "+words.List(swept.Unreached))
	}
	for i := range touched {
		if script != "" && !touched[i] {
			untested = append(untested, "a fault in Plan.Script never had an effect: "+faultText(system, faults[i]))
		}
	}
	return untested
}

const noResponsesMessage = "no request got a response that Plan.Clients.Answers accepts; do the nodes listen at the address that the clients use?"

// summarizeOutcomes summarizes the responses, as in "300 requests: 200 × 290, no answer × 10".
func summarizeOutcomes(s *lab.SweepResult) string {
	each := make([]string, len(s.Outcomes))
	for i, o := range s.Outcomes {
		each[i] = fmt.Sprintf("%s × %s", o.Name, words.Grouped(o.Count))
	}
	return words.Counted(s.Operations, "request") + ": " + strings.Join(each, ", ")
}

// lowResponseRateWarning returns a warning if most requests got no response.
func lowResponseRateWarning(s *lab.SweepResult) string {
	if s.Answered*2 >= s.Operations {
		return ""
	}
	return fmt.Sprintf("; WARNING: only %d %% got a response, so little was tested", s.Answered*100/s.Operations)
}

// formatNodeProblems formats lab.Result.Conditions as indented lines.
func formatNodeProblems(conditions []string) string {
	if len(conditions) == 0 {
		return ""
	}
	return "\n    " + strings.ReplaceAll(strings.Join(conditions, "\n"), "\n", "\n    ")
}

// describeReachedProbes lists the probes that were hit, to help spot a misspelled name.
func describeReachedProbes(probes []lab.ProbeStats) string {
	if len(probes) == 0 {
		return "\n  the machines reached no probes"
	}
	names := make([]string, len(probes))
	for i := range probes {
		names[i] = probes[i].Name
	}
	return "\n  the machines reached " + words.List(names)
}

func faultText(system lab.System, f netsim.Fault) string {
	return strings.TrimSpace(netsim.Schedule{f}.Format(system.Cast().Names))
}

// newSystem builds the system for a plan. Its name defaults to that of the test.
func newSystem[M any](t testing.TB, plan lab.Plan[M]) lab.System {
	t.Helper()
	plan.Name = cmp.Or(plan.Name, strings.Map(func(c rune) rune {
		if strings.ContainsRune("/\\#:* \t", c) {
			return '.'
		}
		return c
	}, t.Name()))
	system, err := lab.New(plan)
	if err != nil {
		t.Fatalf("netsim: %s", strings.TrimPrefix(err.Error(), "lab: "))
	}
	return system
}

// runSingleSeed runs only the seed given by -netsim.seed.
func runSingleSeed(t testing.TB, system lab.System, seed uint64) {
	t.Helper()
	options := lab.Options{Tell: true}
	if flagValue(traceFlag) == "true" {
		options.Trace = func(line string) { t.Log(line) }
	}
	c := system.Draw(seed)
	if inspectIfRequested(t, system, &c) {
		return
	}
	result := system.Runner().Replay(&c, options)
	switch checkDeterminism(system, &result); result.Verdict {
	case lab.Violated:
		shrinkAndReportFailure(t, system, &result)
	case lab.Undecided:
		t.Fatalf("netsim: seed %d has no verdict: %s", seed, failureHeadline(&result))
	case lab.Holds:
	}
	if result.Operations > 0 && result.Answered == 0 {
		t.Fatalf("netsim: seed %d tested nothing: %s", seed, noResponsesMessage+formatNodeProblems(result.Conditions))
	}
}

// shrinkAndReportFailure shrinks a failure, saves its capsule and stops the test.
func shrinkAndReportFailure(t testing.TB, system lab.System, r *lab.Result) {
	t.Helper()
	if r.Failure.Kind == kindNondeterminism {
		t.Fatalf("%s:\n  %s", nondeterminismMessage(r.Seed), r.Failure.Explanation)
	}
	if r.Failure.Slow {
		t.Fatalf("netsim: seed %d: %s", r.Seed, failureHeadline(r))
	}
	capsule := lab.NewCapsule(system, r)
	all := capsule.Case
	result := *r
	end := time.Now().Add(2 * time.Minute) // runs of a program with a database are slow
	late := func() bool { return time.Now().After(end) }
	if shrunk, err := lab.Shrink(capsule, lab.ShrinkOptions{Workers: runtime.GOMAXPROCS(0), Enough: late}); err == nil {
		capsule, result = shrunk.Capsule, shrunk.Result
	}
	if !late() {
		result.Story = lab.WithInevitablePoint(result.Story, lab.FindInevitablePoint(&capsule, runtime.GOMAXPROCS(0)))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "netsim: seed %d: %s\n", r.Seed, failureHeadline(&result))
	fmt.Fprintf(&b, "  shrunk to %d of %s and %d of %s:\n", len(capsule.Faults), words.Counted(len(all.Faults), "fault"),
		len(capsule.Operations), words.Counted(len(all.Operations), "request"))
	for _, f := range capsule.Faults {
		fmt.Fprintf(&b, "    %s\n", faultText(system, f))
	}
	fmt.Fprintf(&b, "  failure trace:\n%s", formatTrace(&result))
	b.WriteString(failureDetails(&result))
	again := fmt.Sprintf("-%s=%d", seedFlag, r.Seed)
	if file, err := saveCapsule(&capsule, r.Seed); err != nil {
		fmt.Fprintf(&b, "  not saved: %v\n", err)
	} else {
		fmt.Fprintf(&b, "  saved:     %s (go test replays it from now on)\n", file)
		again = fmt.Sprintf("-%s=%s", capsuleFlag, file)
	}
	b.WriteString(writePictureIfRequested(&capsule))
	fmt.Fprintf(&b, "  reproduce: go test -run '%s' %s (-v -%s for every event, -%s=x.html for a diagram)", regexp.QuoteMeta(t.Name()), again, traceFlag, pictureFlag)
	t.Fatal(b.String())
}

// writePictureIfRequested writes a picture if -netsim.picture is set, and returns a line with its location or the
// error.
func writePictureIfRequested(c *lab.Capsule) string {
	file := flagValue(pictureFlag)
	if file == "" {
		return ""
	}
	result, drawn := lab.DrawTimeline(c)
	out, err := os.Create(file)
	if err == nil {
		err = errors.Join(drawn.WriteHTML(out, c.System.Name()+": "+failureHeadline(&result)), out.Close())
	}
	if err != nil {
		return fmt.Sprintf("  diagram:   not written: %v\n", err)
	}
	return fmt.Sprintf("  diagram:   %s\n", file)
}

func failureHeadline(r *lab.Result) string { return r.Failure.Headline() }

// failureDetails returns the stack of a panic, or the last output of a program.
func failureDetails(r *lab.Result) string {
	_, rest, _ := strings.Cut(r.Failure.Explanation, "\n")
	if rest = strings.TrimSpace(rest); rest == "" || r.Failure.Kind != lab.KindPanic && !r.Failure.Plain {
		return ""
	}
	return rest + "\n"
}

func formatTrace(r *lab.Result) string {
	const longest = 60 // lines; more would not be read
	var b strings.Builder
	skipped := max(0, len(r.Story)-longest)
	if skipped > 0 {
		fmt.Fprintf(&b, "    (%s omitted)\n", words.Counted(skipped, "event"))
	}
	for _, s := range r.Story[skipped:] {
		fmt.Fprintf(&b, "    %7.3f s  %s", s.At.Duration().Seconds(), s.Text)
		if s.Mark != "" {
			b.WriteString("   <- " + s.Mark)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// saveCapsule writes a capsule to capsuleDir, named after the system and the failing seed.
func saveCapsule(c *lab.Capsule, seed uint64) (file string, err error) {
	if err := os.MkdirAll(capsuleDir, 0o755); err != nil {
		return "", err
	}
	file = filepath.Join(capsuleDir, fmt.Sprintf("%s-%d.capsule", c.System.Name(), seed))
	for i := 2; ; i++ { // keep the regression test for an earlier bug that the same seed found
		if text, err := os.ReadFile(file); err != nil || string(text) == c.Format() {
			break
		}
		file = filepath.Join(capsuleDir, fmt.Sprintf("%s-%d-%d.capsule", c.System.Name(), seed, i))
	}
	return filepath.ToSlash(file), os.WriteFile(file, []byte(c.Format()), 0o644)
}

// Fuzz uses go test -fuzz to search for a failing case. Each fault and each request is generated from its own eight
// bytes of input. The faults ignore Plan.Hit, Plan.Begins and Plan.Script.
func Fuzz[M any](f *testing.F, plan lab.Plan[M]) {
	f.Helper()
	system := newSystem(f, plan).(lab.CaseComposer)
	f.Add(uint64(1), []byte("\x01\x02\x03\x04\x05\x06\x07\x08"), []byte("\x08\x07\x06\x05\x04\x03\x02\x01"))
	f.Fuzz(func(t *testing.T, seed uint64, faults, requests []byte) {
		c := system.Compose(seed, splitUint64s(faults, 40), splitUint64s(requests, 400))
		result := system.Runner().Replay(&c, lab.Options{Tell: true})
		if result.Verdict == lab.Violated {
			capsule := lab.Capsule{System: system, Case: c}
			capsule.Expect(&result)
			t.Fatalf("netsim: %s\n%s\n%s", failureHeadline(&result), formatTrace(&result), capsule.Format())
		}
	})
}

// splitUint64s converts data to numbers of eight bytes each, and returns no more than limit of them.
func splitUint64s(data []byte, limit int) (all []uint64) {
	for piece := range slices.Chunk(data, 8) {
		gene := uint64(0)
		for _, b := range piece {
			gene = gene<<8 | uint64(b)
		}
		if all = append(all, gene); len(all) == limit {
			break
		}
	}
	return all
}

func durationFlagValue(name string) time.Duration {
	d, _ := time.ParseDuration(flagValue(name)) // the flag package has already validated it
	return d
}
