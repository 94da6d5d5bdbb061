package faults

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
)

// ClockErrors returns the periods in which the wall clock of one of the nodes was wrong.
func ClockErrors(reports []netsim.FaultReport, nodes int) []oracle.ClockError {
	return OutvotedClockErrors(reports, nodes, 0)
}

// OutvotedClockErrors is like ClockErrors, and marks the errors of at most tolerated nodes as outvoted. It picks the
// nodes with the largest errors.
func OutvotedClockErrors(reports []netsim.FaultReport, nodes, tolerated int) (errors []oracle.ClockError) {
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
			To:       endOfClockError(f, reports, nodes).Duration(),
			Amount:   impact.ClockError(f).Duration(),
			Outvoted: isOutvoted,
		})
	}
	return errors
}

// timeToHearClocks is how long a node needs to get the members' clocks after a cut: it requests them once in each default
// heartbeat interval, and the responses may come from another region.
const timeToHearClocks = 750 * netsim.Millisecond

// endOfClockError returns when all nodes can know that the clock fault f has ended. If most clocks were wrong, a node that
// is cut off at their correction keeps their time until it hears them again (SPEC §17).
func endOfClockError(f *netsim.FaultReport, reports []netsim.FaultReport, nodes int) netsim.Time {
	cutKinds := []netsim.FaultKind{netsim.Partition, netsim.Isolate, netsim.Block, netsim.Clog, netsim.Pause}
	var wrong netsim.NodeSet
	var cuts []netsim.FaultReport
	for i := range reports {
		switch other := &reports[i]; {
		case other.Began > f.Ended || other.Ended < f.Ended:
		case impact.ClockError(other) > 0:
			wrong |= other.Effect.Nodes
		case slices.Contains(cutKinds, other.Effect.Kind):
			cuts = append(cuts, *other)
		}
	}
	end := f.Ended
	if 2*wrong.Len() <= nodes {
		return end
	}
	slices.SortFunc(cuts, func(a, b netsim.FaultReport) int { return cmp.Compare(a.Ended, b.Ended) })
	for len(cuts) > 0 && !allHearMajority(impact.DamageDuring(cuts, netsim.MaxNodes, end, end), nodes) {
		end = cuts[0].Ended
		cuts = cuts[1:]
	}
	if end == f.Ended {
		return end
	}
	return end + timeToHearClocks
}

// allHearMajority reports whether each node has intact links to a majority, including itself.
func allHearMajority(damage *impact.Damage, nodes int) bool {
	nodes = min(nodes, netsim.MaxNodes)
	for node := range netsim.NodeID(nodes) {
		heard := 0
		for peer := range netsim.NodeID(nodes) {
			if damage.Spares(node, peer) {
				heard++
			}
		}
		if 2*heard <= nodes {
			return false
		}
	}
	return true
}
