package volume

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// quorums follows whether each shard has a healthy majority. Lag and moving slots do not count against it. It
// implements bystander.Contract.
type quorums struct {
	broken netsim.NodeSet // the nodes that have a fault, are recovering from one, or do not serve yet
	since  netsim.Time    // when the others became a majority of each shard, or a node last broke; zero without one
}

// MayStayBroken implements bystander.Contract.
func (q *quorums) MayStayBroken(node int) bool { return q.broken.Has(netsim.NodeID(node)) }

// HasServedSince implements bystander.Contract.
func (q *quorums) HasServedSince(t netsim.Time) bool { return q.since != 0 && q.since <= t }

// update samples the faults and the nodes of a run.
func (q *quorums) update(r *run) {
	now := r.world.Now()
	var broken netsim.NodeSet
	isFlaky := false // a fault may go unnoticed by the failure detectors
	for i := range r.faults {
		if f := &r.faults[i]; f.Began != 0 && (f.Ended == 0 || now < f.Ended+r.scale.recoveryTime()) {
			broken |= f.Effect.Nodes
			isFlaky = isFlaky || f.Effect.Kind != netsim.Wipe && !slices.Contains(disruptions, f.Effect.Kind)
		}
	}
	for _, n := range r.nodes {
		if n.Machine.NotServingReason() != "" {
			broken |= netsim.Nodes(n.ID())
		}
	}
	isBroken := func(member int) bool { return broken.Has(r.harness.ServerAt(r.configuration.Members[member].Address)) }
	lacksMajority := func(s view.Shard) bool {
		return 2*len(slices.DeleteFunc(slices.Clone(s.Serving), isBroken)) <= len(s.Serving)
	}
	// After a change of owners, commands wait until the previous ones have sealed their log (SPEC §22, rule 22).
	cannotBeSealed := func(log view.ShardLog) bool {
		isHealthy := func(voter int) bool { return !isBroken(r.configuration.MemberOf(log.Voters[voter])) }
		needsSeal := log.Stage == view.Closed && !log.Fixed && !log.Dead
		return needsSeal && !r.configuration.IsQuorum(&log, isHealthy)
	}
	switch {
	case r.configuration.AwaitsRestore(): // no keys are served until then; the rules on lag check its progress
		q.since = 0
	case isFlaky || slices.ContainsFunc(r.configuration.Shards, lacksMajority):
		q.since = 0
	case slices.ContainsFunc(r.configuration.Logs, cannotBeSealed):
		q.since = 0
	case q.since == 0 || broken&^q.broken != 0:
		q.since = now
	}
	q.broken = broken
}
