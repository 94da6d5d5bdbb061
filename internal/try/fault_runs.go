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
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// workerCount returns how many simulation runs may execute concurrently.
func (t *serviceCommand) workerCount() int {
	if slices.ContainsFunc(t.servers, func(s *server) bool { return s.real != nil && s.real.Shared }) {
		return 1
	}
	if len(t.servers) > 0 {
		return min(runtime.GOMAXPROCS(0), 4) // each run has a connection pool
	}
	return runtime.GOMAXPROCS(0)
}

// minReadBack is the minimum number of writes that must be verified by a later read, on average per run, for the
// service to pass (the verdict "holds"). With fewer, faults would rarely coincide with a write.
const minReadBack = 2

// runFaultGroup searches for a seed that fails under the faults of g, and adds the result to the report.
func (t *serviceCommand) runFaultGroup(ctx context.Context, g faultGroup) {
	step := t.startProgress("faults: " + g.name)
	defer step.end()
	plan := t.newPlan(g, clientCount)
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
	var swept uint64
	var worst *lab.Result
	var scriptWrites atomic.Int64
	readable, share := t.noHTTP || len(t.readableWrites()) > 0, 1
	if readable {
		swept, worst = t.runSeedsUntilFailure(ctx, step, mustNewSystem(counting), 1)
		share = 4
	}
	enough := int(readBack.Load()) >= max(1, minReadBack*int(swept))
	if worst == nil && t.needsScriptRuns() {
		var runs uint64
		plan = t.newScriptPlan(g, &scriptWrites)
		runs, worst = t.runSeedsUntilFailure(ctx, step, mustNewSystem(plan), share)
		swept += runs
	}
	result := faultResult{Faults: g.name, Runs: swept, ReadBack: int(readBack.Load()), Verdict: lab.Undecided.String(), Seconds: time.Since(step.begin).Seconds()}
	t.report.Acknowledged += int(acknowledged.Load() + scriptWrites.Load())
	t.report.ReadBack += result.ReadBack
	switch {
	case worst != nil && (worst.Verdict == lab.Undecided || slices.Contains([]string{program.OutsideRule, unsupportedRule}, worst.Failure.Rule())):
		result.Why = oneLine(worst.Failure.Headline())
	case worst != nil:
		result.Verdict, result.Failure = lab.Violated.String(), t.explainFailure(step, mustNewSystem(plan), worst)
		result.Failure.removeUnrelatedEvents(plan.Begins)
	case enough, t.report.Reached[keep.Checked] > 0, len(g.kinds) == 0 && len(t.raced) > 0,
		!readable && scriptWrites.Load() > 0 && len(t.raced)+len(t.checks()) > 0: // the summary says that no lost writes were checked
		result.Verdict = lab.Holds.String()
	case !t.needsReadBack() && acknowledged.Load()+scriptWrites.Load() > 0:
		t.report.ReadBack -= result.ReadBack
		result.Verdict, result.ReadBack = lab.Holds.String(), 0
		t.warn("too few writes were read back to check for lost writes with " + g.description + "; name a read in try.hurl")
	case t.noHTTP:
		result.Why = "the program restarts, but its data was not checked"
	case acknowledged.Load()+scriptWrites.Load() == 0:
		result.Why = "no write succeeded"
	case result.ReadBack == 0:
		result.Why = "no write was read back"
	default:
		result.Why = "only " + words.Counted(result.ReadBack, "write") + " could be read back in " + words.Counted(swept, "run")
	}
	if len(g.kinds) == 0 && result.Failure != nil && worst.Failure.Kind == lab.KindHistory {
		t.warn("the service fails without faults; if a route is not meant to store its input, select the others with --request")
	}
	step.end()
	t.addResult(result)
}

// needsScriptRuns reports whether the script has a request that the runs with the workload do not send.
func (t *serviceCommand) needsScriptRuns() bool {
	if len(t.readableWrites()) == 0 {
		return slices.ContainsFunc(t.script, func(r web.Request) bool { return !r.Opens })
	}
	missing := func(r web.Request) bool {
		return !r.Reads() && !slices.ContainsFunc(t.workload, func(w web.Request) bool { return w.String() == r.String() })
	}
	return slices.ContainsFunc(t.named, missing) || (len(t.named) == 0 || t.scenario.Discover) && slices.ContainsFunc(t.script, missing)
}

func (t *serviceCommand) addResult(result faultResult) {
	if f := result.Failure; f != nil && f.Rule == outside.CheckRule {
		t.collectDataSecrets(f.Text, f.Details)
	}
	t.report.Tried = append(t.report.Tried, result)
	t.printFaultResult(&result)
}

