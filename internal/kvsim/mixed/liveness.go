package mixed

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
)

// recoveryTime is how long a quorum must have been up before operations are required to succeed. It is several times as
// long as any timeout of the nodes.
const recoveryTime = 5 * second

// liveness is the rule that an operation succeeds if the nodes that it needs are up.
var liveness = oracle.Rule{
	Name:        "liveness.quorum_suffices",
	Description: "an operation with a timeout of 4 s succeeds if its node and a quorum of each shard that it needs have been connected and undisturbed for 5 s, regardless of faults on other nodes",
}

// Rules returns the correctness rules that are checked in every simulated run.
func Rules() []oracle.Rule { return append(oracle.Rules(), liveness, usesQuorum) }

// Exemptions returns the cases in which the rules returned by Rules are not enforced.
func Exemptions() []oracle.Rule {
	return append(oracle.Exemptions(), oracle.Rule{
		Name: "needs-a-broken-node",
		Description: "while a node is broken, a watch need not succeed unless that node is simply out and the watch has no token; nor a request whose write concern requires that node, or that depends on a write which only that node has; " +
			"nor a write that cannot be retried, if the fault is less than 5 s old or hard to detect, and no request if that fault loses messages at random, " +
			"or if three or more new faults in a row use up more than half of its timeout before the nodes can suspect them",
	}, oracle.Rule{
		Name: "waits-for-distant-locks",
		Description: "in a cluster with regions, where a transaction can hold its locks for a second, a command may time out if three slow transactions or strong reads of its keys " +
			"began before its last attempt and complete while it waits, and a transaction without an idempotency key may time out after 2 s while others compete for its keys",
	})
}

// callsByOperation returns the indexes of the calls of each operation in r.plan.
func (r *run) callsByOperation() [][]int {
	calls := make([][]int, len(r.plan))
	for i := range r.log.Attempts {
		operation := r.log.Attempts[i].Operation
		calls[operation] = append(calls[operation], i)
	}
	return calls
}

// checkLiveness returns a violation if an operation failed although it needed only nodes that were up.
func (r *run) checkLiveness() *oracle.Violation {
	for operation, calls := range r.callsByOperation() {
		if calls == nil && operation >= r.planned && !r.isBeyondRepair() && !r.HasHitLowLimit(r.Cluster.Settled) {
			return &oracle.Violation{Rule: liveness.Name, Call: len(r.log.Calls) - 1, Undecided: true, Explanation: "the run ended before all final reads were sent"}
		}
		if calls == nil {
			continue
		}
		last := calls[len(calls)-1]
		call, node := &r.log.Calls[last], r.Names[r.log.Attempts[calls[0]].Node]
		isDegraded := call.Final && r.plan[operation].Request.(workload.Request).Kind == workload.Snapshot && (call.Torn || !call.Barrier)
		switch {
		case call.Status == oracle.OK && !isDegraded, call.Status == oracle.Failed, call.Status == oracle.Reused:
		case call.Final && r.HasHitLowLimit(r.log.Attempts[calls[0]].At), r.needsUpgrade(last) && r.HasOldNode():
		case call.Final && r.isPatient(operation) && !r.isBeyondRepair(): // this follows from the faults alone, since a broken store may not have a quorum by its own account
			return &oracle.Violation{Rule: liveness.Name, Call: last, Explanation: fmt.Sprintf(
				"%s did not succeed at %s after the faults had ended (disks or nodes lost: %d)", call.Name, node, len(r.Losses))}
		case r.mustSucceed(calls):
			return &oracle.Violation{Rule: liveness.Name, Call: last, Explanation: fmt.Sprintf(
				"%s did not succeed at %s, although that node and the quorums that it needed had been up and connected for %v", call.Name, node, recoveryTime)}
		}
	}
	return nil
}

// isBeyondRepair reports whether the cluster need not serve the final reads. It must survive any one destroyed disk,
// unless an operator has also taken away a member.
func (r *run) isBeyondRepair() bool {
	endedEarly := r.World.Now() < r.Cluster.Settled // a destroyed disk is in r.Losses only once its node has restarted
	return (len(r.Losses) > 1 || r.World.Killed() != 0 || r.Impact.DiskLied || endedEarly) && r.DescribeUnrecoverableDamage() != "" ||
		r.IsRestoreStuck() && (r.hasRemovedMember() || len(r.Losses) > 1) || r.HasLostVoterDuringRemoval()
}

