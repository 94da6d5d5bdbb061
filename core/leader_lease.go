package core

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The owners of a shard grant one of them the lease to decide on conditional writes. Package mandate says why that
// is safe among the same owners. After a change of owners a voter first gets what all of them have, and no owner
// votes while writes of former owners may still turn up.

// lease is what a node knows of the lease in its shard: as a voter, as the leaseholder, and in a handover.
type lease struct {
	*replicaState
	host interface {
		serveWhenDependenciesMet(*call)
		respondWhenConfirmed(*call, callResult)
		respond(*call, callResult)
	}
	deciding  *callList // conditional writes that wait for the lease, or for votes
	numbers   *requestNumberAllocator
	copier    *transferManager
	collector *tombstoneCollector
	confirmer *writeConcernTracker

	mandate.Voter          // on record
	voted         uint64   // the owners that it is about, as a hash; zero: it has granted nothing
	owners        uint64   // those of now; zero: this node is none
	open          bool     // nothing of former owners is to come
	inSync        bool     // this node has all that those of now had when they became owners
	needs         hlc.Time // the latest time in the context of a call that has waited for the lease
	holder        holder
	handover      handover
}

// adopt finds out who the owners are whose votes count.
func (l *lease) adopt() {
	owners := uint64(0)
	if l.serving != nil {
		owners = l.ownersOf()
	}
	if owners != l.owners {
		l.owners, l.inSync = owners, owners != 0 && (owners == l.voted || l.isFirst())
		l.handover = handover{}
		l.supersede()
	}
	closed := func(r causal.ReplicaID) bool { return l.configuration.Assignment(r).Stage == view.Closed }
	if l.open = owners != 0 && !slices.ContainsFunc(l.servedShard.Replicas, closed); !l.open {
		l.inSync = false // more is to come
		l.handover = handover{}
		l.supersede()
	}
}

// ownersOf is a hash of the replica ids that serve the shard of this node. None of them comes back once it is gone.
func (l *lease) ownersOf() uint64 {
	l.scratch = l.scratch[:0]
	for _, member := range l.servedShard.Serving {
		l.scratch = binary.BigEndian.AppendUint32(l.scratch, uint32(l.configuration.Members[member].Replica))
	}
	return xxhash.Sum64(l.scratch) | 1
}

// isFirst tells whether nobody has owned anything but the founders: there is nothing that they could lack.
func (l *lease) isFirst() bool {
	all := l.configuration.Assignments
	return len(all)+1 == int(l.configuration.NextReplica) && !slices.ContainsFunc(all, func(a view.Assignment) bool { return a.Born > 1 })
}

// isInSync tells whether this node has all that others had when they became owners, and goes to get it.
func (l *lease) isInSync() bool {
	if l.inSync || !l.open {
		return l.inSync && l.open
	}
	inSync := true
	for _, member := range l.servedShard.Serving {
		if member == l.self {
			continue
		}
		p := &l.peers[member]
		if p.report == nil {
			inSync = false
			if !p.wasReportRequestedWithin(l.mono, l.config.RetryInterval/4) {
				l.collector.requestDurabilityReport(member)
			}
		} else if missing, slot, lacks := l.findMissingPeerWrite(p.report.Have); lacks {
			inSync = false
			l.copier.startRepair(missing, slot, member)
		}
	}
	if inSync {
		l.probe(ProbeMandateLevel)
	}
	l.inSync = inSync
	return inSync
}

// leaseholder is the member that decides on conditional writes of the own shard, as far as this node knows; -1 for none.
func (l *lease) leaseholder() int {
	if successor := l.successor(); successor >= 0 {
		return successor
	}
	if a := l.configuration.Assignment(l.Ballot.Replica); a != nil && a.Stage == view.Serving && l.voted == l.owners {
		if member := l.configuration.MemberOf(a.Life); member == l.self || l.canPeerAcceptWrites(member) {
			return member
		}
	}
	for _, member := range l.servedShard.Serving {
		if member == l.self || l.canPeerAcceptWrites(member) {
			return member
		}
	}
	return -1
}

// grant votes for a ballot, on record.
func (l *lease) grant(b mandate.Ballot, until hlc.Time) bool {
	if l.voted != l.owners {
		l.Voter = mandate.Voter{}
	}
	agrees, changed := l.Vote(b, until)
	if changed || l.voted != l.owners {
		l.voted = l.owners
		l.persist()
	}
	return agrees
}

