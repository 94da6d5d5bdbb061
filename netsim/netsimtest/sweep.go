package netsimtest

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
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

// ballastBytes is the size of an allocation that is never touched. The live heap of a sweep is so small that the
// garbage collector would otherwise run almost constantly.
const ballastBytes = 32 << 20

// Sweep searches for a failing seed on all processors. It first replays the saved failures, then runs the seeds from
// 1 to seeds. At the first failure it shrinks the run, prints its trace, saves it as a capsule in testdata/netsim and
// stops the test. It also fails if a probe in Plan.Sometimes was never hit, or a fault in Plan.Script never had an
// effect.
//
// A saved failure that no longer fails may only have lost its timing, so Sweep also tries similar runs; see
// lab.SearchNearby.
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
	defer runtime.KeepAlive(make([]byte, ballastBytes))
	if file := flagValue(capsuleFlag); file != "" {
		replayFile(t, system, file)
		return
	}
	if only := uintFlagValue(seedFlag); only != 0 {
		runSingleSeed(t, system, only)
		return
	}
	replaySavedFailures(t, system)
	checkFirstSeed(t, system)
	first := system.Draw(1)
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
		t.Fatalf("netsim: %s left parts of the plan untested:\n  %s%s",
			words.Counted(swept.Seeds, "seed"), strings.Join(untested, "\n  "), describeReachedProbes(swept.Probes))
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
			fault := faultText(system, faults[i]) + describeClasses(system, &faults[i])
			untested = append(untested, "a fault in Plan.Script never had an effect: "+fault)
		}
	}
	return untested
}

// describeClasses lists the classes of a plan's messages if the fault names one, to help spot a misspelled name.
func describeClasses(system lab.System, f *netsim.Fault) string {
	plan, ok := system.(interface{ MessageClasses() []string })
	if !ok || f.Class == "" && !strings.HasPrefix(f.When.Probe, "message.") {
		return ""
	}
	return fmt.Sprintf("\n    a class follows \"only\", %q or %q; the classes are %s",
		netsim.PointSent, netsim.PointReceived, words.List(plan.MessageClasses()))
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
	switch name := flagValue(generatorFlag); strings.ToLower(name) {
	case "":
	case lab.Harsh.String():
		plan.Generator = lab.Harsh
	case lab.Sparse.String():
		plan.Generator = lab.Sparse
	default:
		t.Fatalf("netsim: -%s must be harsh or sparse, got %q", generatorFlag, name)
	}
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