// hasRemovedMember reports whether the removal of a member has begun. That takes away a vote, and perhaps a part of a
// snapshot.
func (r *run) hasRemovedMember() bool {
	return r.Impact.Removed != 0 || slices.ContainsFunc(r.Known.Newest.Members, func(m view.Member) bool { return m.Leaving })
}

// isPatient reports whether the client of an operation waits and retries for long enough to require its success.
func (r *run) isPatient(operation int) bool {
	return r.plan[operation].Timeout >= workload.LongTimeout && !r.plan[operation].Request.(workload.Request).Once
}

// mustSucceed reports whether the operation that consists of calls had to succeed. The faults decide which nodes were
// up, never the nodes' opinions of each other.
func (r *run) mustSucceed(calls []int) bool {
	first, last := &r.log.Attempts[calls[0]], calls[len(calls)-1]
	from, to := first.At-recoveryTime, netsim.Time(r.log.Calls[last].Returned)
	if !r.isPatient(first.Operation) || r.layoutAt(to).Configuration == nil || r.gaveUpOnLocks(last) || r.waitedInLongQueue(calls) ||
		r.restores.delays(first.Request, from) || r.isAfterFalseSync(to.Duration()) || r.hasLowLimits() {
		return false
	}
	_, onlyOutages := faults.Outages(r.faults, r.Nodes, from, to)
	if r.isBeforeUpgrade(from) && (!onlyOutages || r.needsUpgrade(last)) {
		return false
	}
	damage := impact.DamageDuring(r.faults, r.Nodes, from, to)
	damage.Surprising = damage.Surprising || r.hasUnmeasuredLoss(first.Node, from, to)
	if damage.RandomUntil > first.At || !r.canRetry(last) && (damage.Surprising || r.hasLuckyLink(r.neededKeys(last), from, to)) {
		return false
	}
	timeout, suspectAfter := r.plan[first.Operation].Timeout, netsim.Time(r.Cluster.Core.SuspectAfter)
	if damage.Undetected(first.At, first.At+timeout, suspectAfter) > max(timeout/2, 2*suspectAfter) {
		return false
	}
	if r.plan[first.Operation].Request.(workload.Request).Kind == workload.Watch &&
		!damage.None() && (!onlyOutages || first.Request.Tokens != "") {
		return false
	}
	adopters, keys := r.prerequisites(calls, damage)
	contacted := calls[:1]
	if damage.Surprising { // the first node may need longer than one attempt, after which the client tries the next
		contacted = calls
	}
	return damage.Tolerable(func(broken netsim.NodeSet) bool {
		isDown := func(call int) bool {
			node := r.log.Attempts[call].Node
			return !r.isMemberUp(node, broken, to) || r.hasLateNode() && r.hasJoinedSince(node, from, to)
		}
		if adopters&^broken == 0 || slices.ContainsFunc(contacted, isDown) {
			return false
		}
		if !r.hasQuorums(keys, broken, to) {
			return keys != nil && r.isReadableWithoutQuorum(calls[0], keys, broken)
		}
		return damage.None() || !r.concernNeedsBrokenNodes(last, broken) && !slices.ContainsFunc(calls, func(call int) bool {
			return r.tokenNeedsBrokenNodes(call, broken, true) || r.readsDependencyOnBrokenNodes(call, broken)
		})
	})
}

// hasUnmeasuredLoss reports whether a fault lost messages between node alone and members that are not its
// neighbors in a large cluster (§4). No regular heartbeats cross such a link, so no node measures the losses.
func (r *run) hasUnmeasuredLoss(node int, from, to netsim.Time) bool {
	c, self := r.layoutAt(to), netsim.Nodes(r.hostOf(node))
	member := c.MemberAt(r.Names[node])
	if member < 0 || len(c.Members) <= r.Cluster.Core.Limits.WithDefaults().FullMesh {
		return false
	}
	var distant netsim.NodeSet
	for step := 2; step < len(c.Members)-1; step++ { // skips the two members next to it in address order
		if m := &c.Members[(member+step)%len(c.Members)]; m.Shard == 0 || m.Shard != c.Members[member].Shard {
			distant |= netsim.Nodes(r.hostOf(int(r.ServerAt(m.Address))))
		}
	}
	return slices.ContainsFunc(r.faults, func(f netsim.FaultReport) bool {
		e := &f.Effect
		return e.Kind == netsim.Loss && impact.Overlaps(&f, from, to) && (e.Nodes == self && e.Peers&distant != 0 || e.Peers == self && e.Nodes&distant != 0)
	})
}