// receive takes a question of an owner that decides, or an answer to one.
func (l *lease) receive(from int, epoch uint64, said *wire.LeaderLease) {
	switch {
	case l.stage != stageMember || said.Owners == 0:
		l.probe(ProbeMandateForeign)
	case said.Answer && said.Owners == l.holder.owners:
		l.receiveVote(from, epoch, said)
	case !said.Answer && said.Owners == l.voted && said.Ballot == l.Ballot && (l.voted != l.owners || !l.open):
		// The leaseholder finishes what it made before the owners changed. It is granted nothing more.
		l.sendVote(from, l.voted, said.Round, l.Voter)
	case said.Owners != l.owners:
		l.probe(ProbeMandateForeign)
	case said.Answer:
		if said.Round == l.handover.round {
			l.receiveYield(from, said)
		}
	case said.Ballot == mandate.Ballot{}:
		l.receiveAnnouncement(from, said.Round)
	case l.isInSync():
		if l.grant(said.Ballot, said.Until) && said.Ballot != l.holder.ballot {
			l.resign()
		}
		l.sendVote(from, l.owners, said.Round, l.Voter)
	}
}

// sendVote answers a question with what this node has granted among some owners, and with what it has.
func (l *lease) sendVote(member int, owners, round uint64, granted mandate.Voter) {
	l.sendToMember(member, l.latestPosition(), &wire.LeaderLease{
		Owners: owners, Round: round, Ballot: granted.Ballot, Until: granted.Until, Answer: true, Before: granted.Before, Have: l.store.Applied().Clone(),
	})
}

func (l *lease) persist() {
	l.requireSchema(conditionalSchema)
	l.scratch = codec.AppendFixed64(l.scratch[:0], l.voted)
	l.scratch = wire.AppendBallot(l.scratch, l.Ballot)
	l.scratch = codec.AppendUint(l.scratch, uint64(l.Until))
	l.scratch = codec.AppendUint(l.scratch, uint64(l.Before))
	l.addRecord(recordLeaseVote, nil, l.scratch)
}

func (l *lease) restore(r *codec.Reader) {
	l.voted = r.Fixed64()
	l.Ballot, l.Until, l.Before = wire.ReadBallot(r), hlc.Time(r.Uint()), hlc.Time(r.Uint())
}

// isSyncing tells whether this node may not vote on conditional writes yet, and all are there that it needs for that.
func (l *lease) isSyncing() bool {
	if l.serving == nil || l.readOnly {
		return false
	}
	for i := range l.peers {
		// A replica id may wait for any member before it retires.
		needed := slices.Contains(l.servedShard.Serving, i) || !l.open && l.incarnationOf(i) != 0
		if p := &l.peers[i]; needed && (!l.detector.Up(i) || p.release == release.V010 || p.diskFull) {
			return false
		}
	}
	return !l.isInSync()
}

// obstacle says why no lease can be had, "" if one may.
func (l *lease) obstacle() string {
	up := 0
	for _, member := range l.servedShard.Serving {
		if member == l.self || l.isPeerAvailable(member) {
			up++
		}
		if member != l.self && l.detector.Up(member) && l.peers[member].release < release.V030 {
			return l.olderAt(member)
		}
	}
	if 2*up <= len(l.servedShard.Serving) {
		return l.noQuorum()
	}
	return l.blockedBy()
}

// blockedBy names a member that is down and has to tell first what it has, since the owners are others now; "" for none.
func (l *lease) blockedBy() string {
	for i := range l.configuration.Members {
		life := l.incarnationOf(i)
		if life == 0 || l.detector.Up(i) || l.isInSync() {
			continue
		}
		for _, a := range l.configuration.AssignmentsOf(life) {
			if a.Slots.Intersects(&l.servedShard.Slots) && (a.Stage == view.Closed || a.Stage == view.Serving) {
				return fmt.Sprintf("The replicas of the key have changed, and %s, which is down, may have writes that the others lack: bring it back, or delete it",
					l.addressOf(i))
			}
		}
	}
	return ""
}

// olderAt says that a member does not know conditional writes, as far as it has told.
func (pl *placement) olderAt(member int) string {
	return fmt.Sprintf("%s has not said that it knows conditional writes: it does not answer, has just started, or runs an earlier release",
		pl.addressOf(member))
}

// noQuorum names the owners that do not vote.
func (l *lease) noQuorum() string {
	if l.servedShard == nil || !l.open || !l.inSync {
		return "The replicas of the key are changing"
	}
	names := ""
	for _, member := range l.servedShard.Serving {
		answered := func(v vote) bool { return v.life == l.incarnationOf(member) && !v.unanswered }
		if member != l.self && (!l.isPeerAvailable(member) || !slices.ContainsFunc(l.holder.votes, answered)) {
			names += ", " + l.addressOf(member)
		}
	}
	if names == "" {
		return "Another replica of the key could decide until a moment ago, and its time is not over yet"
	}
	return fmt.Sprintf("A conditional write takes more than half of the %s of its key; no answer came from %s",
		formatCount(len(l.servedShard.Serving), "replica"), names[2:])
}
