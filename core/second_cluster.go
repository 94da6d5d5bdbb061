package core

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Initial members whose volumes are missing cannot know that their cluster has grown beyond their VIEW, and bootstrap a
// second one. The other members keep sending Hello to them. A new cluster is therefore on probation, during which it
// yields to a cluster that claims its nodes. Afterwards such a claim more likely comes from a stale node (§4).

// probation is the state of a node that has just bootstrapped a cluster from an empty disk. The zero value stands for
// an established cluster.
type probation struct {
	active  bool
	until   time.Duration
	since   hlc.Time // when the cluster was bootstrapped
	queried []string // the non-members that were sent a Hello in this heartbeat interval
}

// beginProbation is called when this incarnation adopts its first configuration.
func (m *Machine) beginProbation() {
	m.probation = probation{
		active: m.config.checksVolumes() && m.config.ExpectedCluster == 0 && m.configuration.Epoch == 1 && !m.seeker.wasMember,
		until:  m.mono + m.config.Limits.Probation,
		since:  hlc.At(m.wall - clockSlack),
	}
	m.updateProbation()
}

// updateProbation ends the probation once the cluster is old enough, imports a backup, or has decided an administrative
// request. A node that joins proves nothing, since its volume may be missing too.
func (m *Machine) updateProbation() {
	if !m.probation.active {
		return
	}
	hasRequested := func(member view.Member) bool { return member.LastRequest != 0 }
	c := m.configuration
	if c == nil || m.mono >= m.probation.until || m.RestoringMember() != "" || slices.ContainsFunc(c.Members, hasRequested) {
		m.probation = probation{}
	}
}

// beginInterval lets each non-member be queried again. Without that limit, two new clusters would exchange Hello
// messages as fast as they can.
func (p *probation) beginInterval() { p.queried = p.queried[:0] }

// markQueried records a query of address, and reports whether it is the first in this interval.
func (p *probation) markQueried(address string) bool {
	if slices.Contains(p.queried, address) {
		return false
	}
	p.queried = append(p.queried, address)
	return true
}

// queryStranger sends Hello back to a non-member during the probation, to learn its cluster.
func (m *Machine) queryStranger(address string) {
	m.updateProbation()
	if m.probation.active && m.configuration.MemberAt(address) < 0 && m.probation.markQueried(address) {
		m.sendToAddress(address, 0, m.adoptedAt, m.discovery.newHello())
	}
}

// yieldIfClaimed gives up a cluster on probation if welcome shows another one with a member at this node's address. It
// reports whether it has done so. The claim of an initial member, which has since been started in another directory,
// counts only while this node has seen no write. That directory may be its missing volume, or that of a former cluster.
func (m *Machine) yieldIfClaimed(welcome *wire.Welcome) bool {
	m.updateProbation()
	if !m.probation.active || m.configuration.MemberAt(welcome.Address) >= 0 && m.clock.Highest() != 0 {
		return false
	}
	r := codec.NewReader(welcome.Store)
	c := view.ReadConfiguration(&r)
	if r.Close() != nil || c == nil {
		return false
	}
	if at := c.MemberAt(m.identity.Address); at < 0 || c.Members[at].Life == 0 {
		return false
	}
	if m.holdsVersionsBefore(m.probation.since) { // another member has imported them between two of its heartbeats
		m.probation = probation{}
		return false
	}
	own, other := uint64(m.configuration.Cluster), uint64(c.Cluster)
	cause := fmt.Sprintf("%s has bootstrapped cluster %016x in an empty data directory, but %s knows it as a member of cluster %016x",
		m.identity.Address, own, welcome.Address, other)
	if m.holdsVersionsBefore(math.MaxUint64) {
		m.quarantineData(ProblemSecondCluster, fmt.Sprintf("%s. It has accepted writes, and serves nothing. Restart it with its volume, "+
			"or in an empty directory with EXPECT_CLUSTER=%016x. To keep the new cluster instead, restart it with EXPECT_CLUSTER=%016x",
			cause, other, own))
		return true
	}
	m.alarm("%s; it holds no data, and rejoins that cluster", cause)
	m.expectCluster(other) // the other initial members may not have yielded yet
	m.restartAsNewIncarnation(c)
	return true
}

func (rs *replicaState) holdsVersionsBefore(t hlc.Time) bool {
	for v := range rs.store.Versions {
		if v.Clock() < t {
			return true
		}
	}
	return false
}
