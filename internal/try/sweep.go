package try

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/keep"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// workers returns how many runs may execute concurrently.
func (t *trial) workers() int {
	if slices.ContainsFunc(t.servers, func(s *server) bool { return s.real != nil && s.real.Shared }) {
		return 1
	}
	if len(t.servers) > 0 {
		return min(runtime.GOMAXPROCS(0), 4) // each run has a connection pool
	}
	return runtime.GOMAXPROCS(0)
}

// minReadBack is the minimum average number of writes that a run must read back for the verdict "holds". With fewer,
// faults would rarely coincide with a write.
const minReadBack = 2

// runFaults searches for a seed that fails under the faults of g, and adds the result to the report.
func (t *trial) runFaults(ctx context.Context, g faultGroup) {
	step := t.step("faults: " + g.name)
	defer step.end()
	plan := t.plan(g, clients)
	var acknowledged, readBack atomic.Int64
	counting := plan
	if !t.noHTTP {
		counting.History = func(h *lab.History) *lab.Failure {
			a, s := t.workload.ReadBack(h)
			acknowledged.Add(int64(a))
			readBack.Add(int64(s))
			return plan.History(h)
		}
	}
	swept, worst := t.sweep(ctx, step, system(counting), len(g.kinds) == 0)
	result := faultResult{Faults: g.name, Runs: swept, ReadBack: int(readBack.Load()), Verdict: lab.Undecided.String(), Seconds: time.Since(step.begin).Seconds()}
	t.report.Acknowledged += int(acknowledged.Load())
	t.report.ReadBack += result.ReadBack
	switch {
	case worst != nil && (worst.Verdict == lab.Undecided || slices.Contains([]string{program.OutsideRule, unsupported}, worst.Failure.Rule())):
		result.Why = oneLine(worst.Failure.Headline())
	case worst != nil:
		result.Verdict, result.Failure = lab.Violated.String(), t.explain(step, system(plan), worst)
		result.Failure.focus(plan.Begins)
	case result.ReadBack >= minReadBack*int(swept) || t.report.Reached[keep.Checked] > 0:
		result.Verdict = lab.Holds.String()
	case t.noHTTP:
		result.Why = "it starts again, and nothing says what it has to keep"
	case acknowledged.Load() == 0:
		result.Why = "no write was carried out"
	case result.ReadBack == 0:
		result.Why = "no write was read back"
	default:
		result.Why = "only " + words.Counted(result.ReadBack, "write") + " could be read back in " + words.Counted(swept, "run")
	}
	if len(g.kinds) == 0 && result.Failure != nil {
		t.warn("it fails without any fault: a bug, or a URL that is not meant to keep what is written. --request names those that are")
	}
	step.end()
	t.report.Tried = append(t.report.Tried, result)
	t.printFaultResult(&result)
}

// sweep runs seeds until one fails, and returns the number of runs and the failure, if any. It continues after a
// web.WrongAnswer failure, which may hide data loss.
func (t *trial) sweep(ctx context.Context, step *step, system lab.System, noFaults bool) (runs uint64, worst *lab.Result) {
	limit, cancel := context.WithTimeout(ctx, t.limit)
	defer cancel()
	options := lab.SweepOptions{First: 1, Last: uint64(t.seeds), Workers: t.workers(), FirstFailure: true}
	if noFaults { // runs without faults differ little
		options.Last = min(options.Last, 10)
	}
	if t.seed != 0 {
		options.First, options.Last = t.seed, t.seed
	}
	options.Progress = func(p lab.Progress) { step.next("faults: %s, %s", system.Name(), words.Counted(runs+p.Seeds, "run")) }
	for {
		swept := lab.Sweep(limit, system, options)
		runs, options.First = runs+swept.Seeds, options.First+swept.Seeds
		t.report.count(&swept)
		for i := range swept.Failures {
			if f := &swept.Failures[i]; f.Failure.Rule() != web.WrongAnswer {
				return runs, f
			} else if worst == nil {
				worst = f
			}
		}
		if !swept.Stopped || limit.Err() != nil || options.First > options.Last {
			return runs, worst
		}
	}
}

