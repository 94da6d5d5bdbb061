package httpnode

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/token"
)

// A node without a cluster joins any cluster that has a member at its address, because it may be that member with an
// empty disk. It learns of a cluster only from messages with that cluster's id, so dropping these prevents the join.

// isExcluded reports whether cluster is one of Config.ExcludedClusters.
func (e *engine) isExcluded(cluster token.ClusterID) bool {
	return cluster != 0 && slices.Contains(e.excluded, uint64(cluster))
}

// haltIfExcluded halts a node that was started with the data of an excluded cluster. It would otherwise serve that data
// in isolation. The caller holds the mutex.
func (e *engine) haltIfExcluded(own token.ClusterID) {
	if e.isExcluded(own) {
		e.halt(fmt.Errorf("httpnode: the data directory belongs to cluster %016x, which --exclude-cluster lists; "+
			"start this node in a recovered or an empty directory", uint64(own)))
	}
}
