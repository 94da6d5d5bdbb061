package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
)

// An eviction ends an incarnation that may be intact. No operator decides it, so the configuration log must survive the
// loss of another node at every moment (§12). The member therefore loses its vote first, and can still vote for that
// change if it returns. Three voters cannot afford this: two survive a loss only once their change is settled, and only
// if the lost node rejoins. A draining member that is down also loses its vote first, even as one of three, since an
// operator has removed it.

// endedBy returns the incarnation that a step of the planner ends without a handover, or zero.
func (l *configLog) endedBy(entry view.Entry) view.IncarnationID {
	switch e := entry.(type) {
	case view.Evict:
		return e.Life
	case view.Advance:
		at := l.configuration.MemberAt(e.Step.Member)
		if e.Step.Kind == view.StepLeave && at >= 0 && slices.Contains(e.Seen.Unavailable, l.incarnationOf(at)) {
			return l.incarnationOf(at)
		}
	}
	return 0
}

// hasLiveVote reports whether an incarnation is a voter that is not known to be dead.
func (l *configLog) hasLiveVote(life view.IncarnationID) bool {
	return slices.Contains(l.Status().Voters, consensus.ID(life)) && !l.IsDead(consensus.ID(life))
}

// unseat takes the vote from a member that is about to be evicted. Unless the eviction follows, the member regains its
// vote once it has caught up.
func (l *configLog) unseat(life view.IncarnationID) {
	l.unseating, l.unseatingUntil = life, l.mono+l.config.SuspectAfter
	l.reconcileVoters()
}

func (l *configLog) isUnseating(life view.IncarnationID) bool {
	if life != l.unseating || l.mono >= l.unseatingUntil {
		return false
	}
	return l.configuration.Members[l.configuration.MemberOf(life)].Draining || l.canLoseVoter(life)
}

// canLoseVoter reports whether the voters would keep a majority without an incarnation, if any other one then failed.
func (l *configLog) canLoseVoter(life view.IncarnationID) bool {
	if !l.hasLiveVote(life) {
		return true
	}
	status, evicted := l.Status(), consensus.ID(life)
	survivors := -1 // one fails
	for _, id := range status.Voters {
		if i := l.configuration.MemberOf(view.IncarnationID(id)); id != evicted && i >= 0 && !l.configuration.Members[i].Leaving && !l.IsDead(id) {
			survivors++
		}
	}
	return 2*survivors > len(status.Voters)-1
}

// hasPendingEviction reports whether the log has an uncommitted eviction. The voters must not change behind it: the
// member could return and be promoted, just before its incarnation ends.
func (l *configLog) hasPendingEviction() bool {
	status := l.Status()
	for index := status.Applied + 1; index <= status.Last; index++ {
		data, _ := l.Entry(index)
		r := codec.NewReader(data)
		if l.endedBy(view.ReadEntry(&r)) != 0 {
			return true
		}
	}
	return false
}
