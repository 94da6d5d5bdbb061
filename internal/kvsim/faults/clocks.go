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
			KnownAt:  correctionKnownAt(reports, f.Ended).Duration(),
		})
	}
	return errors
}

// noticeTime is how long a node may take to request the clocks again: a heartbeat interval, and a round trip.
const noticeTime = 750 * netsim.Millisecond

// correctionKnownAt returns the end of the first noticeTime without other faults after the correction of a clock. It
// returns zero if no fault has interfered.
func correctionKnownAt(reports []netsim.FaultReport, corrected netsim.Time) (known netsim.Time) {
	for quiet := corrected; ; known = quiet + noticeTime {
		i := slices.IndexFunc(reports, func(f netsim.FaultReport) bool {
			return mayHideNotice(&f) && f.Began < quiet+noticeTime && f.Ended > quiet
		})
		if i < 0 {
			return known
		}
		quiet = reports[i].Ended
	}
}

// mayHideNotice reports whether f may have stopped or delayed a notice, which waits for no disk.
func mayHideNotice(f *netsim.FaultReport) bool {
	isHarmless := slices.Contains([]netsim.FaultKind{netsim.Duplicate, netsim.SlowSync, netsim.FalseSync}, f.Effect.Kind)
	return f.Touched > 0 && !isHarmless && impact.ClockError(f) == 0
}
