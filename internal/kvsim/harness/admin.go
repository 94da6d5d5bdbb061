package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// AdminWorkload configures the admin requests of a scenario. They are sent by separate clients, numbered after those
// of the workload. The zero value generates no requests.
type AdminWorkload struct {
	Clients    int
	Operations int         // total over all admin clients
	From, To   netsim.Time // interval in which requests are due
	MinTimeout netsim.Time
	MaxTimeout netsim.Time
	InStep     netsim.Ratio // fraction of requests that all clients send at the same time

	MostShards   int // largest shard count that a reshard requests
	LeastMembers int // a removal that would leave fewer members is skipped
}

// AdminOperation is a planned request of an operator.
type AdminOperation struct {
	Client, Number int         // as in lab.Operation
	At, Timeout    netsim.Time // likewise
	Node           int
	AdminRequest
}

// LabOperation returns o as an operation of a case.
func (o *AdminOperation) LabOperation() lab.Operation {
	return lab.Operation{Client: o.Client, Number: o.Number, At: o.At, Node: o.Node, Timeout: o.Timeout, Request: o.AdminRequest}
}

// deadNode is a value of AdminRequest.Member that selects a permanently dead node which is still a member. The request
// is skipped if there is none.
const deadNode = -1

// Plan returns the admin requests for a seed, sorted by client and then by time. Clients are numbered starting at
// first.
func (w *AdminWorkload) Plan(seed netsim.Seed, first, servers int) (plan []AdminOperation) {
	for client := range w.Clients {
		count := w.Operations / w.Clients
		for number := range count {
			plan = append(plan, w.generateRequest(seed, first+client, number, count, servers))
		}
	}
	return plan
}

func (w *AdminWorkload) generateRequest(seed netsim.Seed, client, number, count, servers int) AdminOperation {
	s := seed.Stream("administration", uint64(client), uint64(number))
	o := AdminOperation{Client: client, Number: number, Node: int(s.Below(uint64(servers)))}
	length := (w.To - w.From) / netsim.Time(count)
	start := seed.Stream("administration begins", uint64(client), uint64(number))
	if common := seed.Stream("administration in step", uint64(number)); common.Chance(w.InStep) {
		start = seed.Stream("administration begins in step", uint64(number))
	}
	o.At = w.From + length*netsim.Time(number) + start.Between(0, length)
	o.Timeout = w.MinTimeout + s.Between(0, w.MaxTimeout-w.MinTimeout)
	member := int(s.Below(uint64(servers)))
	switch kind := s.Below(8); {
	case kind < 2:
		o.Op, o.Member = wire.OpInvite, member
	case kind < 4:
		o.Op, o.Member = wire.OpRemove, member
	case kind < 6:
		o.Op, o.Member = wire.OpAddMember, member
		o.Shard = shard.ID(1 + s.Below(uint64(w.MostShards)))
	default:
		o.Op = wire.OpReshard
		o.Count = int(1 + s.Below(uint64(w.MostShards)))
	}
	return o
}

// Repairs are the last admin requests of a run: after the faults end, an operator removes the permanently dead nodes.
// A scenario without admin clients gets an extra client for this.
const (
	numRepairs    = 5
	repairEvery   = 6 * netsim.Second
	repairTimeout = 5 * netsim.Second
)

// planRepairs returns the admin requests that remove permanently dead nodes after the faults end.
func (r *Run) planRepairs(client int) (plan []AdminOperation) {
	if !r.Cluster.NeedsRepairs(r.Schedule) {
		return nil
	}
	for number, at := range r.repairTimes() {
		plan = append(plan, AdminOperation{
			Client: client, Number: firstRepairNumber + number, At: at, Node: number % r.Cluster.Servers, Timeout: repairTimeout,
			AdminRequest: AdminRequest{Op: wire.OpRemove, Member: deadNode},
		})
	}
	return plan
}

// repairTimes returns the times at which the repairs are due. If there are more killed nodes than rounds, the first round
// removes several.
func (r *Run) repairTimes() (times []netsim.Time) {
	for round := range numRepairs {
		at := r.Cluster.ChaosEnd + repairEvery*netsim.Time(round) + 2*netsim.Second
		if at+repairTimeout <= r.Cluster.Settled {
			times = append(times, at)
		}
	}
	var killed netsim.NodeSet
	for _, f := range r.Schedule {
		if f.Kind == netsim.Kill {
			killed |= f.Nodes
		}
	}
	for len(times) > 0 && len(times) < killed.Len() {
		times = slices.Insert(times, 0, times[0])
	}
	return times
}

