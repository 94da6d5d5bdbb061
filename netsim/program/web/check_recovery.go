//go:build !js && !wasip1

package web

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// recoveryGracePeriod returns the time that a service has to recover after the last fault.
func recoveryGracePeriod(h *lab.History) netsim.Time { return (h.End - h.Healed) / 4 }

// checkRecovery returns a failure if the service has not recovered after the faults and the grace period: it fails all
// requests, or all writes, or all calls of one read request.
func (r Requests) checkRecovery(h *lab.History) *lab.Failure {
	const few, several = 3, 6
	if f := r.checkResponding(h, "requests", few, nil); f != nil {
		return f
	}
	if f := r.checkResponding(h, "writes", several, (*Request).Writes); f != nil {
		return f
	}
	for i := range r {
		if read := &r[i]; read.Reads() {
			if f := r.checkResponding(h, "requests "+read.String(), several, func(other *Request) bool { return other == read }); f != nil {
				return f
			}
		}
	}
	return nil
}

// checkResponding returns a failure if clients made at least minCalls calls after the grace period, and all of them
// failed. If match is not nil, only the calls that it accepts count, and one of them must have succeeded earlier. what
// names the calls in the failure message.
func (r Requests) checkResponding(h *lab.History, what string, minCalls int, match func(*Request) bool) *lab.Failure {
	logsIn := slices.ContainsFunc(r, func(other Request) bool { return other.Opens })
	failedCalls, worked, last := 0, match == nil, 0
	var first netsim.Time
	for i := range h.Calls {
		c := &h.Calls[i]
		request := r.Of(c.Request.(program.Message))
		if match != nil && (request == nil || !match(request)) {
			continue
		}
		response := responseOf(c)
		status := response.Status
		if c.Invoked < h.Healed+recoveryGracePeriod(h) {
			worked = worked || status != 0 && status < http.StatusBadRequest
			continue
		}
		fails := status == 0 || status >= http.StatusInternalServerError && status != http.StatusNotImplemented || match != nil && !logsIn && status == http.StatusUnauthorized
		if !fails || match != nil && request.isAbsentResponse(response) { // checkLostWrites decides whether the data must exist
			return nil
		}
		if failedCalls++; failedCalls == 1 || c.Invoked < first {
			first = c.Invoked
		}
		last = status
	}
	if failedCalls < minCalls || !worked {
		return nil
	}
	how := "received a response"
	if last != 0 {
		how = fmt.Sprintf("succeeded (last status: %d)", last)
	}
	return &lab.Failure{
		Kind: lab.KindPromise, Name: NoRecovery, Plain: true, At: first,
		Explanation: fmt.Sprintf("the service did not recover: the last fault ended %.0f s ago, and none of the last %d %s %s", (h.End - h.Healed).Duration().Seconds(), failedCalls, what, how),
	}
}
