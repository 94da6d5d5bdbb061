package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/netsim"
)

// faultImpact tracks the damage that the faults of a run have done or may do.
type faultImpact struct {
	schedule     netsim.Schedule
	healed       bool // the chaos phase is over
	destructive  bool // the faults destroy something permanently
	repaired     bool // an operator removes permanently dead nodes
	stuck        bool // the audit found that the log has lost its quorum
	wipes        int  // number of disks lost
	explored     bool // the run is a path of an exploration, whose faults are in no schedule
	forked       bool // a false sync has made the log commit different entries at one index
	hadSoleOwner bool // some shard has had fewer than two owners
	expelled     bool // a removed member ended without a handover, for a valid cause

	reports    []netsim.FaultReport // cached reports of the run's faults
	reported   uint64               // event count at which reports was updated
	exemptions []exemptionUse

	removed       netsim.NodeSet // the servers that were ever removed from the cluster
	emptied       netsim.NodeSet // the servers that started on an empty disk after a loss, and have not joined since
	voters        []consensus.ID // of the configuration log, as a leader last saw them, followed by the learners
	votersChanged netsim.Time
	tooOld        netsim.Time   // when a node last ignored a forwarded request as too old for its deduplication window
	early         []earlyExpiry // writes that a single node expired early

	// diskLied is set once a crash has lost records that a disk reported as durable. Until the node learns this from
	// its peers, it may reuse a dot, be missing data that it revealed, and execute a forwarded request twice. Rules
	// with needsHonestDisk are no longer checked.
	diskLied      bool
	diskLiedAt    netsim.Time
	duplicateDots []duplicateDot // since diskLiedAt
}

func newFaultImpact(s *Scenario, schedule netsim.Schedule) faultImpact {
	return faultImpact{
		schedule: schedule, destructive: hasFault(schedule, netsim.Kill, netsim.Wipe) || hasFault(schedule, netsim.FalseSync) && hasFault(schedule, netsim.Replace),
		repaired: s.Administration.Clients > 0 || hasFault(schedule, netsim.Kill),
	}
}

// hasFault reports whether a schedule has a fault of any of the given kinds.
func hasFault(schedule netsim.Schedule, kinds ...netsim.FaultKind) bool {
	return slices.ContainsFunc(schedule, func(f netsim.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// unreachableNodesSince returns the nodes that were unreachable from since until the end of the chaos phase. calm is
// false if anything else happened in that time, such as a node returning, or if a node was only partly cut off.
func (r *run) unreachableNodesSince(since netsim.Time) (nodes netsim.NodeSet, calm bool) {
	for _, f := range r.world.Faults() {
		switch kind := f.Effect.Kind; {
		case kind == 0 || f.Ended != 0 && f.Ended <= since:
		case f.Ended != 0 && f.Ended < r.scenario.ChaosEnd:
			return nodes, false
		case f.Began <= since && (kind == netsim.Crash || kind == netsim.Kill || kind == netsim.Isolate && f.Effect.Peers == 0):
			nodes |= f.Effect.Nodes
		default:
			return nodes, false
		}
	}
	return nodes, true
}

// hasQuorumWithout reports whether the log has a leader and a majority of voters without the absent nodes.
func (r *run) hasQuorumWithout(absent netsim.NodeSet) bool {
	return slices.ContainsFunc(r.servers, func(s *server) bool {
		if s == nil || absent.Has(s.id()) {
			return false
		}
		f := s.machine.Stats()
		return f.Leader == r.names[s.index] && 2*f.VotersUp > f.Voters
	})
}
