package core

import (
	"cmp"
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// replicaState is a node's data, and the durable part of it that the node advertises to peers.
type replicaState struct {
	*nodeEnv
	*journal
	*placement
	clock        hlc.Clock
	reached      int64 // the latest expiry time that this node has seen pass, in milliseconds; see expiry_time.go
	seenReached  int64 // like reached, but it also advances while the node is read-only, and is lost in a restart
	store        *store.Store
	values       *loader.Loader
	lastWriteSeq uint64    // sequence number of the last write under this node's replica id
	complete     shard.Set // slots that this node has fully transferred or has served
	advertised   advertisedVector
	dropped      store.DetachedKeys // keys of dropped slots that still have disk records
	pacer        backgroundPacer
	promises     promiseBound
}

// persistReplicaState persists the version vector of applied writes, the set of completely copied slots, and the
// highest hybrid time seen. Without that time, a node that restarts with a slow clock could give a write a lower
// timestamp than a version that another node holds.
func (rs *replicaState) persistReplicaState() {
	if rs.config.Volatile {
		rs.markDirty()
		return
	}
	rs.savePromiseBound()
	rs.scratch = codec.AppendUint(rs.scratch[:0], uint64(rs.clock.Highest()))
	rs.scratch = shard.AppendSet(rs.scratch, &rs.complete)
	rs.scratch = causal.AppendCoverage(rs.scratch, rs.persistedCoverage())
	if rs.reached != 0 {
		rs.scratch = codec.AppendUint(rs.scratch, uint64(rs.reached))
	}
	rs.addRecord(recordReplicaState, nil, rs.scratch)
}

// restoreReplicaState reads the record that persistReplicaState writes, and returns its applied vector.
func (rs *replicaState) restoreReplicaState(r *codec.Reader) causal.Coverage {
	rs.clock.Observe(hlc.Time(r.Uint()))
	rs.complete = shard.ReadSet(r)
	have := causal.ReadCoverage(r)
	rs.reached = readReached(r)
	return have
}

// readReached decodes the optional last field of the record that persistReplicaState writes.
func readReached(r *codec.Reader) int64 {
	if r.Remaining() == 0 {
		return 0
	}
	reached := int64(r.Uint())
	if reached <= 0 {
		r.Fail()
	}
	return reached
}

// advanceReached is like advanceClock, for a time in milliseconds that a majority of the clocks has reached.
func (rs *replicaState) advanceReached(millis int64) {
	rs.seenReached = max(rs.seenReached, millis)
	if millis > rs.reached && !rs.readOnly {
		rs.reached = millis
		rs.clock.Observe(hlc.At(millis))
		rs.persistReplicaState()
	}
}

// advanceClock advances the hybrid clock to at least t, unless the node is read-only. The advance survives a restart
// once the returned position is durable.
func (rs *replicaState) advanceClock(t hlc.Time) Position {
	if t > rs.clock.Highest() && !rs.readOnly {
		rs.clock.Observe(t)
		rs.persistReplicaState()
	}
	return rs.latestPosition()
}

// minTimestamp returns a lower bound on the timestamp that a write made for the request c will get.
func (rs *replicaState) minTimestamp(c *call) hlc.Time {
	return max(hlc.At(rs.wall), rs.clock.Highest()+1, c.context.Clock+1)
}

// lastOwnWriteSeq returns the sequence number of this node's last write, according to the applied vector.
func (rs *replicaState) lastOwnWriteSeq() uint64 {
	if rs.serving == nil {
		return 0
	}
	slot, _ := rs.serving.Slots.First()
	return rs.store.Applied().At(slot).Get(rs.replica)
}

// resumeOwnWrites continues the sequence of the replica id that this node has in a new configuration.
func (rs *replicaState) resumeOwnWrites() { rs.lastWriteSeq = rs.lastOwnWriteSeq() }

// nextDot returns the dot for the next plain write of this node.
func (rs *replicaState) nextDot() causal.Dot {
	return causal.Dot{Replica: rs.replica, Seq: rs.lastWriteSeq + 1}
}

func (rs *replicaState) useDot(dot causal.Dot) { rs.lastWriteSeq = dot.Seq }

func (rs *replicaState) markComplete(slots *shard.Set) { rs.complete = rs.complete.Union(slots) }

// keepComplete marks all other slots as incomplete.
func (rs *replicaState) keepComplete(slots *shard.Set) { rs.complete = rs.complete.Intersect(slots) }

// findMissingPeerWrite returns a write that a peer has applied and this node lacks. It considers only slots that are
// assigned to this node and that it has copied completely.
func (rs *replicaState) findMissingPeerWrite(peerApplied causal.Coverage) (missing causal.Dot, slot shard.Slot, ok bool) {
	return rs.findMissingPeerWriteIn(new(rs.active.Intersect(&rs.complete)), peerApplied) // new slots get a full transfer instead
}

// hasAllWritesOf reports whether this node has applied all writes that a peer has, in the slots that both hold.
func (rs *replicaState) hasAllWritesOf(peerApplied causal.Coverage) bool {
	applied := rs.store.Applied()
	for i := range peerApplied {
		for j := range applied {
			if !applied[j].Vector.CoversAll(peerApplied[i].Vector) && applied[j].Slots.Intersects(&peerApplied[i].Slots) {
				return false
			}
		}
	}
	return true
}

// findMissingPeerWriteIn is like findMissingPeerWrite, but considers only the given slots.
func (rs *replicaState) findMissingPeerWriteIn(slots *shard.Set, peerApplied causal.Coverage) (missing causal.Dot, slot shard.Slot, ok bool) {
	for i := range peerApplied {
		theirs := &peerApplied[i]
		for j := range rs.store.Applied() {
			ours := &rs.store.Applied()[j]
			if ours.Vector.CoversAll(theirs.Vector) || !ours.Slots.Intersects(&theirs.Slots) {
				continue
			}
			common := ours.Slots.Intersect(&theirs.Slots)
			common = common.Intersect(slots)
			if slot, ok = common.First(); !ok {
				continue
			}
			if missing, ok = rs.configuration.Missing(slot, ours.Vector, theirs.Vector); ok {
				return missing, slot, true
			}
		}
	}
	return causal.Dot{}, 0, false
}

// findMissingDependency returns a write in needs that this node lacks in one of the given slots, and that slot.
func (rs *replicaState) findMissingDependency(slots *shard.Set, needs causal.Vector) (slot shard.Slot, missing causal.Dot, found bool) {
	if len(needs) == 0 {
		return 0, causal.Dot{}, false
	}
	for slot := range shard.Slot(shard.Slots) {
		if slots.Has(slot) {
			if missing, found = rs.configuration.Missing(slot, rs.store.Applied().At(slot), needs); found {
				return slot, missing, true
			}
		}
	}
	return 0, causal.Dot{}, false
}

// advertisedVector is the version vector that this node reports to its peers. It includes only writes that are durable.
// It lags behind the vector of applied writes, because taking a snapshot at every log position would cost too much.
type advertisedVector struct {
	have   causal.Coverage
	at     Position        // position of have
	next   causal.Coverage // the next snapshot, not yet durable
	nextAt Position        // position of next; zero if there is none
}

func (av *advertisedVector) restore(have causal.Coverage, position Position) {
	av.have = have.Clone()
	av.at = position
}

// update advances the version vector that this node reports to its peers: to the current vector have if that is
// durable, or else to an earlier snapshot once that is durable. It reports whether the advertised vector was updated.
func (av *advertisedVector) update(have causal.Coverage, position, durable Position) (updated bool) {
	if av.nextAt != 0 && av.nextAt <= durable {
		av.have, av.next = av.next, av.have
		av.at, av.nextAt = av.nextAt, 0
		updated = true
	}
	switch {
	case av.at == position:
	case position <= durable:
		av.have = have.CopyInto(av.have)
		av.at, av.nextAt = position, 0
		updated = true
	case av.nextAt == 0:
		av.next = have.CopyInto(av.next)
		av.nextAt = position
	}
	return updated
}

// dropSlots removes slots that this node no longer holds.
func (av *advertisedVector) dropSlots(slots *shard.Set) {
	av.have, av.next = av.have.RemoveSlots(slots), av.next.RemoveSlots(slots)
}

// checkNotAheadOfAppliedWrites returns an error if the version vector reported to peers includes writes that are not
// durable, or that this node has not applied.
func (av *advertisedVector) checkNotAheadOfAppliedWrites(have causal.Coverage, position, durable Position, isRetired func(causal.ReplicaID) bool) error {
	switch {
	case av.at > durable:
		return fmt.Errorf("the version vector advertised to peers is from log position %d, beyond the durable position %d", av.at, durable)
	case av.at == position && !av.have.Equal(have) || av.nextAt == position && position != 0 && !av.next.Equal(have):
		return fmt.Errorf("the version vector of applied writes changed to %v although the log position did not; its earlier snapshots are %v (advertised to peers) and %v (not yet durable)", have, av.have, av.next)
	case !have.CoversAll(av.have.Clone().RemoveReplicas(isRetired)):
		return fmt.Errorf("this node has applied the writes %v, but advertises more to its peers: %v", have, av.have)
	}
	return nil
}

// promiseBound limits the promises (§18) that this incarnation has made, unless its disk has lost data. At a restart
// that is the hybrid clock. A node that was rolled back may advance its clock and restart again before it meets a peer,
// so the bound has a record of its own until the next promise.
type promiseBound struct {
	upTo   hlc.Time
	epoch  uint64 // of the configuration at that time
	ownSeq uint64 // of this node's last write at that time
	made   bool   // this process makes promises
	saved  bool   // the record exists
}

func (rs *replicaState) restorePromiseBound(r *codec.Reader) {
	rs.promises = promiseBound{upTo: hlc.Time(r.Uint()), epoch: r.Uint(), ownSeq: r.Uint(), saved: true}
}

// boundPromisesByClock derives the bound from the restored clock, unless it has a record.
func (rs *replicaState) boundPromisesByClock() {
	if !rs.promises.saved {
		rs.promises.upTo = rs.clock.Highest()
	}
}

// boundPromisesByConfiguration completes such a bound from the first configuration of this process.
func (rs *replicaState) boundPromisesByConfiguration() {
	if !rs.promises.saved {
		rs.promises.epoch = rs.configuration.Epoch
		rs.promises.ownSeq = rs.lastOwnWriteSeq()
	}
}

// raisePromiseBound must be called for each promise.
func (rs *replicaState) raisePromiseBound() {
	rs.promises = promiseBound{upTo: rs.clock.Highest(), epoch: rs.configuration.Epoch, ownSeq: rs.lastOwnWriteSeq(), made: true}
}

// savePromiseBound must be called whenever the hybrid clock is persisted.
func (rs *replicaState) savePromiseBound() {
	if p := &rs.promises; !p.made && !p.saved && rs.configuration != nil {
		p.saved = true
		rs.addRecord(recordPromiseBound, nil, codec.AppendUint(codec.AppendUint(codec.AppendUint(nil, uint64(p.upTo)), p.epoch), p.ownSeq))
	}
}

func (rs *replicaState) deletePromiseBound() {
	rs.promises.made, rs.promises.saved = true, false
	rs.addRecord(recordPromiseBound, nil, nil)
}

// mergeVersion merges v into the local store, and persists the key's version if it changed.
func (rs *replicaState) mergeVersion(v *store.Version, position Position) {
	rs.reached = max(rs.reached, v.Context.Reached()) // a reader of v must not find a key that its writer has seen expire
	switch rs.store.PutIfNewer(v, uint64(position)) {
	case store.Stored:
		rs.persistVersion(v)
	case store.Joined:
		joined, _ := rs.store.Lookup(v.Key)
		rs.persistVersion(joined)
	case store.Loser:
		rs.probe(ProbeConcurrentResolved)
	case store.Present:
	}
}

// mergeOptional is like store.MergeVersions, but either version may be nil.
func mergeOptional(here, v *store.Version) *store.Version {
	if here == nil || v == nil {
		return cmp.Or(here, v)
	}
	return store.MergeVersions(here, v)
}
