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

// grace returns the time that a service has to recover after the last fault.
func grace(h *lab.History) netsim.Time { return (h.End - h.Healed) / 4 }

// checkRecovery returns a failure if, after the grace period, the service fails all requests, all writes, or all
// calls of one of its reads.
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

// checkResponding returns a failure if there are at least enough calls after the grace period, and all of them fail.
// If kind is set, only matching calls count, and one of them must have succeeded earlier.
func (r Requests) checkResponding(h *lab.History, what string, enough int, kind func(*Request) bool) *lab.Failure {
	logsIn := slices.ContainsFunc(r, func(other Request) bool { return other.Opens })
	asked, worked, last := 0, kind == nil, 0
	var first netsim.Time
	for i := range h.Calls {
		c := &h.Calls[i]
		request := r.Of(c.Request.(program.Message))
		if kind != nil && (request == nil || !kind(request)) {
			continue
		}
		answer := responseOf(c)
		status := answer.Status
		if c.Invoked < h.Healed+grace(h) {
			worked = worked || status != 0 && status < http.StatusBadRequest
			continue
		}
		fails := status == 0 || status >= http.StatusInternalServerError && status != http.StatusNotImplemented || kind != nil && !logsIn && status == http.StatusUnauthorized
		if !fails || kind != nil && request.absent(answer) { // checkLostWrites decides whether the data must exist
			return nil
		}
		if asked++; asked == 1 || c.Invoked < first {
			first = c.Invoked
		}
		last = status
	}
	if asked < enough || !worked {
		return nil
	}
	how := "was answered"
	if last != 0 {
		how = fmt.Sprintf("was carried out (%d)", last)
	}
	return &lab.Failure{
		Kind: lab.KindPromise, Name: NoRecovery, Plain: true, At: first,
		Explanation: fmt.Sprintf("it does not answer again: all faults are over since %.0f s, and none of the last %d %s %s", (h.End - h.Healed).Duration().Seconds(), asked, what, how),
	}
}
