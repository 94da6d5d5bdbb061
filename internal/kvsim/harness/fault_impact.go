package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// faultImpact tracks the damage that the faults of a run have done or may do.
type faultImpact struct {
	healed        bool           // the chaos phase is over
	Destructive   bool           // the faults destroy something permanently
	Wipes         int            // number of disks lost
	Forked        bool           // a false sync has made the log commit different entries at one index
	HadSoleOwner  bool           // some shard has had fewer than two owners
	hadSoleMember bool           // the cluster has had a single member
	fastClocks    netsim.NodeSet // the servers whose wall clocks have been ahead
	Expelled      bool           // a removed member ended without a handover, for a valid cause

	volumes missingVolumes

	tier    Tier
	skipped []string             // describes the faults and removals that the tier did not admit
	hit     netsim.NodeSet       // the servers that have lost a disk, or are about to
	doomed  []view.IncarnationID // their incarnations at that time
	// MayNeedRecovery is set by a loss after which the guarantees do not promise that the cluster continues.
	MayNeedRecovery bool
	// Abandoned is the operator's reason to abandon the cluster. If it is "", all final checks apply.
	Abandoned string

	Reports    []netsim.FaultReport // cached reports of the run's faults
	Reported   uint64               // event count at which reports was updated
	exemptions []exemptionUse

	Removed       netsim.NodeSet // the servers that were ever removed from the cluster
	RestoredAgain netsim.NodeSet // the servers whose current disk began with a second restore of their backup

	EverRestoredAgain netsim.NodeSet // the servers that have been in RestoredAgain
	emptied           netsim.NodeSet // the servers that started on an empty disk after a loss, and have not joined since
	voters            []consensus.ID // of the configuration log, as a leader last saw them, followed by the learners
	VotersChanged     netsim.Time
	EmptyEntryAt      netsim.Time // when the leader of a shard log last appended an entry without writes
	tooOld            netsim.Time // when a node last ignored a forwarded request as too old for its deduplication window
	overloaded        netsim.Time // when a node last rejected a request because too many were waiting

	// DiskLied is set once a crash has lost records that a disk reported as durable. Until the node learns this from
	// its peers, it may reuse a dot, be missing data that it revealed, and execute a forwarded request twice. Rules
	// with NeedsHonestDisk are no longer checked.
	DiskLied   bool
	DiskLiedAt netsim.Time
	// StartedOverLate holds the servers that have learned of that only after the cluster had settled.
	StartedOverLate netsim.NodeSet
	rejoinDeadline  netsim.Time // of the last node that has learned of it before the scenario's time for settling
}

func newFaultImpact(schedule netsim.Schedule) faultImpact {
	return faultImpact{
		Destructive: hasFault(schedule, netsim.Kill, netsim.Wipe) || hasFault(schedule, netsim.FalseSync) && hasFault(schedule, netsim.Replace),
	}
}

// HasLostDisk reports whether a fault has destroyed a disk of the server, or is about to.
func (r *Run) HasLostDisk(server int) bool { return r.Impact.hit.Has(r.hostOf(server)) }

// hasFault reports whether a schedule has a fault of any of the given kinds.
func hasFault(schedule netsim.Schedule, kinds ...netsim.FaultKind) bool {
	return slices.ContainsFunc(schedule, func(f netsim.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// UnreachableNodesSince returns the nodes that were unreachable from since until the end of the chaos phase. calm is
// false if anything else happened in that time, such as a node returning, or if a node was only partly cut off.
func (r *Run) UnreachableNodesSince(since netsim.Time) (nodes netsim.NodeSet, calm bool) {
	for _, f := range r.World.Faults() {
		switch kind := f.Effect.Kind; {
		case kind == 0 || f.Ended != 0 && f.Ended <= since:
		case f.Ended != 0 && f.Ended < r.Cluster.ChaosEnd:
			return nodes, false
		case f.Effect.Class != "":
			return nodes, false
		case f.Began <= since && (kind == netsim.Crash || kind == netsim.Kill || kind == netsim.Isolate && f.Effect.Peers == 0):
			nodes |= f.Effect.Nodes
		default:
			return nodes, false
		}
	}
	return nodes, true
}

// HasQuorumWithout reports whether the log has a leader and a majority of voters without the absent nodes.
func (r *Run) HasQuorumWithout(absent netsim.NodeSet) bool {
	return slices.ContainsFunc(r.Servers, func(s *Server) bool {
		if s == nil || absent.Has(s.ID()) {
			return false
		}
		f := s.Machine.Stats()
		return f.Leader == r.Names[s.Index] && 2*f.VotersUp > f.Voters
	})
}

// FaultEndTime returns when a fault ended. For a fault that did not end, it returns the end of the chaos phase or of
// the run.
func (r *Run) FaultEndTime(f *netsim.FaultReport) netsim.Time {
	if f.Ended == 0 {
		return min(r.World.Now(), r.Cluster.ChaosEnd)
	}
	return f.Ended
}