// shrinkRuns limits the work of shrinking a failure, in runs of its original length. Tests lower it.
var shrinkRuns uint64 = 120

// explain shrinks a failure and builds its report, including the trace.
func (t *trial) explain(step *step, system lab.System, r *lab.Result) *failure {
	runs, end := shrinkRuns, time.Now().Add(t.limit+t.limit/2) // as long as a user will wait
	keepsNothing := groupOf(system.Name()).killsProcess && r.Failure.Kind == lab.KindHistory && !t.writes() && len(t.servers) == 0
	if keepsNothing || t.alreadyExplained(system.Name(), r.Failure.Rule()) {
		runs = 1
	}
	capsule := lab.Record(system, r)
	result := *r
	options := lab.ShrinkOptions{Workers: t.workers(), Events: runs * max(1, r.Events), Progress: func(p lab.ShrinkProgress) {
		step.next("seed %d fails; making it small: %s and %s left", r.Seed, words.Counted(p.Faults, "fault"), words.Counted(p.Operations, "request"))
	}}
	options.Enough = func() bool { return time.Now().After(end) }
	if shrunk, err := lab.Shrink(capsule, options); err == nil {
		result = shrunk.Result
	} else {
		result = system.Runner().Replay(&capsule.Case, lab.Options{Tell: true})
	}
	if result.Failure == nil { // a real server responded differently this time
		result.Failure = r.Failure
	}
	headline, rest, _ := strings.Cut(stripAPIAdvice(result.Failure.Headline())+"\n"+details(result.Failure), "\n")
	f := &failure{Rule: result.Failure.Rule(), Text: headline, Details: strings.TrimSpace(rest), Seed: r.Seed, Conditions: result.Conditions, KeepsNothing: keepsNothing}
	for _, s := range result.Story {
		f.Story = append(f.Story, traceEvent{Seconds: s.At.Duration().Seconds(), Text: s.Text, Wrong: s.Mark != ""})
	}
	f.Details = cmp.Or(f.Details, f.cause())
	f.Reproduce = t.reproCommand(system.Name(), r.Seed)
	if keepsNothing {
		f.Text = "it keeps nothing on its disk: whenever it starts again, all that it answered is lost"
	}
	return f
}

// keepsNothing reports whether an earlier failure showed that the program persists nothing.
func (t *trial) keepsNothing() bool {
	return slices.ContainsFunc(t.report.Tried, func(before faultResult) bool { return before.Failure != nil && before.Failure.KeepsNothing })
}

// writes reports whether any of the programs has written a file.
func (t *trial) writes() bool {
	return slices.ContainsFunc(t.machines, func(m machines) bool { return m.program.Writes() })
}

// alreadyExplained reports whether a failure of rule has already been explained under a similar fault group.
func (t *trial) alreadyExplained(faults, rule string) bool {
	return slices.ContainsFunc(t.report.Tried, func(before faultResult) bool {
		return before.Failure != nil && before.Failure.Rule == rule && before.Faults != faults && subsumes(groupOf(before.Faults), groupOf(faults))
	})
}

// subsumes reports whether a failure under before also explains one under later. That is so if before has no faults,
// if both kill processes, or if both affect the path between a program and its servers.
func subsumes(before, later faultGroup) bool {
	return before.name == "none" || before.killsProcess && later.killsProcess || before.targets != programNodes && later.targets != programNodes
}

// stripAPIAdvice removes advice that applies only to users of the Go API.
func stripAPIAdvice(text string) string {
	return strings.Replace(text, "; set Program.Restart to restart it", "", 1)
}

// details returns the program's last output, or the stack of a panic.
func details(f *lab.Failure) string {
	if f.Kind == lab.KindLinearizability {
		return "" // the trace shows it
	}
	_, rest, _ := strings.Cut(f.Explanation, "\n")
	return rest
}
