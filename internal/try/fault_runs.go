package try

import (
	"cmp"
	"context"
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

// A faultTester runs the search for races and the groups of faults, prints each result, and collects them.
type faultTester struct {
	console
	options    *serviceOptions
	log        *transcript
	subject    *subject
	deployment *deployment
	workload   *workload
	plans      planner

	results testResults
}

// testFaults runs the selected groups of faults against the service that has been found. If its workload is not usable,
// the only result is its crash.
func testFaults(ctx context.Context, log *transcript, s *subject, found *discovery, usable bool) testResults {
	d := found.deployment
	t := faultTester{console: d.console, options: d.options, log: log, subject: s, deployment: d, workload: &found.workload,
		plans: planner{deployment: d, workload: &found.workload, checks: s.user.checks}, results: newTestResults()}
	if found.crash != nil {
		t.addResult(faultResult{Faults: "none", Runs: 1, Verdict: lab.Violated.String(), Failure: found.crash})
	}
	for _, g := range t.selectedFaultGroups() {
		switch {
		case !usable, ctx.Err() != nil, t.deployment.noHTTP && !g.killsProcess, t.results.programLostAllDataOnRestart() && g.killsProcess:
		case g.name == racesGroup:
			t.searchRaces(ctx)
		case !t.deployment.noHTTP && len(t.subject.user.named)+len(t.results.raced)+len(t.workload.readableWrites())+len(t.subject.user.checks) == 0: // nothing could be checked
		case g.name != "none" || found.crash == nil:
			t.runFaultGroup(ctx, g)
		}
	}
	return t.results
}

// selectedFaultGroups returns the groups that --faults selects or, by default, all that can affect this program.
func (t *faultTester) selectedFaultGroups() (all []faultGroup) {
	for _, g := range faultGroups {
		idle := g.name == "network" && t.deployment.targetNodes(allNodes).Len() < 2 || g.name == "disk" && len(t.deployment.servers.all) > 0 && !t.deployment.hasWrittenFiles()
		switch selected := slices.Contains(t.options.faultNames, g.name); {
		case selected && t.deployment.targetNodes(g.targets) == 0:
			t.log.warn("--faults " + g.name + " was skipped: the program has no such server")
		case g.name == racesGroup && !selected:
			if t.options.seed == 0 && t.deployment.targetNodes(g.targets) != 0 && t.options.selectsRaces() {
				all = append(all, g)
			}
		case selected, len(t.options.faultNames) == 0 && !idle && t.deployment.targetNodes(g.targets) != 0:
			all = append(all, g)
		}
	}
	return all
}

// minReadBack is the minimum number of writes that must be verified by a later read, on average per run, for the
// service to pass (the verdict "holds"). With fewer, faults would rarely coincide with a write.
const minReadBack = 2

// runFaultGroup searches for a seed that fails under the faults of g, and adds the result to the report.
func (t *faultTester) runFaultGroup(ctx context.Context, g faultGroup) {
	step := t.startProgress("faults: " + g.name)
	defer step.end()
	plan := t.plans.newPlan(g, clientCount)
	var acknowledged, readBack atomic.Int64
	counting := plan
	if !t.deployment.noHTTP {
		counting.History = func(h *lab.History) *lab.Failure {
			a, s := t.workload.Requests.ReadBack(h)
			acknowledged.Add(int64(a))
			readBack.Add(int64(s))
			return plan.History(h)
		}
	}
	var swept uint64
	var worst *lab.Result
	var scriptWrites atomic.Int64
	readable, share := t.deployment.noHTTP || len(t.workload.readableWrites()) > 0, 1
	if readable {
		swept, worst = t.runSeedsUntilFailure(ctx, step, mustNewSystem(counting), 1)
		share = 4
	}
	enough := int(readBack.Load()) >= max(1, minReadBack*int(swept))
	if worst == nil && t.needsScriptRuns() {
		var runs uint64
		plan = t.plans.newScriptPlan(g, &scriptWrites)
		runs, worst = t.runSeedsUntilFailure(ctx, step, mustNewSystem(plan), share)
		swept += runs
	}
	result := faultResult{Faults: g.name, Runs: swept, ReadBack: int(readBack.Load()), Verdict: lab.Undecided.String(), Seconds: time.Since(step.begin).Seconds()}
	t.results.acknowledged += int(acknowledged.Load() + scriptWrites.Load())
	t.results.readBack += result.ReadBack
	switch {
	case worst != nil && (worst.Verdict == lab.Undecided || slices.Contains([]string{program.OutsideRule, unsupportedRule}, worst.Failure.Rule())):
		result.Why = oneLine(worst.Failure.Headline())
	case worst != nil:
		result.Verdict, result.Failure = lab.Violated.String(), t.explainFailure(step, mustNewSystem(plan), worst)
		result.Failure.removeUnrelatedEvents(plan.Begins)
	case enough, t.results.reached[keep.Checked] > 0, len(g.kinds) == 0 && len(t.results.raced) > 0,
		!readable && scriptWrites.Load() > 0 && len(t.results.raced)+len(t.subject.user.checks) > 0: // the summary says that no lost writes were checked
		result.Verdict = lab.Holds.String()
	case !t.workload.needsReadBack(t.subject.user.named, t.results.raced) && acknowledged.Load()+scriptWrites.Load() > 0:
		t.results.readBack -= result.ReadBack
		result.Verdict, result.ReadBack = lab.Holds.String(), 0
		t.log.warn("too few writes were read back to check for lost writes with " + g.description + "; name a read in try.hurl")
	case t.deployment.noHTTP:
		result.Why = "the program restarts, but its data was not checked"
	case acknowledged.Load()+scriptWrites.Load() == 0:
		result.Why = "no write succeeded"
	case result.ReadBack == 0:
		result.Why = "no write was read back"
	default:
		result.Why = "only " + words.Counted(result.ReadBack, "write") + " could be read back in " + words.Counted(swept, "run")
	}
	if len(g.kinds) == 0 && result.Failure != nil && worst.Failure.Kind == lab.KindHistory {
		t.log.warn("the service fails without faults; if a route is not meant to store its input, select the others with --request")
	}
	step.end()
	t.addResult(result)
}

// needsScriptRuns reports whether the script has a request that the runs with the workload do not send.
func (t *faultTester) needsScriptRuns() bool {
	if len(t.workload.readableWrites()) == 0 {
		return slices.ContainsFunc(t.workload.Script, func(r web.Request) bool { return !r.Opens })
	}
	missing := func(r web.Request) bool {
		return !r.Reads() && !slices.ContainsFunc(t.workload.Requests, func(w web.Request) bool { return w.String() == r.String() })
	}
	return slices.ContainsFunc(t.subject.user.named, missing) || (len(t.subject.user.named) == 0 || t.subject.user.scenario.Discover) && slices.ContainsFunc(t.workload.Script, missing)
}

func (t *faultTester) addResult(result faultResult) {
	if f := result.Failure; f != nil && f.Rule == outside.CheckRule {
		t.collectDataSecrets(f.Text, f.Details)
	}
	t.results.tried = append(t.results.tried, result)
	explained := result.Failure != nil && t.results.isFailureAlreadyReported(result.Faults, result.Failure.Rule)
	printFaultResult(t.log, &result, explained, t.secrets.Mask)
}

// runSeedsUntilFailure runs one simulation for each seed until one fails, and returns the number of runs and the
// failure, if any. It continues after a web.WrongAnswer failure, because a later seed may reveal data loss, which is
// more serious. The limits of --seeds and --for are divided by share.
func (t *faultTester) runSeedsUntilFailure(ctx context.Context, step *progressLine, system lab.System, share int) (runs uint64, worst *lab.Result) {
	limit, cancel := context.WithTimeout(ctx, t.options.timeLimit/time.Duration(share))
	defer cancel()
	options := lab.SweepOptions{First: 1, Last: uint64(max(1, t.options.seeds/share)), Workers: t.deployment.workerCount(), FirstFailure: true}
	if system.Name() == "none" { // runs without faults differ little
		options.Last = min(options.Last, 10)
	}
	if t.options.seed != 0 {
		options.First, options.Last = t.options.seed, t.options.seed
	}
	options.Progress = func(p lab.Progress) {
		step.setText("faults: %s, %s", system.Name(), words.Counted(runs+p.Seeds, "run"))
	}
	for {
		swept := lab.Sweep(limit, system, options)
		runs, options.First = runs+swept.Seeds, options.First+swept.Seeds
		t.results.addSweepCounts(&swept)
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
func (t *faultTester) explainFailure(step *progressLine, system lab.System, r *lab.Result) *failureReport {
	runs, end := shrinkRuns, time.Now().Add(t.options.timeLimit+t.options.timeLimit/2) // limit how long the user waits for shrinking
	keepsNothing := faultGroupNamed(system.Name()).killsProcess && r.Failure.Kind == lab.KindHistory && !t.deployment.hasWrittenFiles() && len(t.deployment.servers.all) == 0
	if keepsNothing || t.results.isFailureAlreadyReported(system.Name(), r.Failure.Rule()) {
		runs = 1
	}
	capsule := lab.NewCapsule(system, r)
	var result lab.Result
	options := lab.ShrinkOptions{Workers: t.deployment.workerCount(), Events: runs * max(1, r.Events), Progress: func(p lab.ShrinkProgress) {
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
	f.Reproduce = t.options.reproCommand(system.Name(), r.Seed)
	if keepsNothing {
		f.Text = "the service writes no files, so every restart loses all acknowledged writes"
	}
	return f
}

// stripProgramRestartHint removes from a failure message the hint to set Program.Restart, which users of the command
// line cannot follow.
func stripProgramRestartHint(text string) string {
	return strings.Replace(text, "; set Program.Restart to restart it", "", 1)
}
