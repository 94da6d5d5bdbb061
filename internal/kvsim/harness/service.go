package harness

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/netsim"
)

// ServiceContract names the nodes that must serve in a run of the tier Service. They are called its core.
type ServiceContract struct {
	Broken netsim.NodeSet // all other servers; a minority of each shard
	Healed netsim.Time    // from then on, no fault affects the core or the links within it
}

// admits reports whether a fault that begins now keeps the contract. The other nodes may stay broken in any way that a
// failure detector can notice. Once the core is healed, the only new fault is that they crash for good. Bootstrap
// needs all nodes, so before it every fault must end in time.
func (c *ServiceContract) admits(f *netsim.Fault, cluster *Cluster, bootstrapped bool) bool {
	sparesCore := f.Nodes&^c.Broken == 0
	switch {
	case !bootstrapped && f.At+f.For > c.Healed:
		return false
	case destroysDisks(f.Kind):
		// The change of owners needs the configuration log. Only if all members vote is the core sure to be its quorum.
		return sparesCore && f.At <= c.Healed && cluster.Servers <= consensus.MaxVoters
	case f.At > c.Healed:
		return sparesCore && f.Kind == netsim.Crash && f.At+f.For >= cluster.ChaosEnd
	}
	report := netsim.FaultReport{Effect: *f, Began: f.At, Ended: f.At + f.For, Touched: 1}
	damage := impact.DamageDuring([]netsim.FaultReport{report}, cluster.Servers, c.Healed, cluster.ChaosEnd)
	isOutsideCore := damage.Tolerable(func(broken netsim.NodeSet) bool { return broken&^c.Broken == 0 })
	return isOutsideCore && damage.RandomUntil == 0
}

// hasCoreBootstrapped reports whether a node of the core has a configuration, which it can send to the others.
func (r *Run) hasCoreBootstrapped() bool {
	return r.Known.Witnessed && slices.ContainsFunc(r.Servers, func(s *Server) bool {
		return !r.Service.Broken.Has(r.hostOf(s.Index)) && s.Adopted != nil
	})
}

// WereConnectedSince reports whether no fault other than a wrong clock has hit two servers or their link since a time.
func (r *Run) WereConnectedSince(a, b *Server, since netsim.Time) bool {
	now := r.World.Now()
	faults := r.World.Faults()
	for f := range PointersTo(faults) {
		f.Ended = cmp.Or(f.Ended, now)
	}
	faults = slices.DeleteFunc(faults, func(f netsim.FaultReport) bool { return impact.ClockError(&f) > 0 })
	return impact.DamageDuring(faults, netsim.MaxNodes, since, now).Spares(a.FaultTarget(), b.FaultTarget())
}
