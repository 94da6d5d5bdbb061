package store

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Notes is the former name of Metadata.
//
// Deprecated: use Metadata.
type Notes = Metadata

// Noted is the former name of Metadata.
//
// Deprecated: use Metadata.
func (v *Version) Noted() Metadata { return v.Metadata() }

// Have is the former name of Applied.
//
// Deprecated: use Applied.
func (s *Store) Have() causal.Coverage { return s.Applied() }

// IsFollowed is the former name of HasListingOrWatchState.
//
// Deprecated: use HasListingOrWatchState.
func (s *Store) IsFollowed() bool { return s.HasListingOrWatchState() }

// FreeKeyIndexes does nothing.
//
// Deprecated: a store always keeps its keys sorted.
func (s *Store) FreeKeyIndexes() {}

// Unlist does nothing.
//
// Deprecated: a store always keeps its keys sorted.
func (s *Store) Unlist() {}

// Merges is the former name of IsCounterOrSet.
//
// Deprecated: use IsCounterOrSet.
func (v *Version) Merges() bool { return v.IsCounterOrSet() }

// Remember is the former name of SetTransferIndexLimit.
//
// Deprecated: use SetTransferIndexLimit.
func (s *Store) Remember(steps int) { s.SetTransferIndexLimit(steps) }

// Hold is the former name of AddSlots.
//
// Deprecated: use AddSlots.
func (s *Store) Hold(slots *shard.Set) { s.AddSlots(slots) }

// Forget is the former name of RemoveReplicas.
//
// Deprecated: use RemoveReplicas.
func (s *Store) Forget(gone func(causal.ReplicaID) bool) { s.RemoveReplicas(gone) }

// Drop is the former name of DropSlots.
//
// Deprecated: use DropSlots.
func (s *Store) Drop(slots *shard.Set, dropped func(key string)) { s.DropSlots(slots, dropped) }

// Live is the former name of LiveKeyCount.
//
// Deprecated: use LiveKeyCount.
func (s *Store) Live() uint64 { return s.LiveKeyCount() }

// LiveIn is the former name of LiveKeyCountIn.
//
// Deprecated: use LiveKeyCountIn.
func (s *Store) LiveIn(slots *shard.Set) (n uint64) { return s.LiveKeyCountIn(slots) }

// Expect is the former name of ReserveKeysPerSlot.
//
// Deprecated: use ReserveKeysPerSlot.
func (s *Store) Expect(keys int) { s.ReserveKeysPerSlot(keys) }

// Restored is the former name of FinishRestore.
//
// Deprecated: use FinishRestore.
func (s *Store) Restored(have causal.Coverage) { s.FinishRestore(have) }

// Cover is the former name of MarkReceived.
//
// Deprecated: use MarkReceived.
func (s *Store) Cover(slots *shard.Set, from uint64, dot causal.Dot) (changed bool) {
	return s.MarkReceived(slots, from, dot)
}

// Offer is the former name of PutIfNewer.
//
// Deprecated: use PutIfNewer.
func (s *Store) Offer(v *Version, position uint64) PutResult { return s.PutIfNewer(v, position) }

// Result is the former name of PutResult.
//
// Deprecated: use PutResult.
type Result = PutResult

// KindOf is the former name of SystemKeyKind.
//
// Deprecated: use SystemKeyKind.
func KindOf[Key string | []byte](key Key) byte { return SystemKeyKind(key) }

// Traces is the former name of VersionKinds.
//
// Deprecated: use VersionKinds.
type Traces = VersionKinds

// Traces is the former name of VersionKindsSeen.
//
// Deprecated: use VersionKindsSeen.
func (s *Store) Traces() VersionKinds { return s.VersionKindsSeen() }

// Turns is the former name of TransactionChangeCount.
//
// Deprecated: use TransactionChangeCount.
func (s *Store) Turns() uint64 { return s.TransactionChangeCount() }

// OpenAt is the former name of OpenTransactionsInSlot.
//
// Deprecated: use OpenTransactionsInSlot.
func (s *Store) OpenAt(slot shard.Slot) []*Version { return s.OpenTransactionsInSlot(slot) }

// Open is the former name of OpenTransactions.
//
// Deprecated: use OpenTransactions.
func (s *Store) Open(slots *shard.Set) (open []*Version) { return s.OpenTransactions(slots) }

