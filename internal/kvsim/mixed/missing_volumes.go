package mixed

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// MissingVolumes is the name of the modifier in which nodes start without their volumes, which return later.
const MissingVolumes = "missing-volumes"

// missingVolumeFaults takes the volumes from the first node, from any node, from most or all owners of a shard, or from
// all nodes. In half of the seeds, some of them stay down at first. One volume of a shard may return at another time.
func (s Scenario) missingVolumeFaults(c *harness.Cluster, seed netsim.Seed) netsim.Schedule {
	draw := seed.Stream(MissingVolumes)
	owners := s.initialOwners(c, int(draw.Below(uint64(s.Shards))))
	choices := []netsim.NodeSet{
		netsim.Nodes(0),
		netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Nodes)))),
		netsim.Nodes(owners[:len(owners)/2+1]...),
		netsim.Nodes(owners...),
		netsim.Nodes(owners...),
		netsim.FirstNodes(s.founders()),
	}
	f := netsim.Fault{Kind: netsim.Unmount, Nodes: choices[draw.Below(uint64(len(choices)))]}
	f.At = draw.Between(workloadStart+second, faultsEnd-3*second)
	f.For = draw.Between(second/10, min(5*second, faultsEnd-f.At))
	schedule := netsim.Schedule{f}
	if late := f.Nodes & netsim.NodeSet(seed.Draw("late without volume")); late != 0 && draw.Below(2) == 0 {
		schedule = append(schedule, netsim.Fault{Kind: netsim.Crash, Nodes: late, At: f.At, For: draw.Between(second/20, f.For)})
	}
	if last := netsim.Nodes(owners[0]); f.Nodes == netsim.Nodes(owners...) && f.Nodes != last && draw.Below(2) == 0 {
		schedule[0].Nodes &^= last
		f.Nodes = last
		f.For = draw.Between(second/10, min(5*second, faultsEnd-f.At))
		schedule = slices.Insert(schedule, 1, f)
	}
	return schedule
}

// withPlainRequestsWithoutVolumes starts new sessions while volumes are missing, and makes their requests plain, since
// the earlier sessions depend on these volumes. In a quarter of the seeds, a longer outage replaces the other faults.
func (s Scenario) withPlainRequestsWithoutVolumes(c lab.Case) lab.Case {
	at := slices.IndexFunc(c.Faults, func(f netsim.Fault) bool { return f.Kind == netsim.Unmount })
	if at < 0 || !s.Proxies {
		return c
	}
	from := c.Faults[at].At
	to := from + c.Faults[at].For
	draw := netsim.Seed(c.Seed).Stream("requests without volumes")
	if draw.Below(4) == 0 && !slices.ContainsFunc(s.Modifiers, needsScaling) { // restores and upgrades need their faults
		to = faultsEnd
		c.Faults = slices.DeleteFunc(c.Faults, func(f netsim.Fault) bool { return f.Kind != netsim.Unmount })
		for f := range harness.PointersTo(c.Faults) {
			f.For = to - from
		}
	}
	for o := range harness.PointersTo(c.Operations) {
		r, ok := o.Request.(workload.Request)
		if !ok || o.At < from || o.At > to || o.Client%2 == 1 || r.Kind != workload.Read && r.Kind != workload.Write {
			continue
		}
		plain := workload.Request{Kind: r.Kind, Keys: r.Keys, Changes: r.Changes, Fresh: draw.Below(2) == 0, Once: true}
		if r.ID == "" || r.ID == workload.AutoID { // a later operation may repeat any other idempotency key
			o.Request = plain
		}
	}
	return c
}

// proxyTime is the time in which nodes without their volumes must join. An election takes up to 2.4 s, and
// each of the two rounds of Hello messages that follow up to 0.4 s.
const proxyTime = 4 * second

var servesWithoutVolumes = oracle.Rule{
	Name: "liveness.plain_needs_no_volume",
	Description: "every node serves a GET, PUT or DELETE without options or a token, if the only fault so far is that fewer than half " +
		"of the nodes have been running without their volumes for 4 s, and an owner of the key has its volume",
}

// checkServiceWithoutVolumes returns a violation of servesWithoutVolumes, or nil.
func (r *run) checkServiceWithoutVolumes() *oracle.Violation {
	for i := range r.log.Calls {
		call := &r.log.Calls[i]
		a := &r.log.Attempts[i]
		q := a.Request
		isPlain := q.Op.AppliesToKey() && !q.If.Asked && !q.Quorum && q.Copies == core.CopiesOne && len(q.Tokens) == 0
		isUnserved := a.Response != nil && (a.Response.Status == wire.StatusShardDown || a.Response.Status == wire.StatusForming)
		if isPlain && isUnserved && r.lacksOnlyVolumes(q.Key, a.At-proxyTime, netsim.Time(call.Returned)) {
			return &oracle.Violation{Rule: servesWithoutVolumes.Name, Call: i, Explanation: fmt.Sprintf(
				"%s was rejected at %s, although it depends on nothing, and all nodes had been running for %v",
				call.Name, r.Names[a.Node], proxyTime)}
		}
	}
	return nil
}

// lacksOnlyVolumes reports whether some volumes were missing throughout a period, but fewer than half of those of the
// voters, and not those of all owners of key. The cluster must have had no other fault and no operator until then.
func (r *run) lacksOnlyVolumes(key string, from, to netsim.Time) bool {
	var nodes netsim.NodeSet
	for f := range harness.PointersTo(r.faults) {
		if !impact.Overlaps(f, 0, to) {
			continue
		}
		if f.Effect.Kind != netsim.Unmount || f.Began > from || f.Ended < to {
			return false
		}
		nodes |= f.Effect.Nodes
	}
	c := r.layoutAt(from).Configuration
	if c == nil || nodes == 0 || 2*nodes.Len() >= min(r.founders(), consensus.MaxVoters) || len(r.operators) > 0 {
		return false
	}
	hasVolume := func(owner int) bool { return !nodes.Has(r.ServerAt(c.Members[owner].Address)) }
	return slices.ContainsFunc(c.Shard(c.Layout.Owner(shard.SlotOf(key))).Serving, hasVolume)
}

// initialOwners returns the nodes to which the bootstrap assigns the shard with the given index.
func (s Scenario) initialOwners(c *harness.Cluster, index int) (owners []netsim.NodeID) {
	proposal := view.BootstrapProposal{ShardCount: s.Shards}
	for i, name := range s.Cast().Names[:s.founders()] {
		proposal.Founders = append(proposal.Founders, view.InitialMember{
			Address:  name,
			Life:     view.IncarnationID(i + 1),
			Location: c.Locations[i],
		})
	}
	for _, member := range view.InitialConfiguration(proposal).Shards[index].Serving {
		owners = append(owners, netsim.NodeID(member))
	}
	return owners
}
