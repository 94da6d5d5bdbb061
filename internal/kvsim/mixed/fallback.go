package mixed

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
)

// usesQuorum is the rule that keeps a default call from the exemptions for plain writes while a quorum is up.
var usesQuorum = oracle.Rule{
	Name:        "liveness.default_uses_quorum",
	Description: "under the default setting, a write is a command and a GET is served by a node with a quorum, if the client can reach a quorum that has been connected and undisturbed for 5 s",
}

// Replicas implements workload.Cluster.
func (r *run) Replicas(key string) (nodes []int, multiRegion bool) {
	c := r.layoutAt(r.World.Now()).Configuration
	if c == nil {
		return nil, false
	}
	for _, m := range c.Shard(c.Layout.Owner(shard.SlotOf(key))).Serving {
		nodes = append(nodes, slices.Index(r.Names, c.Members[m].Address))
	}
	return nodes, r.Regions > 0 && slices.ContainsFunc(nodes, func(node int) bool { return r.regionOf(node) != r.regionOf(nodes[0]) })
}

// IsRunning implements workload.Cluster.
func (r *run) IsRunning(node int) bool { return r.World.Up(netsim.NodeID(node)) }

// checkFallbacks returns a violation if a default call did without a quorum although one was up. The faults decide
// that, never the nodes' opinions of each other.
func (r *run) checkFallbacks() *oracle.Violation {
	for _, calls := range r.callsByOperation() {
		at := slices.IndexFunc(calls, func(call int) bool { return r.log.Attempts[call].FellBack })
		if at >= 0 && r.couldReachQuorum(calls[:at+1]) {
			return &oracle.Violation{Rule: usesQuorum.Name, Call: calls[at], Explanation: fmt.Sprintf(
				"%s found no node with a quorum, although the quorums that it needed had been up and connected for %v", r.log.Calls[calls[at]].Name, recoveryTime)}
		}
	}
	return nil
}

// couldReachQuorum reports whether the quorums that some calls of one operation needed were intact, as were the links
// from them to the client.
func (r *run) couldReachQuorum(calls []int) bool {
	start, to := r.log.Attempts[calls[0]].At, netsim.Time(r.log.Calls[calls[len(calls)-1]].Returned)
	damage := impact.DamageDuring(r.faults, r.Nodes, start-recoveryTime, to)
	if r.layoutAt(to).Configuration == nil || damage.RandomUntil > start || r.isAfterFalseSync(to.Duration()) || r.hasLowLimits() ||
		r.isBeforeUpgrade(start-recoveryTime) {
		return false
	}
	adopters, keys := r.prerequisites(calls, damage)
	return damage.Tolerable(func(broken netsim.NodeSet) bool { return adopters&^broken != 0 && r.hasQuorums(keys, broken, to) })
}
