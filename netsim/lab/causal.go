package lab

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// Causal returns a Judge that checks a history for causal convergence (causal consistency in which replicas agree on
// the order of concurrent writes). Stores whose replicas accept writes independently give this guarantee. The access
// function is as for Registers. Each value must be written only once per key, and "" means no value.
func Causal(access func(c *Call) Access) Judge {
	return func(h *History) *Failure {
		history := checker.History{Sessions: h.Clients}
		var caseNumbers []int
		for i := range h.Calls {
			c := &h.Calls[i]
			if c.outcome() == Rejected {
				continue
			}
			a := access(c)
			o := checker.Operation{
				Session: c.Client, Kind: checker.Read, Key: a.Key, Value: a.Value, Version: a.Value, Node: c.Node,
				Invoked: int64(c.Invoked), Returned: int64(c.Returned), Outcome: checker.Acknowledged,
			}
			if a.Write {
				o.Kind = checker.Write
			}
			if a.Unknown || c.outcome() == Unknown {
				o.Outcome = checker.Indeterminate
			}
			history.Operations, caseNumbers = append(history.Operations, o), append(caseNumbers, c.Operation)
		}
		return CheckCausal(history, func(operation int) int { return caseNumbers[operation] })
	}
}

// CheckCausal checks a history with package checker and returns nil if it is causally convergent. caseNumber maps an
// index in the history to the operation's number in the case, counted from 1.
func CheckCausal(history checker.History, caseNumber func(operation int) int) *Failure {
	verdict, err := checker.CheckCausal(history)
	switch {
	case err != nil:
		return &Failure{Kind: KindPanic, Name: "harness.history", Explanation: err.Error()}
	case verdict.OK():
		return nil
	}
	var b strings.Builder
	if err := verdict.Explain(&b, history); err != nil {
		b.WriteString(err.Error())
	}
	f := &Failure{Kind: KindCausal, Name: verdict.Rule.String(), Explanation: strings.TrimSpace(b.String())}
	if verdict.Status == checker.Undecided {
		f.Kind = KindUndecided
		return f
	}
	f.Guarantee = verdict.Guarantee.String()
	if verdict.Read >= 0 {
		f.Operation = caseNumber(verdict.Read)
	}
	var related []int
	for _, operation := range append([]int{verdict.Newer, verdict.Stale}, verdict.Witness...) {
		if operation >= 0 && operation != verdict.Read && !slices.Contains(related, caseNumber(operation)) {
			related = append(related, caseNumber(operation))
		}
	}
	f.Related = &related
	return f
}
