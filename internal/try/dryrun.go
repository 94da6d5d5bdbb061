package try

import (
	"context"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// dryRun runs the workload with one client and no faults, to find checks that fail even without faults and so do not
// apply to this service. The writes to the affected key are then marked as asynchronous or removed from the workload.
// Reads that the user specified are never removed.
func (t *serviceCommand) dryRun(ctx context.Context) {
	if !slices.ContainsFunc(t.workload, func(r web.Request) bool { return r.Writes() }) {
		return
	}
	step := t.startProgress("a run with one client")
	defer step.end()
	for range len(t.workload) {
		result, history := t.simulateOneClientWithoutFaults()
		if result.Failure == nil {
			t.warnIfNondeterministic(history)
			return
		}
		i := slices.IndexFunc(history.Calls, func(c lab.Call) bool { return c.Operation == result.Failure.Operation })
		if i < 0 || ctx.Err() != nil {
			return
		}
		read := t.workload.Of(history.Calls[i].Request.(program.Message))
		if read == nil || !t.adjustWorkloadAfterFailedRead(*read, result.Failure, slices.ContainsFunc(t.named, func(r web.Request) bool { return r.Reads() && r.Path == read.Path })) {
			return
		}
	}
}

// simulateOneClientWithoutFaults runs the simulation once, with seed 1, a single client and no faults.
func (t *serviceCommand) simulateOneClientWithoutFaults() (lab.Result, *lab.History) {
	plan := t.newPlan(faultGroupNamed("none"), 1)
	check, history := plan.History, &lab.History{}
	plan.History = func(h *lab.History) *lab.Failure {
		history = h
		t.collectHistorySecrets(h)
		return check(h)
	}
	result := mustNewSystem(plan).Runner().Run(1)
	return result, history
}

// adjustWorkloadAfterFailedRead handles a read that failed its check in a run without faults. It weakens the checks for
// the key of that read, or removes the key's requests from the workload. It reports whether another dry run should
// follow.
func (t *serviceCommand) adjustWorkloadAfterFailedRead(read web.Request, f *lab.Failure, fromUser bool) (changed bool) {
	about := func(r web.Request) bool { return r.About() == read.About() && !r.Opens }
	guessed := func(r web.Request) bool { return about(r) && r.Writes() && slices.Contains(t.survey.Guessed, r.As) }
	if f.Name != web.DuplicateWrite && !fromUser && slices.ContainsFunc(t.workload, guessed) {
		if slices.ContainsFunc(t.workload, func(r web.Request) bool { return about(r) && r.Writes() && !guessed(r) }) {
			return t.removeFromWorkload(guessed, "no read returns its value") // the other writes may pass without them
		}
		return t.removeFromWorkload(about, "no read returns its value")
	}
	for i := range t.workload {
		r := &t.workload[i]
		switch {
		case f.Name == web.DuplicateWrite && r.As == read.Lists && r.Repeats:
			return false // the service guarantees idempotency
		case f.Name == web.DuplicateWrite && !fromUser && *r == read:
			r.Lists, changed = "", true
		case f.Name == web.WrongAnswer && about(*r) && r.Writes() && r.Late == 0:
			r.Late, changed = survey.Late, true
		}
	}
	if changed || fromUser {
		return changed
	}
	t.survey.Stale = t.survey.Stale || read.Lists == ""
	t.survey.Doubts = append(t.survey.Doubts, f.Headline())
	return t.removeFromWorkload(about, "the read misses a write, even without faults")
}

// removeFromWorkload removes the selected requests, and records why in the report. It reports whether any write is
// left.
func (t *serviceCommand) removeFromWorkload(selected func(web.Request) bool, why string) bool {
	for i, described := range t.report.Requests {
		if slices.ContainsFunc(t.workload, func(r web.Request) bool { return selected(r) && r.String() == described.Request }) {
			t.report.Requests[i].Meaning = survey.LeftOut + why
		}
	}
	t.workload = slices.DeleteFunc(t.workload, selected)
	return slices.ContainsFunc(t.workload, func(r web.Request) bool { return r.Writes() })
}

// warnIfNondeterministic repeats the run that had the history before, with the same seed, and warns if any
// response differs. That can happen with real servers, which run outside the simulation.
func (t *serviceCommand) warnIfNondeterministic(before *lab.History) {
	if t.targetNodes(realServerNodes) == 0 {
		return
	}
	_, after := t.simulateOneClientWithoutFaults()
	for i := range min(len(before.Calls), len(after.Calls)) {
		a, _ := before.Calls[i].Answer.(program.Message)
		b, _ := after.Calls[i].Answer.(program.Message)
		if a.Status != b.Status || a.Body != b.Body {
			request := before.Calls[i].Request.(program.Message)
			a.Body, b.Body = t.secrets.Mask(a.Body), t.secrets.Mask(b.Body) // truncation may split a secret
			t.warn(fmt.Sprintf("the real server responds differently in each run, so a seed may not reproduce a failure: %s %s got %s, and then %s",
				request.Method, request.Path, formatResponse(a), formatResponse(b)))
			return
		}
	}
}