// hasJoinedSince reports whether node, which is a member at the time to, became one after the bootstrap and after from.
func (r *run) hasJoinedSince(node int, from, to netsim.Time) bool {
	now := r.layoutAt(to)
	return r.layoutAt(max(from, r.layouts[0].since)).MemberOf(now.Members[now.MemberAt(r.Names[node])].Life) < 0
}

// needsUpgrade reports whether call i uses a feature that the previous release does not have.
func (r *run) needsUpgrade(i int) bool {
	return r.log.Attempts[i].Request.Quorum ||
		slices.ContainsFunc(r.log.Calls[i].Changes, func(c oracle.Change) bool { return c.Action == oracle.Touch || c.KeepTTL })
}

// isBeforeUpgrade reports whether the cluster still had the protocols of the previous release at a time. Those do not
// work around bad links or slow disks.
func (r *run) isBeforeUpgrade(at netsim.Time) bool {
	c := r.layoutAt(at).Configuration
	return r.Cluster.Upgrades && (c == nil || c.MinRelease < release.Formats)
}

// hasLowLimits reports whether the modifier limits exempts the run from the liveness rules until the final reads. The
// nodes may then be too slow for the timeouts of the clients.
func (r *run) hasLowLimits() bool { return r.Cluster.VariesSettings && r.Exempt(harness.LowLimits, 0) }

// prerequisites returns the requirements of an operation's calls: one of the nodes that adopted the configuration early
// enough, and the shards of some keys, or all shards if keys is nil.
func (r *run) prerequisites(calls []int, damage *impact.Damage) (adopters netsim.NodeSet, keys []string) {
	start, last := r.log.Attempts[calls[0]].At, calls[len(calls)-1]
	// A fault can delay a change of owners, so the change needs the same time to recover from. The bootstrap does not.
	switch l := r.layoutAt(netsim.Time(r.log.Calls[last].Returned)); {
	case l.Epoch == r.layouts[0].Epoch:
		return r.adopters(l, start), r.neededKeys(last)
	case damage.None():
		return r.adopters(r.layouts[0], start), nil
	default:
		return r.adopters(l, start-recoveryTime), nil
	}
}

// isReadableWithoutQuorum reports whether call i is a GET that an intact replica can serve alone, because it has all
// writes in the token, and none of them can belong to an unfinished transaction. keys is the result of neededKeys.
func (r *run) isReadableWithoutQuorum(i int, keys []string, broken netsim.NodeSet) bool {
	request, at := r.log.Attempts[i].Request, netsim.Time(r.log.Calls[i].Returned)
	if request.Op != wire.OpGet || request.Quorum || request.Tokens != "" && len(keys) > 1 {
		return false
	}
	l := r.layoutAt(at)
	isUp := func(m int) bool { return r.isUp(m, broken, at) }
	return slices.ContainsFunc(l.Shard(l.Layout.Owner(shard.SlotOf(request.Key))).Serving, isUp) && !r.tokenNeedsBrokenNodes(i, broken, false)
}

// gaveUpOnLocks reports whether call i is a transaction without an idempotency key, for which the client waited only
// half of the timeout, while other transactions competed for its keys. Between distant regions, their turns can take
// longer.
func (r *run) gaveUpOnLocks(i int) bool {
	call, attempt := &r.log.Calls[i], &r.log.Attempts[i]
	if r.Regions == 0 || len(call.Changes) < 2 || call.ID != "" || attempt.Response != nil || r.plan[attempt.Operation].Request.(workload.Request).Aside {
		return false
	}
	own := call.AllKeys()
	return slices.ContainsFunc(r.log.Calls, func(other oracle.Call) bool {
		return other.Name != call.Name && len(other.Changes) > 1 && other.Invoked < call.Returned && call.Invoked < other.Returned && writesAny(&other, own)
	})
}