// NeedsRepairs reports whether a run with the given faults has an operator who removes the permanently dead nodes.
func (s *Cluster) NeedsRepairs(schedule netsim.Schedule) bool {
	return s.Administration.Clients > 0 || hasFault(schedule, netsim.Kill)
}

// SendAdminRequest sends an operator's request, and returns when the operator stops waiting for the response. ok is
// false if the request is skipped.
func (r *Run) SendAdminRequest(now netsim.Time, c *Call, o *AdminOperation, out *shell.Outbox) (deadline netsim.Time, ok bool) {
	c.Target = o.Node
	if o.Member == deadNode {
		c.Target = r.NextMember(o.Node)
	}
	var request core.Request
	if r.reliesOnReplicaCount() {
		c.Target = r.NextMember(o.Node)
		request, ok = r.scalingRequest(o.AdminRequest)
	} else if r.Cluster.ReplicaCount == 0 || o.Member == deadNode { // a dead member can delay the upgrade that the count needs
		request, ok = r.cautiousRequest(now, o)
	}
	if !ok {
		c.Outcome = Skipped
		return 0, false
	}
	request.ID = c.ID
	c.Member = request.Member
	c.Sent = true
	c.Invoked = now
	c.Since = r.Known.newestConfigIndex()
	c.Request = &shell.Request{Request: request}
	out.Send(netsim.NodeID(c.Target), shell.Packet{Request: c.Request}, 0)
	return r.adminDeadline(o, now), true
}

// cautiousRequest returns the request for a planned operation. ok is false if the operator withholds it. After the faults
// have ended, operators send only repairs, and force them only if most voters of a shard log are gone.
func (r *Run) cautiousRequest(now netsim.Time, o *AdminOperation) (request core.Request, ok bool) {
	if o.Member != deadNode && now >= r.Cluster.ChaosEnd {
		return request, false
	}
	address, ok := r.adminSubjectAddress(o)
	if ok && o.Op == wire.OpRemove {
		r.removing[r.ServerAt(address)] = true
	}
	if ok && o.Member == deadNode && r.hasLogWithoutHalf() {
		forced := view.Change{Kind: view.RemoveMembers, Addresses: []string{address}, Force: true}
		return core.Request{Op: wire.OpReconfigure, Value: view.AppendChange(nil, forced)}, true
	}
	return core.Request{Op: o.Op, Member: address, Shard: o.Shard, Count: o.Count}, ok
}

// adminDeadline returns the time at which the operator stops waiting for a request that is sent now. An earlier request
// must not delay the repairs, or the cluster would have no time to settle after them.
func (r *Run) adminDeadline(o *AdminOperation, now netsim.Time) netsim.Time {
	deadline := now + o.Timeout
	if o.Member != deadNode && len(r.PlannedRepairs) > 0 && now < r.PlannedRepairs[0].At && hasFault(r.Schedule, netsim.Kill) {
		return min(deadline, r.PlannedRepairs[0].At)
	}
	return deadline
}

// addSurvivorIfViewIsEmptied returns the VIEW setting of a starting node. If no node in view has the cluster's data, it
// adds a surviving member, as the manual instructs operators to do. The nodes would otherwise bootstrap a new cluster.
func (r *Run) addSurvivorIfViewIsEmptied(boot *netsim.Boot[shell.Packet], view []string) []string {
	if boot.Wiped {
		r.Impact.emptied |= netsim.Nodes(boot.ID)
	}
	hasData := func(address string) bool {
		node := r.ServerAt(address)
		missedBootstrap := r.Impact.emptied.Has(boot.ID) && r.IsMember(int(node)) && r.Servers[node].Machine.Configuration() == nil
		return !r.Impact.emptied.Has(node) && !missedBootstrap
	}
	if slices.ContainsFunc(view, hasData) {
		return view
	}
	for i, s := range r.Servers {
		if r.IsMember(i) && !s.IsWiped() && hasData(r.Names[i]) {
			return append(slices.Clone(view), r.Names[i])
		}
	}
	return view
}

// firstRepairNumber is the number of the first repair. It exceeds the number of any other operation.
const firstRepairNumber = 1 << 20

