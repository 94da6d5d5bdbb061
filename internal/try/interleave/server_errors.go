package interleave

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// asksForRetry reports whether a service has rejected a request on purpose, to shed load or after a conflict.
func asksForRetry(response program.Message) bool {
	return response.Status == http.StatusServiceUnavailable || response.Get("Retry-After") != ""
}

// isServerError reports whether a response blames the service. A pause of the search can cause 504, and a 200 with an
// error in its body may be a clean rejection.
func isServerError(response program.Message) bool {
	return response.Status >= http.StatusInternalServerError && response.Status != http.StatusGatewayTimeout && !asksForRetry(response)
}

// isRejected reports whether the database has rejected a statement for a reason other than a timeout.
func isRejected(s statement) bool {
	return s.Failed && !mentions(s.Result, "cancel") && !mentions(s.Result, "timeout")
}

// mayHaveTimedOut reports whether a call may have failed only because a pause made it miss its own deadline, or the one
// for a connection from a pool.
func (o *outcome) mayHaveTimedOut(call int) bool {
	const shortestTimeout = 100 * netsim.Millisecond
	return o.latency[call] >= shortestTimeout && !slices.ContainsFunc(statementsIn(o.events), isRejected)
}

// hasMoreErrors reports whether more calls have an effective status of 5xx in o than in the first serial order.
func (g *group) hasMoreErrors(o *outcome) bool {
	isError := func(response program.Message) bool { return web.Status(response) >= http.StatusInternalServerError }
	return len(filter(o.responses, isError)) > len(filter(g.serial[0].responses, isError))
}

// failsSerially reports whether a call gets any 5xx status in one of the serial orders that have been run.
func (g *group) failsSerially(call int) bool {
	return slices.ContainsFunc(g.serial, func(s *outcome) bool {
		return slices.ContainsFunc(s.order, func(other int) bool {
			return (g.symmetric || other == call) && s.responses[other].Status >= http.StatusInternalServerError
		})
	})
}

// unexplainedError returns a call that gets a server error in o and in no serial order, or -1.
func (g *group) unexplainedError(o *outcome) int {
	for _, call := range o.order {
		for isServerError(o.responses[call]) && !g.failsSerially(call) {
			if !g.runNextSerial(o) {
				return call
			}
		}
	}
	return -1
}

// serverError returns the finding for a server error in o, or nil. The error must recur with other random numbers and
// at other times, so that neither chance nor a background job has caused it.
func (g *group) serverError(o *outcome) *Finding {
	call := g.unexplainedError(o)
	if call < 0 {
		return nil
	}
	if o.mayHaveTimedOut(call) {
		g.warn(fmt.Sprintf("one of the %s can fail with status %d, possibly because it timed out while try paused a request", g, o.responses[call].Status))
		return nil
	}
	repeats := 2
	if !slices.ContainsFunc(statementsIn(o.events), isRejected) {
		repeats = 10 // among the many schedules of a search, a random failure often recurs twice
	}
	for plan := o.schedule; plan.noise < repeats; {
		if plan.noise++; !isServerError(g.run(plan).responses[call]) {
			return nil
		}
	}
	traced := g.rerun(o)
	if !isServerError(traced.responses[call]) {
		return nil
	}
	text := fmt.Sprintf("server error: one of the %s fails with status %d, which it gets in no serial order", g, traced.responses[call].Status)
	return g.newFinding(traced, ServerErrorRule, text)
}