// waitedInLongQueue reports whether the command that consists of calls timed out, or found its keys locked, behind at
// least three slow lock holders. Between distant regions, these can take its whole timeout, whatever order they run in.
// A holder counts only if it began before the last attempt and has ended, so a lock that is stuck excuses nothing.
func (r *run) waitedInLongQueue(calls []int) bool {
	const slow = 20 * regionLatency
	first, last, response := &r.log.Calls[calls[0]], &r.log.Calls[calls[len(calls)-1]], r.log.Attempts[calls[len(calls)-1]].Response
	if r.Regions == 0 || response != nil && response.Status != wire.StatusBusy || !first.Strong && !first.IsCommand() {
		return false
	}
	own, holders := first.AllKeys(), 0
	for i := range r.log.Calls {
		other := &r.log.Calls[i]
		competes := len(other.Changes) > 1 && writesAny(other, own) || other.Strong && len(other.Keys) > 1 && writesAny(first, other.Keys)
		if competes && other.Status.Definite() && other.Returned-other.Invoked >= slow.Duration() &&
			other.Invoked < last.Invoked && first.Invoked < other.Returned && other.Returned < last.Returned {
			holders++
		}
	}
	return holders >= 3
}

func writesAny(call *oracle.Call, keys []string) bool {
	return slices.ContainsFunc(call.Changes, func(c oracle.Change) bool { return slices.Contains(keys, c.Key) })
}

// canRetry reports whether the client would repeat call i if it reached a node that was just failing. It does not
// repeat a write without an idempotency key, or with an old one, nor a plain write whose write concern was not met.
func (r *run) canRetry(i int) bool {
	call := &r.log.Calls[i]
	return call.Changes == nil ||
		call.ID != "" && r.log.FirstAttempt(call).Name == call.Name && (call.IsCommand() || r.log.Attempts[i].Request.Copies == core.CopiesOne)
}

// isListing reports whether call i requests a page of a range of keys. Any shard may have keys in that range.
func (r *run) isListing(i int) bool {
	return r.plan[r.log.Attempts[i].Operation].Request.(workload.Request).Kind == workload.List
}

// neededKeys returns the keys whose shards call i needs, or nil for all shards. Besides its own keys, those are the
// smallest key of each transaction that may have locked one of them.
func (r *run) neededKeys(i int) []string {
	if r.log.Attempts[i].Request.Op == wire.OpList && !r.log.Calls[i].Strong || r.isListing(i) { // it may visit every shard
		return nil
	}
	own := r.log.Calls[i].AllKeys()
	keys := slices.Clone(own)
	for j := range r.log.Calls {
		other := &r.log.Calls[j]
		if len(other.Changes) > 1 && other.Invoked < r.log.Calls[i].Returned && writesAny(other, own) {
			keys = append(keys, slices.Min(other.AllKeys()))
		}
	}
	return keys
}

// inRegionOf returns those of members that are in the same region as node.
func (r *run) inRegionOf(node int, c *view.Configuration, members []int) []int {
	return slices.DeleteFunc(slices.Clone(members), func(m int) bool {
		return r.Regions > 0 && r.regionOf(slices.Index(r.Names, c.Members[m].Address)) != r.regionOf(node)
	})
}

// concernNeedsBrokenNodes reports whether the write concern of attempt i required a node that was not up. Unlike a
// quorum, a write concern also counts the replicas that are still copying their shard.
func (r *run) concernNeedsBrokenNodes(i int, broken netsim.NodeSet) bool {
	a, call := &r.log.Attempts[i], &r.log.Calls[i]
	l := r.layoutAt(netsim.Time(call.Returned))
	// The history records an unconfirmed deletion as unknown, because it may have found nothing to delete.
	wasExecuted := call.Status.Definite() || a.Response != nil && a.Response.Status == wire.StatusUnconfirmed
	return a.Request.Copies != core.CopiesOne && slices.ContainsFunc(call.Changes, func(c oracle.Change) bool {
		replicas := l.Shard(l.Layout.Owner(shard.SlotOf(c.Key))).Members
		if a.Request.Copies == core.CopiesAll {
			return slices.ContainsFunc(replicas, func(m int) bool { return !r.isUp(m, broken, netsim.Time(call.Returned)) })
		}
		if local := r.inRegionOf(a.Node, l.Configuration, replicas); a.Request.Copies == core.CopiesLocal && len(local) > 0 {
			replicas = local
		}
		return wasExecuted && !r.isMajorityUp(replicas, broken, netsim.Time(call.Returned))
	})
}
