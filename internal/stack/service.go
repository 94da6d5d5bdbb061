//go:build !js && !wasip1

package stack

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The rules that are checked after the oracle. Which nodes were healthy follows from the faults and the operator's steps,
// never from the nodes' opinions of each other.
const (
	// A patient call succeeds if a majority of each shard has been connected, undisturbed and reachable from the
	// application for recoveryTime.
	ruleServes = "stack.majority_serves"
	// A patient causal call of a new session succeeds if only the links between the servers are cut.
	ruleOneReplica = "stack.one_replica_serves"
	// No valid call fails with client.Invalid or client.Denied.
	ruleAccepted = "stack.valid_call_accepted"
	// A node that has been secured rejects a client without the secret, and in the end one without TLS.
	ruleSecured = "stack.secured"
	// Another cluster at a member's address receives no write.
	ruleOwnCluster = "stack.own_cluster"
	// In a rollout, a restarted node that can reach the members is not ready before it hears one.
	ruleReady = "stack.ready_hears_members"
	// The invariant of each remote.Pattern holds.
	rulePattern = "stack.pattern_holds"
	// A client whose calls are canceled at a node that hangs succeeds elsewhere after recoveryTime.
	ruleLearns = "stack.canceled_calls_fail_over"
	// Without faults, a client's idempotency records are gone remote.ReleaseTime after it has closed.
	ruleReleases = "stack.records_released"
	// Each procedure ends, and so does each call.
	ruleEnds = "stack.ends"
)

// checkService returns the first violation of the rules above, or nil.
func (r *run) checkService() *lab.Failure {
	for _, c := range r.calls {
		switch healthy := fmt.Sprintf("a majority of each shard had been healthy and reachable for %v", recoveryTime); {
		case c.reply == nil:
			if c.invoked+netsim.Time(c.Timeout)+second < r.world.Now() {
				return &lab.Failure{
					Kind:        lab.KindHistory,
					Name:        ruleEnds,
					Operation:   c.operation,
					Explanation: fmt.Sprintf("%s has not returned, although its timeout was %v", c.name, c.Timeout),
				}
			}
		case c.Method != remote.Run && c.returned > c.invoked+netsim.Time(c.Timeout)+second:
			return r.failure(ruleEnds, c, fmt.Sprintf("%s has returned long after its timeout of %v", c.name, c.Timeout))
		case c.reply.Violation != "":
			return r.failure(rulePattern, c, c.reply.Violation)
		case (c.reply.Code == client.Invalid || c.reply.Code == client.Denied) && c.status() != oracle.Reused:
			return r.failure(ruleAccepted, c, fmt.Sprintf("%s failed with the code %q", c.name, c.reply.Code))
		case !c.succeeded() && r.mustSucceedWithoutQuorum(c):
			return r.failure(ruleOneReplica, c, fmt.Sprintf("%s did not succeed, although it needs only one replica, and all were up", c.name))
		case c.reply.RecordsLeft > 0 && r.faultsDuring(0, c.returned).None():
			const text = "%v after the last client has closed, the nodes still hold %d of %d bytes of idempotency records"
			return r.failure(ruleReleases, c, fmt.Sprintf(text, remote.ReleaseTime, c.reply.RecordsLeft, c.reply.RecordsMade))
		case !c.succeeded() && c.Canceled && r.mustSucceed(c):
			return r.failure(ruleLearns, c, fmt.Sprintf("%s did not succeed, although %s, and its client had met the fault before that", c.name, healthy))
		case !c.succeeded() && r.mustSucceed(c):
			return r.failure(ruleServes, c, fmt.Sprintf("%s did not succeed, although %s", c.name, healthy))
		}
	}
	earlyReadiness := r.describeEarlyReadiness()
	switch {
	case earlyReadiness != "":
		return &lab.Failure{Kind: lab.KindHistory, Name: ruleReady, Explanation: earlyReadiness}
	case r.operator.strayed != "":
		return &lab.Failure{Kind: lab.KindHistory, Name: ruleOwnCluster, Explanation: r.operator.strayed}
	case r.operator.admitted != "":
		return &lab.Failure{Kind: lab.KindHistory, Name: ruleSecured, Explanation: r.operator.admitted}
	case !r.operator.isDone():
		return &lab.Failure{
			Kind:        lab.KindHistory,
			Name:        ruleEnds,
			Explanation: fmt.Sprintf("%v after the last fault, the operator still repeats %s", r.End-r.ChaosEnd, r.operator.waitsFor),
		}
	case !r.isOver():
		return &lab.Failure{Kind: lab.KindUndecided, Name: ruleEnds, Explanation: "the run ended before the final reads"}
	}
	return nil
}

