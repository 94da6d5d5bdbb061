package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Revisions is the name of the modifier in which clients send conditions on revisions, ask for previous values, store
// bytes and list directories. The revisions in responses are checked without it too.
const Revisions = "revisions"

// HasRevisions implements workload.Cluster.
func (r *run) HasRevisions() bool {
	isOld := func(s *harness.Server) bool { return s == nil || !s.Adopted.Enables(release.Revisions) }
	return !r.Cluster.Upgrades || !slices.ContainsFunc(r.Servers, isOld)
}

// wasBeforeUpgrade reports whether no node had enabled revisions by a time.
func (r *run) wasBeforeUpgrade(t netsim.Time) bool {
	c := r.layoutAt(t).Configuration
	return c != nil && !c.Enables(release.Revisions)
}
