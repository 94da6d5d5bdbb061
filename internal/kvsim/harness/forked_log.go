package harness

import (
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Raft identifies an entry by its index and term. If a disk loses a synced vote, a term can have two leaders, whose
// entries Raft treats as identical. The nodes notice that only if one such entry is sent to a holder of the other.

// logLeaders records the leaders of the configuration log.
type logLeaders struct {
	byTerm    map[logTerm]view.IncarnationID
	hadRivals bool // a term has had two
}

// logTerm identifies a term. After a false sync, the nodes may bootstrap a second cluster.
type logTerm struct {
	cluster token.ClusterID
	number  uint64
}

// observeElection records that s has become the leader of the configuration log.
func (r *Run) observeElection(s *Server) {
	leaders := RunState[logLeaders](r)
	term := logTerm{cluster: s.Adopted.Cluster, number: s.Log.Term}
	if other, ok := leaders.byTerm[term]; ok && other != s.Life {
		leaders.hadRivals = true
	}
	SetMapEntry(&leaders.byTerm, term, s.Life)
}

// hasHiddenFork reports whether a false sync has given a term two leaders, and members are in different epochs although
// they have a leader, and have applied their whole logs up to the same entry.
func (r *Run) hasHiddenFork() bool {
	if !r.Impact.DiskLied || !RunState[logLeaders](r).hadRivals {
		return false
	}
	epochs := map[uint64]uint64{} // by applied index
	for i, s := range r.Servers {
		if !r.IsMember(i) || s.Adopted == nil || s.Log.Leader == 0 || s.Log.Applied < max(s.Log.Last, s.Adopted.Index) {
			continue
		}
		if epoch, ok := epochs[s.Log.Applied]; ok && epoch != s.Adopted.Epoch {
			return true
		}
		epochs[s.Log.Applied] = s.Adopted.Epoch
	}
	return false
}