func (c *call) succeeded() bool {
	status := c.status()
	return status == oracle.OK && (!c.final || !c.reply.Stale && !c.reply.Torn) || status == oracle.Failed || status == oracle.Reused
}

// mustSucceed reports whether a call had to succeed.
func (r *run) mustSucceed(c *call) bool {
	hadTime := c.final || c.Timeout >= patience.Duration() || r.hadTimeToLearn(c)
	if !hadTime || c.Waits && r.mayFindLeaseHeld(c) {
		return false
	}
	// Without an idempotency key, a write cannot be repeated if it meets a broken node, or a connection that a fault has
	// broken at any time before.
	from := c.invoked - recoveryTime
	repeatable := c.Changes == nil || !c.WithoutID && c.isCommand()
	if !repeatable && !r.faultsDuring(0, c.returned).None() {
		return false
	}
	if c.final || r.wasUndisturbed(from, c.returned) {
		return true
	}
	// A watch and a backup may wait for any node, and so may w=all.
	if c.Method == remote.Watch || c.Method == remote.Backup || c.Concern == "all" {
		return false
	}
	// The manual promises service throughout a rolling restart, if nothing else fails.
	damage := r.damageDuring(from, c.returned)
	if r.faultsDuring(from, c.returned).None() && r.operator.replaced == nil && r.operator.reshardedAt == 0 {
		mayFail := !repeatable && c.reply.Code == client.Unknown && r.wasLostAtDeafNode(c)
		return c.node < 0 && !mayFail
	}
	return repeatable && !r.mayNeedBrokenNode(c) && r.hadMajorities(c, damage) && r.couldDiscover(c, damage)
}

// mayFindLeaseHeld reports whether another call may hold the lease that c acquires, or wait for it. A wrong clock can
// prolong any earlier lease.
func (r *run) mayFindLeaseHeld(c *call) bool {
	key, hadWrongClock := acquisition(c.Changes).Key, len(faults.ClockErrors(r.faults, r.nodes)) > 0
	return slices.ContainsFunc(r.calls, func(other *call) bool {
		return other != c && other.invoked < c.returned && slices.ContainsFunc(other.Changes, func(change oracle.Change) bool {
			expired := change.TTL != 0 && !hadWrongClock && other.reply != nil && other.returned+netsim.Time(change.TTL) < c.invoked
			return change.Key == key && change.Action != oracle.Delete && change.Action != oracle.Verify && !expired
		})
	})
}

// needsOneReplica reports whether a call is a causal read or write of one key. A write must come from a new client, since
// it is not repeated if a fault has broken its connection.
func (r *run) needsOneReplica(c *call) bool {
	if c.Changes == nil {
		return len(c.Keys) == 1 && c.Consistency == client.Available
	}
	var h oracle.History
	for _, other := range r.calls {
		h.Calls = append(h.Calls, oracle.Call{Invoked: other.invoked.Duration(), Changes: other.Changes, RequireQuorum: other.isCommand()})
	}
	return len(c.Changes) == 1 && !c.isCommand() && c.Concern == "" && c.Store.Name == "" && !h.MayBeGuarded(c.Changes[0].Key, c.returned.Duration())
}

// isCutBetweenServers reports whether a fault only cuts links between servers.
func (r *run) isCutBetweenServers(f *netsim.Fault) bool {
	return (f.Kind == netsim.Block || f.Kind == netsim.Isolate) && f.Peers != 0 && !(f.Nodes | f.Peers).Has(r.app())
}

// mustSucceedWithoutQuorum reports whether a call needs only one replica, and the only recent faults are lasting cuts
// between servers.
func (r *run) mustSucceedWithoutQuorum(c *call) bool {
	if c.hasToken || c.Timeout < patience.Duration() || !r.needsOneReplica(c) ||
		r.procedure != "" || r.operator.reshardedAt != 0 || r.shards > 1 || len(r.diskLosses()) > 0 {
		return false
	}
	from := c.invoked - recoveryTime
	return from > formedBy && !slices.ContainsFunc(r.faults, func(f netsim.FaultReport) bool {
		return impact.Overlaps(&f, from, c.returned) && (!r.isCutBetweenServers(&f.Effect) || f.Began > from) || f.Touched > 0 && f.Began < formedBy
	})
}

