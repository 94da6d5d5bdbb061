package httpnode

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// safeReplicaCount is the smallest number of replicas that keeps its quorum after a failure.
const safeReplicaCount = 3

// remedy is a change that may remove a placement risk.
type remedy struct {
	change view.Change
	advice string // its purpose and its command
}

// advice returns the operator's next step against the risks of p, which is the placement in c, or "" if it has none. It
// names a command only if the planner's preview shows that the command reduces a risk and increases none.
func (p placement) advice(c *view.Configuration) string {
	risks := p.risks()
	if len(risks) == 0 {
		return ""
	}
	hasZone := p.hasMember(func(m memberStats) bool { return m.Location.Zone != "" })
	if hasZone && p.hasMember(func(m memberStats) bool { return m.Location.Zone == "" }) {
		return "The nodes without a zone count as one zone. Set ZONE on each of them."
	}
	if !c.AllReplicasServing() || p.hasMember(func(m memberStats) bool { return !m.up || m.Leaving || m.Draining }) {
		return "For advice on the placement, check again when all members are up and no data is moving."
	}
	for _, r := range p.remedies() {
		plan := c.Preview(r.change, view.Observations{})
		if plan.Result != view.Done || len(plan.Obstacles) > 0 {
			continue
		}
		if after := p.after(&plan).risks(); coversRisks(risks, after) && !coversRisks(after, risks) {
			return r.advice
		}
	}
	i := slices.IndexFunc(risks, func(r placementRisk) bool { return r.shard != 0 && r.domain != domainDisk })
	domain := risks[max(i, 0)].domain
	if i < 0 && p.onlyHost() == "" {
		return fmt.Sprintf("Spares vote too. To spread the voters, add a spare in the %s with the fewest nodes, or in a new one.", domain)
	}
	return fmt.Sprintf("To survive such a loss, use at least three %ss of equal size, and three replicas per shard or at least five.\n"+
		"Add nodes where they are missing, and then check again.", domain)
}

// remedies returns the changes that are worth a preview, the least disruptive first.
func (p placement) remedies() (remedies []remedy) {
	if singles := p.singleCopies(); len(singles) > 0 {
		available := max(len(p.idleMembers())/len(singles), 1)
		remedies = append(remedies, p.addIdleMembers(singles[0].shard, min(available, safeReplicaCount-1)))
	}
	remedies = append(remedies, remedy{
		change: view.Change{Kind: view.ChangeShardCount, Count: p.shards},
		advice: fmt.Sprintf("To spread the replicas better, reshard with the current count:\n  kvnode shard reshard %d", p.shards),
	})
	for i := range p.shards {
		if len(p.membersOf(shard.ID(i+1))) > safeReplicaCount+1 {
			return remedies // five replicas tolerate a second failure, which three or four do not
		}
	}
	return append(remedies, remedy{
		change: view.Change{Kind: view.ChangeReplicaCount, Count: safeReplicaCount},
		advice: fmt.Sprintf("To spread the replicas better, let each shard keep %d:\n  kvnode shard replicas %[1]d", safeReplicaCount),
	})
}

// addIdleMembers returns the remedy that gives a shard the count idle members that are farthest from its others.
func (p placement) addIdleMembers(id shard.ID, count int) remedy {
	r := remedy{
		change: view.Change{Kind: view.AddMembers, Shard: id},
		advice: fmt.Sprintf("To copy the shard, add idle nodes to it:\n  kvnode member add --shard %v", id),
	}
	group := p.membersOf(id)
	crowding := func(m memberStats) (sum int) {
		for i := range group {
			sum += m.Affinity(&group[i].Member)
		}
		return sum
	}
	idle := p.idleMembers()
	for i := range count {
		slices.SortStableFunc(idle[i:], func(a, b memberStats) int { return crowding(a) - crowding(b) })
		group = append(group, idle[i])
		r.change.Addresses = append(r.change.Addresses, idle[i].Address)
		r.advice += " " + words.QuoteForShell(idle[i].Address)
	}
	return r
}

// after returns the placement at the end of a plan that keeps all members and the number of shards.
func (p placement) after(plan *view.Plan) placement {
	p.members = slices.Clone(p.members)
	for i := range p.members {
		m := &p.members[i]
		m.Shard = shard.ID(1 + slices.IndexFunc(plan.Shards, func(members []string) bool { return slices.Contains(members, m.Address) }))
		m.state = stateServing
		if m.Shard == 0 {
			m.state = stateUnassigned
		}
	}
	return p
}

// coversRisks reports whether risks includes each of others, or a graver one for the same shard and kind of domain.
func coversRisks(risks, others []placementRisk) bool {
	for _, other := range others {
		covers := func(r placementRisk) bool {
			return r.domain == other.domain && r.shard == other.shard && (r.isTotal || !other.isTotal)
		}
		if !slices.ContainsFunc(risks, covers) {
			return false
		}
	}
	return true
}
