package workload

import (
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// ProbePeriod is the time in which the generated probes are due.
const ProbePeriod = 3 * netsim.Second

// IsProbe reports whether an operation of plan must succeed while the nodes in s.Failing are broken. That depends only
// on the plan.
//
// If no node is broken, every patient operation from s.Probe on is a probe. Otherwise a probe can be retried, and needs
// nothing that only the broken nodes may have: it has a new session, and if it is atomic over several keys, then all
// writes of these keys are commands in new sessions.
func (s Shape) IsProbe(plan []lab.Operation, index int) bool {
	o := &plan[index]
	r, ok := o.Request.(Request)
	if !ok || o.At < s.Probe || o.Timeout < LongTimeout || r.Once || r.Kind == Wait || r.Kind == Reshard || s.isFailing(o.Node) {
		return false
	}
	if s.Failing == 0 && !s.Distant {
		return true
	}
	isRepeatable := r.Kind == Read || r.Kind == List || r.Kind == Write && r.ID != ""
	if !r.Aside || !isRepeatable || r.Concern == "all" || r.Concern == "local" {
		return false
	}
	return !slices.ContainsFunc(plan, func(other lab.Operation) bool { return s.mayDelay(&other, o) })
}

// mayDelay reports whether other can keep an operation waiting for a broken node, or for distant locks.
func (s Shape) mayDelay(other, o *lab.Operation) bool {
	theirs, ok := other.Request.(Request)
	own := o.Request.(Request)
	keys := own.touchedKeys()
	if !ok || !slices.ContainsFunc(theirs.touchedKeys(), func(key string) bool { return slices.Contains(keys, key) }) {
		return false
	}
	holdsLocks := s.Distant && theirs.isAtomic() && other.At >= s.Probe && other.Client != o.Client
	isIndependent := theirs.Aside && theirs.ID != ""
	return holdsLocks || own.isAtomic() && theirs.Kind == Write && !isIndependent
}

// isAtomic reports whether a request is a transaction, or a strong read of several keys.
func (r *Request) isAtomic() bool { return len(r.Changes) > 1 || r.Quorum && len(r.touchedKeys()) > 1 }

// touchedKeys returns the keys that a request names or lists.
func (r *Request) touchedKeys() []string {
	if r.Kind == List {
		return r.ListedKeys()
	}
	return r.allKeys()
}

func (s Shape) isFailing(node int) bool {
	if node >= netsim.MaxNodes {
		return s.Failing.Has(s.Hosts[node-netsim.MaxNodes])
	}
	return s.Failing.Has(netsim.NodeID(node))
}

// addProbes adds bursts of operations at the nodes that are not broken. Some of them may not be probes; see
// withoutFalseProbes.
func (g *generator) addProbes() {
	isContended := g.Failing == 0 && !g.Distant
	if !isContended && g.Below(2) == 0 {
		g.reserveKeys()
	}
	for start := g.Probe; start+g.Round/4 <= g.Probe+ProbePeriod; start += g.Round / 2 {
		for client := range Clients {
			o := lab.Operation{Client: client, At: start + g.Between(0, g.Round/4), Timeout: LongTimeout}
			for o.Node = g.anyNode(); g.isFailing(o.Node); {
				o.Node = (o.Node + 1) % g.Nodes
			}
			first := len(g.plan[client])
			for range 1 + g.Below(2) {
				g.addOperation(o, pick(g, g.keys...), false)
			}
			for i := first; i < len(g.plan[client]) && !isContended; i++ {
				g.isolate(&g.plan[client][i])
			}
		}
	}
	if g.Failing != 0 {
		g.addWritesAtBrokenNodes()
	}
}

// addWritesAtBrokenNodes lets the operator try single writes, plain ones and commands, outside the core. It spares any
// reserved keys.
func (g *generator) addWritesAtBrokenNodes() {
	keys := Keys()[1:]
	if len(g.keys) < len(Keys()) {
		keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(g.keys, key) })
	}
	g.conditions = g.drawPercentage(20)
	g.resets = g.drawPercentage(60)
	for at := g.Probe; at < g.Probe+ProbePeriod; at += g.Round / 2 {
		o := lab.Operation{Client: Clients, At: at, Node: g.anyNode(), Timeout: LongTimeout}
		for !g.isFailing(o.Node) {
			o.Node = (o.Node + 1) % g.Nodes
		}
		name := g.nextName(Clients)
		change := g.drawChange(pick(g, keys...), name, false)
		g.add(o, Request{Kind: Write, Changes: []oracle.Change{change}, ID: pick(g, "", AutoID, name), Aside: true, Once: true})
	}
}

// reserveKeys leaves a few keys to the probes, so that they can be transactions. It drops the earlier writes of these keys.
func (g *generator) reserveKeys() {
	for len(g.keys) > maxTransactionKeys {
		at := int(g.Below(uint64(len(g.keys))))
		g.keys = slices.Delete(g.keys, at, at+1)
	}
	for client := range Clients {
		for i := range g.plan[client] {
			o := &g.plan[client][i]
			r := o.Request.(Request)
			if r.Kind == Write && slices.ContainsFunc(r.allKeys(), func(key string) bool { return slices.Contains(g.keys, key) }) {
				o.Request = Request{Kind: Read, Keys: r.allKeys()[:1]}
			}
		}
	}
}

// isolate gives an operation a session of its own, and a write an idempotency key.
func (g *generator) isolate(o *lab.Operation) {
	r := o.Request.(Request)
	r.Fresh = false
	r.Aside = true
	r.Plain = false
	if r.Kind == Write && r.Concern != "majority" {
		r.Concern = ""
	}
	if r.Kind == Write && r.ID == "" {
		r.ID = AutoID
	}
	o.Request = r
}

// withoutFalseProbes removes the clients' operations from s.Probe on that need not succeed, since they would keep
// them waiting. It starts with the atomic ones, since the others may be probes without them.
func (s Shape) withoutFalseProbes(plan []lab.Operation) []lab.Operation {
	for _, onlyAtomic := range []bool{true, false} {
		for i := len(plan) - 1; i >= 0; i-- {
			r := plan[i].Request.(Request)
			if plan[i].At >= s.Probe && plan[i].Client < Clients && (r.isAtomic() || !onlyAtomic) && !s.IsProbe(plan, i) {
				plan = slices.Delete(plan, i, i+1)
			}
		}
	}
	return plan
}

// IsFinished reports whether the client has no operation left.
func (c *Client) IsFinished() bool { return c.task == nil && len(c.todo) == 0 }