// mayNeedBrokenNode reports whether a call may depend on a plain write that only one node has, through its session, or
// through the value of one of several keys.
func (r *run) mayNeedBrokenNode(c *call) bool {
	hasOneKey := len(c.Keys)+len(c.Changes) == 1
	return (c.hasToken || !hasOneKey) && slices.ContainsFunc(r.calls, func(other *call) bool {
		return other != c && other.invoked < c.returned && r.mayBeOnOneDisk(other, c.invoked-recoveryTime)
	})
}

// couldDiscover reports whether the client of a call knew all nodes, or could discover them at its only one. That node
// must be healthy, but may be cut off from the others.
func (r *run) couldDiscover(c *call, damage *impact.Damage) bool {
	if dead := r.operator.replaced; c.node < 0 || dead != nil && dead.node == c.node {
		return c.node < 0
	}
	if r.procedure == "" && r.operator.reshardedAt == 0 {
		uncut := slices.DeleteFunc(r.faultReports(), func(f netsim.FaultReport) bool { return r.isCutBetweenServers(&f.Effect) })
		damage = impact.DamageDuring(uncut, r.servers(), c.invoked-recoveryTime, c.returned)
	}
	return damage.Tolerable(func(broken netsim.NodeSet) bool { return !broken.Has(netsim.NodeID(c.node)) })
}

// hadMajorities reports whether the damage during a call has spared a majority of each shard.
func (r *run) hadMajorities(c *call, damage *impact.Damage) bool {
	o := r.operator
	switch {
	case damage.RandomUntil > c.invoked:
		return false
	case o.reshardedAt != 0 && o.reshardedAt < c.returned: // any node may be in a shard of two
		return damage.None()
	}
	size := r.nodes / r.shards
	return damage.Tolerable(func(broken netsim.NodeSet) bool {
		for first := 0; first < r.nodes; first += size {
			members := netsim.FirstNodes(first+size) &^ netsim.FirstNodes(first)
			if o.replaced != nil && o.replaced.to < c.invoked-recoveryTime {
				members = members&^netsim.Nodes(netsim.NodeID(o.replaced.node)) | netsim.Nodes(netsim.NodeID(r.nodes))
			}
			if 2*(members&^broken).Len() <= size {
				return false
			}
		}
		return true
	})
}

// wasUndisturbed reports whether no fault and no procedure has affected a member in a period.
func (r *run) wasUndisturbed(from, to netsim.Time) bool {
	o := r.operator
	return r.damageDuring(from, to).None() && (o.reshardedAt == 0 || o.reshardedAt > to || o.done && o.endedAt < from) &&
		(o.replaced == nil || o.replaced.from > to)
}

// faultReports returns a copy of the faults, with the effects that they may have on the cluster.
func (r *run) faultReports() []netsim.FaultReport {
	reports := slices.Clone(r.faults)
	for i := range reports {
		switch f := &reports[i]; {
		case f.Began < formedBy: // the bootstrap needs all nodes
			f.Effect = netsim.Fault{Kind: netsim.Pause}
		case f.Effect.Kind == netsim.Wipe: // other faults can keep the node from joining again
			f.Ended = r.ChaosEnd
		}
	}
	return reports
}

// faultsDuring returns the damage that faults have done in a period.
func (r *run) faultsDuring(from, to netsim.Time, outages ...outage) *impact.Damage {
	reports := r.faultReports()
	for _, o := range outages {
		stop := netsim.Fault{Kind: netsim.Stop, Nodes: netsim.Nodes(netsim.NodeID(o.node))}
		reports = append(reports, netsim.FaultReport{Effect: stop, Began: o.from, Ended: o.to, Touched: 1})
	}
	return impact.DamageDuring(reports, r.servers(), from, to)
}

// damageDuring returns the damage that faults and procedures have done in a period.
func (r *run) damageDuring(from, to netsim.Time) *impact.Damage {
	if dead := r.operator.replaced; dead != nil {
		return r.faultsDuring(from, to, *dead)
	}
	return r.faultsDuring(from, to, r.operator.restarts...)
}
