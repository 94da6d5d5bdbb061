package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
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

// deadNode is a value of Operation.Member that selects a permanently dead node which is still a member. The request is
// skipped if there is none.
const deadNode = -1

// Plan appends the admin requests for a seed, sorted by client and then by time. Clients are numbered starting at
// first.
func (w *AdminWorkload) Plan(seed netsim.Seed, first, servers int, into []Operation) []Operation {
	for client := range w.Clients {
		count := w.Operations / w.Clients
		for number := range count {
			into = append(into, w.generateRequest(seed, first+client, number, count, servers))
		}
	}
	return into
}

func (w *AdminWorkload) generateRequest(seed netsim.Seed, client, number, count, servers int) Operation {
	s := seed.Stream("administration", uint64(client), uint64(number))
	o := Operation{Client: client, Number: number, Node: int(s.Below(uint64(servers)))}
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

// planRepairs appends to plan the admin requests that remove permanently dead nodes after the faults end.
func (r *run) planRepairs(plan []Operation) []Operation {
	if !r.impact.repaired {
		return plan
	}
	client := r.scenario.Workload.Clients
	for number := range numRepairs {
		at := r.scenario.ChaosEnd + repairEvery*netsim.Time(number) + 2*netsim.Second
		if at+repairTimeout > r.scenario.Settled {
			break
		}
		plan = append(plan, Operation{
			Client: client, Number: firstRepairNumber + number, At: at,
			Node: number % r.scenario.Servers, Op: wire.OpRemove, Member: deadNode, Timeout: repairTimeout,
		})
	}
	return plan
}

// adminDeadline returns the time at which the operator stops waiting for a request that is sent now. An earlier request
// must not delay the repairs, or the cluster would have no time to settle after them.
func (r *run) adminDeadline(opIndex int32, now netsim.Time) netsim.Time {
	deadline := now + r.plan[opIndex].Timeout
	if opIndex < r.repairs && r.repairs < r.audits && hasFault(r.impact.schedule, netsim.Kill) {
		return min(deadline, r.plan[r.repairs].At)
	}
	return deadline
}

// addSurvivorIfViewIsEmptied returns the VIEW setting of a starting node. If all nodes in view have lost their data, it
// adds a surviving member, as the manual instructs operators to do. The nodes would otherwise bootstrap a new cluster.
func (r *run) addSurvivorIfViewIsEmptied(boot *netsim.Boot[Packet], view []string) []string {
	if boot.Wiped {
		r.impact.emptied |= netsim.Nodes(boot.ID)
	}
	if slices.ContainsFunc(view, func(address string) bool { return !r.impact.emptied.Has(r.serverAt(address)) }) {
		return view
	}
	for i, s := range r.servers {
		if r.isMember(i) && !s.isWiped() && !r.impact.emptied.Has(s.id()) {
			return append(slices.Clone(view), r.names[i])
		}
	}
	return view
}

// firstRepairNumber is the number of the first repair. It exceeds the number of any other operation.
const firstRepairNumber = 1 << 20

// adminSubjectAddress returns the address of the node that an admin request refers to. If ok is false, the request does
// not apply to the current state of the cluster and is skipped.
func (r *run) adminSubjectAddress(o *Operation) (address string, ok bool) {
	if o.Op == wire.OpReshard {
		return "", true
	}
	if o.Member == deadNode {
		var dead []string
		for i := range r.servers {
			if r.isDead(i) && r.oracle.newest != nil && r.oracle.newest.MemberAt(r.names[i]) >= 0 {
				dead = append(dead, r.names[i])
			}
		}
		if len(dead) == 0 {
			return "", false
		}
		return dead[(o.Number-firstRepairNumber)%len(dead)], true // in turns, since the cluster may decline to remove one
	}
	if o.Op == wire.OpRemove && !r.canRemoveServer(o.Member) {
		return "", false
	}
	return r.names[o.Member], true
}

// canRemoveServer reports whether a node can be removed without violating the scenario's assumptions: a majority
// remains, and its shard can survive one more loss. A removal with an unknown outcome is counted, since it may have
// taken effect or may still do so.
func (r *run) canRemoveServer(server int) bool {
	c := r.oracle.newest
	if c == nil || c.MemberAt(r.names[server]) < 0 {
		return true // not a member
	}
	left := 0
	serving := make([]int, len(c.Shards)+1)
	for m := range pointersTo(c.Members) {
		other := r.serverAt(m.Address)
		if m.Leaving || int(other) == server || r.removing[other] || r.isDead(int(other)) {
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
	own := c.Members[c.MemberAt(r.names[server])].Shard
	return left >= r.scenario.Administration.LeastMembers && (own == 0 || serving[own] >= 2)
}

// targetServer returns the server to which an operation is sent. This is the planned server, except that repairs and
// audit requests move on to the next server that is a member.
func (r *run) targetServer(opIndex int32) int {
	node := r.plan[opIndex].Node
	if opIndex < r.repairs || r.oracle.newest == nil {
		return node
	}
	for i := range r.scenario.Servers {
		if next := (node + i) % r.scenario.Servers; r.isMember(next) {
			return next
		}
	}
	return node
}

// recordAdminResponse records the outcome of an admin request.
func (r *run) recordAdminResponse(opIndex int32, response *core.Response) {
	f := &r.opStates[opIndex]
	f.status, f.result, f.index = response.Status, response.Outcome.Result, response.Outcome.Index
	f.unfinished = r.isChangeInProgress(opIndex)
	if r.plan[opIndex].Op == wire.OpRemove && f.outcome == refused && response.Status != wire.StatusRolledBack {
		r.removing[r.serverAt(f.member)] = false
	}
}
