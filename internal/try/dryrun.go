package try

import (
	"context"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// dryRun runs the workload with one client and no faults, to find checks that fail even without faults and so do not
// apply to this service. The writes to the affected key are then marked as asynchronous or removed from the workload.
// Reads that the user specified are never removed.
func (a *attempt) dryRun(ctx context.Context) {
	if !slices.ContainsFunc(a.workload.Requests, func(r web.Request) bool { return r.Writes() }) {
		return
	}
	step := a.startProgress("a run with one client")
	defer step.end()
	plans := planner{deployment: a.deployment, workload: &a.workload, checks: a.subject.user.checks}
	for range len(a.workload.Requests) {
		result, history := simulateOneClientWithoutFaults(plans)
		if result.Failure == nil {
			a.log.warn(nondeterminismWarnings(plans, history)...)
			return
		}
		i := slices.IndexFunc(history.Calls, func(c lab.Call) bool { return c.Operation == result.Failure.Operation })
		if i < 0 || ctx.Err() != nil {
			return
		}
		read := a.workload.Requests.Of(history.Calls[i].Request.(program.Message))
		if read == nil || !a.workload.adjustAfterFailedRead(*read, result.Failure, slices.ContainsFunc(a.subject.user.named, func(r web.Request) bool { return r.Reads() && r.Path == read.Path })) {
			return
		}
	}
}

// simulateOneClientWithoutFaults runs the simulation once, with seed 1, a single client and no faults.
func simulateOneClientWithoutFaults(p planner) (lab.Result, *lab.History) {
	plan := p.newPlan(faultGroupNamed("none"), 1)
	check, history := plan.History, &lab.History{}
	plan.History = func(h *lab.History) *lab.Failure {
		history = h
		p.deployment.collectHistorySecrets(h)
		return check(h)
	}
	result := mustNewSystem(plan).Runner().Run(1)
	return result, history
}

// nondeterminismWarnings repeats the run that had the history before, with the same seed, and returns a warning if any
// response differs. That can happen with real servers, which run outside the simulation.
func nondeterminismWarnings(p planner, before *lab.History) []string {
	if !p.deployment.servers.hasReal() {
		return nil
	}
	_, after := simulateOneClientWithoutFaults(p)
	for i := range min(len(before.Calls), len(after.Calls)) {
		a, _ := before.Calls[i].Answer.(program.Message)
		b, _ := after.Calls[i].Answer.(program.Message)
		if a.Status != b.Status || a.Body != b.Body {
			request := before.Calls[i].Request.(program.Message)
			a.Body, b.Body = p.deployment.secrets.Mask(a.Body), p.deployment.secrets.Mask(b.Body) // truncation may split a secret
			return []string{fmt.Sprintf("the real server responds differently in each run, so a seed may not reproduce a failure: %s %s got %s, and then %s",
				request.Method, request.Path, formatResponse(a), formatResponse(b))}
		}
	}
	return nil
}