// Collect is the former name of CollectTombstones.
//
// Deprecated: use CollectTombstones.
func (s *Store) Collect(epoch uint64, clock hlc.Time, from shard.Slot, limit int, dropped func(*Version)) (next shard.Slot, more bool) {
	return s.CollectTombstones(epoch, clock, from, limit, dropped)
}

// Installed is the former name of InstallResult.
//
// Deprecated: use InstallResult.
type Installed = InstallResult

// Request is the former name of TransferRequest.
//
// Deprecated: use TransferRequest.
type Request = TransferRequest

// Part is the former name of NextTransferPart.
//
// Deprecated: use NextTransferPart.
func (s *Store) Part(cursor uint64, r *TransferRequest, size int) (versions []Version, next uint64, last bool) {
	return s.NextTransferPart(cursor, r, size)
}

// Copy is the former name of StagedTransfer.
//
// Deprecated: use StagedTransfer.
type Copy = StagedTransfer

// NewCopy is the former name of NewStagedTransfer.
//
// Deprecated: use NewStagedTransfer.
func NewCopy(to causal.Coverage) *StagedTransfer { return NewStagedTransfer(to) }

// To is the former name of TargetCoverage.
//
// Deprecated: use TargetCoverage.
func (c *StagedTransfer) To() causal.Coverage { return c.TargetCoverage() }

// Overtaken is the former name of HasVersionsBeyondTarget.
//
// Deprecated: use HasVersionsBeyondTarget.
func (c *StagedTransfer) Overtaken(gone func(causal.ReplicaID) bool) bool {
	return c.HasVersionsBeyondTarget(gone)
}

// Follow is the former name of ExtendTarget.
//
// Deprecated: use ExtendTarget.
func (c *StagedTransfer) Follow(to causal.Coverage) { c.ExtendTarget(to) }

// Expired is the former name of ExpiryTombstone.
//
// Deprecated: use ExpiryTombstone.
func (v *Version) Expired() *Version { return v.ExpiryTombstone() }

// Known is the former name of ObservedTime.
//
// Deprecated: use ObservedTime.
func (v *Version) Known() hlc.Time { return v.ObservedTime() }

// Due is the former name of NextExpiryTime.
//
// Deprecated: use NextExpiryTime.
func (s *Store) Due() hlc.Time { return s.NextExpiryTime() }

// IsNoted is the former name of HasMetadataOrSystemKey.
//
// Deprecated: use HasMetadataOrSystemKey.
func (v *Version) IsNoted() bool { return v.HasMetadataOrSystemKey() }

// Join is the former name of MergeVersions.
//
// Deprecated: use MergeVersions.
func Join(here, v *Version) *Version { return MergeVersions(here, v) }

// Arrived is the former name of ArrivalCount.
//
// Deprecated: use ArrivalCount.
func (s *Store) Arrived() uint64 { return s.ArrivalCount() }

// Since is the former name of FirstUnseenArrival.
//
// Deprecated: use FirstUnseenArrival.
func (s *Store) Since(known causal.Vector) uint64 { return s.FirstUnseenArrival(known) }

// Lapsed is the former name of ForEachExpiredBetween.
//
// Deprecated: use ForEachExpiredBetween.
func (s *Store) Lapsed(slots *shard.Set, after, now hlc.Time, yield func(*Version)) {
	s.ForEachExpiredBetween(slots, after, now, yield)
}

// Unwatch is the former name of DiscardExpiryLog.
//
// Deprecated: use DiscardExpiryLog.
func (s *Store) Unwatch() { s.DiscardExpiryLog() }

// AppendLifetime is the former name of AppendDeletedAndTTL.
//
// Deprecated: use AppendDeletedAndTTL.
func AppendLifetime(buf []byte, deleted bool, ttl uint32) []byte {
	return AppendDeletedAndTTL(buf, deleted, ttl)
}

// ReadLifetime is the former name of ReadDeletedAndTTL.
//
// Deprecated: use ReadDeletedAndTTL.
func ReadLifetime(r *codec.Reader) (deleted bool, ttl uint32) { return ReadDeletedAndTTL(r) }

// Restrict limits the transfer to slots. No version of another slot may have been received.
//
// Deprecated: stage each range of slots on its own.
func (c *StagedTransfer) Restrict(slots *shard.Set) { c.to = c.to.RestrictToSlots(slots) }
