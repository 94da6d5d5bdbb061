package try

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/interleave"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// searchRaces interleaves the statements of concurrent requests. It adds one result to the report, or one for each race.
func (t *faultTester) searchRaces(ctx context.Context) {
	step := t.startProgress("races")
	module, _ := goList(ctx, ".", "{{.Module.Path}}", t.options.pkg) // without it, only package main has source lines
	found, err := interleave.Search(ctx, interleave.Options{
		Machines: t.deployment.simulatedMachines(), Startup: t.deployment.readyAt(), Pace: t.workload.pace(),
		Script: slices.Concat(t.workload.Script, t.workload.Rejected), Unsent: t.workload.Unsent, Routes: t.subject.routes,
		Checks: t.subject.user.checks, Module: cmp.Or(module...),
		Workers: t.deployment.workerCount(), TimeLimit: t.options.timeLimit, Schedules: t.options.seeds, Only: t.options.seed,
		Progress: func(runs int) { step.setText("races, %s", words.Counted(runs, "run")) },
	})
	step.end()
	t.results.raced, t.results.unchanged = found.Checked, found.Unchanged
	t.log.warn(found.Warnings...)
	result := faultResult{Faults: racesGroup, Runs: uint64(found.Runs), Verdict: lab.Undecided.String(), Seconds: time.Since(step.begin).Seconds()}
	for _, f := range found.Findings {
		for _, m := range f.Messages {
			t.collectMessageSecrets(m)
		}
		t.collectDataSecrets(f.Outcomes...)
		for i := range f.Steps {
			t.maskStatement(&f.Steps[i].Statement)
		}
		text, details, _ := strings.Cut(f.Text, "\n")
		result.Verdict = lab.Violated.String()
		result.Failure = &failureReport{Rule: f.Rule, Text: text, Details: details, Seed: f.Seed, Story: []traceEvent{}, Race: f, Reproduce: t.options.reproCommand(racesGroup, f.Seed)}
		t.addResult(result)
	}
	switch {
	case len(found.Findings) > 0:
		return
	case err != nil:
		result.Why = oneLine(err.Error())
	case len(found.Undecided) > 0:
		result.Why = slices.Min(found.Undecided)
	case t.options.seed != 0 && found.Groups == 0:
		result.Why = "no requests that can race have this --seed; omit it to search all requests"
	case found.Unexplored > 0:
		result.Why = "there was no time for " + words.Counted(found.Unexplored, "group") + " of concurrent requests; raise --for"
	case len(found.Checked) > 0 || t.options.seed != 0:
		result.Verdict = lab.Holds.String()
	case slices.Contains(t.options.faultNames, racesGroup):
		result.Why = "no write request succeeded and changed data on a real server"
	default:
		return
	}
	t.addResult(result)
}