// adminSubjectAddress returns the address of the node that an admin request refers to. If ok is false, the request does
// not apply to the current state of the cluster and is skipped.
func (r *Run) adminSubjectAddress(o *AdminOperation) (address string, ok bool) {
	if o.Op == wire.OpReshard {
		return "", true
	}
	if o.Member == deadNode {
		dead := r.membersToRepair()
		if len(dead) == 0 {
			return "", false
		}
		return r.Names[dead[(o.Number-firstRepairNumber)%len(dead)]], true // in turns, since the cluster may decline one
	}
	if o.Op == wire.OpRemove && !(r.canRemoveServer(o.Member) && r.admitRemoval(o.Member)) {
		return "", false
	}
	return r.Names[o.Member], true
}

// membersToRepair returns the permanently dead servers that an operator has to remove.
func (r *Run) membersToRepair() (dead []int) {
	for i := range r.Servers {
		if r.IsDead(i) && r.Known.Newest != nil && r.Known.Newest.MemberAt(r.Names[i]) >= 0 && !r.mustBeEvicted(i) {
			dead = append(dead, i)
		}
	}
	return dead
}

// canRemoveServer reports whether a node can be removed without violating the scenario's assumptions: a majority
// remains, and its shard can survive one more loss, or the cluster must refuse. A removal with an unknown outcome is
// counted, since it may have taken effect or may still do so.
func (r *Run) canRemoveServer(server int) bool {
	c := r.Known.Newest
	if c == nil || c.MemberAt(r.Names[server]) < 0 {
		return true // not a member
	}
	left := 0
	serving := make([]int, len(c.Shards)+1)
	for m := range PointersTo(c.Members) {
		other := r.ServerAt(m.Address)
		if m.Leaving || int(other) == server || r.removing[other] || r.IsDead(int(other)) {
			continue
		}
		left++
		if m.Shard != 0 {
			for _, a := range c.AssignmentsOf(m.Life) {
				if a.Stage == view.Serving {
					serving[m.Shard]++
				}
			}
		}
	}
	own := c.Members[c.MemberAt(r.Names[server])].Shard
	return left >= r.Cluster.Administration.LeastMembers && (own == 0 || serving[own] >= 2 || r.isInLogWithMostVotersDown(server))
}

// isInLogWithMostVotersDown reports whether a server votes in a shard log that is not sealed, and of whose voters fewer
// than half are running. The cluster must refuse its removal.
func (r *Run) isInLogWithMostVotersDown(server int) bool {
	c := r.Known.Newest
	life := c.Members[c.MemberAt(r.Names[server])].Life
	isDown := func(voter view.IncarnationID) bool {
		return c.HasEnded(voter) || !r.World.Up(r.Servers[r.Known.ServerOf(voter)].ID())
	}
	return slices.ContainsFunc(c.Logs, func(l view.ShardLog) bool {
		running := len(slices.DeleteFunc(slices.Clone(l.Voters), isDown))
		return !l.Dead && !l.Fixed && slices.Contains(l.Voters, life) && 2*running < len(l.Voters)
	})
}

// NextMember returns the first server, starting at node, that is a member. It returns node if there is none.
func (r *Run) NextMember(node int) int {
	for i := range r.Cluster.Servers {
		if next := (node + i) % r.Cluster.Servers; r.IsMember(next) {
			return next
		}
	}
	return node
}

// RecordAdminResponse records the response that an operator has received.
func (r *Run) RecordAdminResponse(c *Call, response *core.Response) {
	c.Status = response.Status
	c.Result = response.Outcome.Result
	c.Index = response.Outcome.Index
	c.Unfinished = r.isChangeInProgress(c)
	if c.Request.Op == wire.OpRemove && c.Outcome == Refused && response.Status != wire.StatusRolledBack && r.Cluster.ReplicaCount == 0 {
		r.removing[r.ServerAt(c.Member)] = false
	}
}

// CountAdminRequest counts the outcome of a planned admin request.
func CountAdminRequest(s *shell.Stats, state *Call) {
	if state.Sent {
		s.Admin++
	}
	switch {
	case !state.Sent:
		s.AdminWithheld++
	case state.Outcome == Succeeded:
		s.AdminDone++
	case state.Status == wire.StatusDeclined:
		s.AdminDeclined++
	case state.Outcome == Refused && state.Status != wire.StatusRolledBack:
		s.AdminRefused++
	default:
		s.AdminUnknown++
	}
}
