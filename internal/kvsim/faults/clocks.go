package faults

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
)

// ClockErrors returns the periods in which a wall clock was wrong.
func ClockErrors(reports []netsim.FaultReport) []oracle.ClockError {
	return OutvotedClockErrors(reports, 0)
}

// OutvotedClockErrors is like ClockErrors, and marks the errors of at most tolerated nodes as outvoted. It picks the
// nodes with the largest errors.
func OutvotedClockErrors(reports []netsim.FaultReport, tolerated int) (errors []oracle.ClockError) {
	var wrong []*netsim.FaultReport
	for i := range reports {
		if impact.ClockError(&reports[i]) > 0 {
			wrong = append(wrong, &reports[i])
		}
	}
	slices.SortStableFunc(wrong, func(a, b *netsim.FaultReport) int { return cmp.Compare(impact.ClockError(b), impact.ClockError(a)) })
	var minority netsim.NodeSet
	for _, f := range wrong {
		isOutvoted := f.Effect.Nodes != 0 && (minority|f.Effect.Nodes).Len() <= tolerated
		if isOutvoted {
			minority |= f.Effect.Nodes
		}
		errors = append(errors, oracle.ClockError{
			From:     f.Began.Duration(),
			To:       f.Ended.Duration(),
			Amount:   impact.ClockError(f).Duration(),
			Outvoted: isOutvoted,
		})
	}
	return errors
}