// runSeedsUntilFailure runs one simulation for each seed until one fails, and returns the number of runs and the
// failure, if any. It continues after a web.WrongAnswer failure, because a later seed may reveal data loss, which is
// more serious. The limits of --seeds and --for are divided by share.
func (t *serviceCommand) runSeedsUntilFailure(ctx context.Context, step *progressLine, system lab.System, share int) (runs uint64, worst *lab.Result) {
	limit, cancel := context.WithTimeout(ctx, t.timeLimit/time.Duration(share))
	defer cancel()
	options := lab.SweepOptions{First: 1, Last: uint64(max(1, t.seeds/share)), Workers: t.workerCount(), FirstFailure: true}
	if system.Name() == "none" { // runs without faults differ little
		options.Last = min(options.Last, 10)
	}
	if t.seed != 0 {
		options.First, options.Last = t.seed, t.seed
	}
	options.Progress = func(p lab.Progress) {
		step.setText("faults: %s, %s", system.Name(), words.Counted(runs+p.Seeds, "run"))
	}
	for {
		swept := lab.Sweep(limit, system, options)
		runs, options.First = runs+swept.Seeds, options.First+swept.Seeds
		t.report.addSweepCounts(&swept)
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

// shrinkRuns limits the work spent on minimizing a failing run, in multiples of the cost of that run. It is a variable
// so that tests can lower it.
var shrinkRuns uint64 = 120

// explainFailure minimizes a failing run and builds the report of its failure, including the trace of events.
func (t *serviceCommand) explainFailure(step *progressLine, system lab.System, r *lab.Result) *failureReport {
	runs, end := shrinkRuns, time.Now().Add(t.timeLimit+t.timeLimit/2) // limit how long the user waits for shrinking
	keepsNothing := faultGroupNamed(system.Name()).killsProcess && r.Failure.Kind == lab.KindHistory && !t.hasWrittenFiles() && len(t.servers) == 0
	if keepsNothing || t.isFailureAlreadyReported(system.Name(), r.Failure.Rule()) {
		runs = 1
	}
	capsule := lab.NewCapsule(system, r)
	var result lab.Result
	options := lab.ShrinkOptions{Workers: t.workerCount(), Events: runs * max(1, r.Events), Progress: func(p lab.ShrinkProgress) {
		step.setText("seed %d fails; shrinking it: %s and %s left", r.Seed, words.Counted(p.Faults, "fault"), words.Counted(p.Operations, "request"))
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
	// The details are the program's last output, or the stack of a panic.
	_, details, _ := strings.Cut(result.Failure.Explanation, "\n")
	if result.Failure.Kind == lab.KindLinearizability {
		details = "" // the trace already explains the failure
	}
	headline, rest, _ := strings.Cut(stripProgramRestartHint(result.Failure.Headline())+"\n"+details, "\n")
	f := &failureReport{Rule: result.Failure.Rule(), Text: headline, Details: strings.TrimSpace(rest), Seed: r.Seed, Conditions: result.Conditions, KeepsNothing: keepsNothing}
	for _, s := range result.Story {
		f.Story = append(f.Story, traceEvent{Seconds: s.At.Duration().Seconds(), Text: s.Text, Wrong: s.Mark != ""})
	}
	if f.Rule == program.CrashRule { // the details already have the last output
		f.Conditions = nil
	}
	f.Details = cmp.Or(f.Details, f.knownDataLossCause())
	f.Reproduce = t.reproCommand(system.Name(), r.Seed)
	if keepsNothing {
		f.Text = "the service writes no files, so every restart loses all acknowledged writes"
	}
	return f
}

// programLostAllDataOnRestart reports whether a failure under an earlier group of faults showed that the program keeps
// no data across a restart.
func (t *serviceCommand) programLostAllDataOnRestart() bool {
	return slices.ContainsFunc(t.report.Tried, func(before faultResult) bool { return before.Failure != nil && before.Failure.KeepsNothing })
}

// hasWrittenFiles reports whether any of the programs has written a file.
func (t *serviceCommand) hasWrittenFiles() bool {
	return slices.ContainsFunc(t.machines, func(m *machineGroup) bool { return m.program.HasOpenedFileForWriting() })
}

// isFailureAlreadyReported reports whether the report already has a violation of the named rule under another, similar
// group of faults, so that this one needs no explanation of its own.
func (t *serviceCommand) isFailureAlreadyReported(faults, rule string) bool {
	return slices.ContainsFunc(t.report.Tried, func(before faultResult) bool {
		return before.Failure != nil && before.Failure.Rule == rule && before.Faults != faults && faultGroupsShareFailureCause(faultGroupNamed(before.Faults), faultGroupNamed(faults))
	})
}

// faultGroupsShareFailureCause reports whether a failure under an earlier group of faults is assumed to have the same
// cause as one under a later group. That is the case if the earlier group injects no faults, if both groups kill
// processes, or if both disrupt the connection between a program and its servers.
func faultGroupsShareFailureCause(earlier, later faultGroup) bool {
	return len(earlier.kinds) == 0 || earlier.killsProcess && later.killsProcess || earlier.targets != programNodes && later.targets != programNodes
}

// stripProgramRestartHint removes from a failure message the hint to set Program.Restart, which users of the command
// line cannot follow.
func stripProgramRestartHint(text string) string {
	return strings.Replace(text, "; set Program.Restart to restart it", "", 1)
}
