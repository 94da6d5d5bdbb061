package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Figures is the former name of Stats.
//
// Deprecated: use Stats.
type Figures = Stats

// Figures is the former name of Stats.
//
// Deprecated: use Stats.
func (m *Machine) Figures() Stats { return m.Stats() }

// Life is the former name of Incarnation.
//
// Deprecated: use Incarnation.
func (m *Machine) Life() view.IncarnationID { return m.Incarnation() }

// Have is the former name of Applied.
//
// Deprecated: use Applied.
func (m *Machine) Have() causal.Coverage { return m.Applied() }

// Mandate is the former name of LeaderLease.
//
// Deprecated: use LeadsLog.
func (m *Machine) Mandate() (owners uint64, b mandate.Ballot) { return m.LeaderLease() }

// Obstacle is the former name of NotServingReason.
//
// Deprecated: use NotServingReason.
func (m *Machine) Obstacle() string { return m.NotServingReason() }

// Unready is the former name of NotReadyReason.
//
// Deprecated: use NotReadyReason.
func (m *Machine) Unready() string { return m.NotReadyReason() }

// MayEnd is the former name of CanExit.
//
// Deprecated: use CanExit.
func (m *Machine) MayEnd() bool { return m.CanExit() }

// Alone is the former name of UnreplicatedWarning.
//
// Deprecated: use UnreplicatedWarning.
func (m *Machine) Alone() string { return m.UnreplicatedWarning() }

// Needed is the former name of RejoinWarning.
//
// Deprecated: use RejoinWarning.
func (m *Machine) Needed() string { return m.RejoinWarning() }

// Delay is the former name of CollectionDelay.
//
// Deprecated: use CollectionDelay.
func (m *Machine) Delay() (address, reason string) { return m.CollectionDelay() }

// Saved is the former name of BackupEntry.
//
// Deprecated: use BackupEntry.
type Saved = BackupEntry

// AppendSaved is the former name of AppendBackupEntry.
//
// Deprecated: use AppendBackupEntry.
func AppendSaved(buf []byte, s *BackupEntry) []byte { return AppendBackupEntry(buf, s) }

// ReadSaved is the former name of ReadBackupEntry.
//
// Deprecated: use ReadBackupEntry.
func ReadSaved(r *codec.Reader) BackupEntry { return ReadBackupEntry(r) }

// SavedOf is the former name of BackupEntryOf.
//
// Deprecated: use BackupEntryOf.
func SavedOf(record Record) (s BackupEntry, ok bool, err error) { return BackupEntryOf(record) }

// ImportsEnd is the former name of EndOfImportRecords.
//
// Deprecated: use EndOfImportRecords.
func ImportsEnd(n uint64) []Record { return EndOfImportRecords(n) }

// ExpiringImportsEnd is the former name of EndOfImportRecordsWithTTL.
//
// Deprecated: use EndOfImportRecordsWithTTL.
func ExpiringImportsEnd(n uint64) []Record { return EndOfImportRecordsWithTTL(n) }

// Hide is the former name of RedactValues.
//
// Deprecated: use RedactValues.
func (r Record) Hide(hide func(value []byte) []byte) Record { return r.RedactValues(hide) }

// Accepted is the former name of AcceptedWrite.
//
// Deprecated: use AcceptedWrite.
type Accepted = AcceptedWrite

// Collected is the former name of CollectedTombstone.
//
// Deprecated: use CollectedTombstone.
type Collected = CollectedTombstone

// Progress is the former name of ReshardProgress.
//
// Deprecated: use ReshardProgress.
type Progress = ReshardProgress

// Send is the former name of OutgoingMessage.
//
// Deprecated: use OutgoingMessage.
type Send = OutgoingMessage

// Copies is the former name of WriteConcern.
//
// Deprecated: use WriteConcern.
type Copies = WriteConcern

// Wait is the former name of WaitStatus.
//
// Deprecated: use WaitStatus.
type Wait = WaitStatus

// Memory is the former name of MemoryPressure.
//
// Deprecated: use MemoryPressure.
type Memory = MemoryPressure

// Phase is the former name of ReshardPhase.
//
// Deprecated: use ReshardPhase.
type Phase = ReshardPhase

// CheckAgain is the former name of CheckRestored.
//
// Deprecated: use CheckRestored.
func (m *Machine) CheckAgain(next *Machine) error { return m.CheckRestored(next) }

// Copied is the former name of ReshardKeysCopied.
//
// Deprecated: use ReshardKeysCopied.
func (m *Machine) Copied() uint64 { return m.ReshardKeysCopied() }

// Wall is the former name of WallTimeMillis.
//
// Deprecated: use WallTimeMillis.
func (m *Machine) Wall() int64 { return m.WallTimeMillis() }

// Complete is the former name of FullyCopiedSlots.
//
// Deprecated: use FullyCopiedSlots.
func (m *Machine) Complete() shard.Set { return m.FullyCopiedSlots() }

// Waiting is the former name of WaitingRequestCount.
//
// Deprecated: use WaitingRequestCount.
func (m *Machine) Waiting() int { return m.WaitingRequestCount() }

// Up is the former name of IsMemberUp.
//
// Deprecated: use IsMemberUp.
func (m *Machine) Up(member int) bool { return m.IsMemberUp(member) }

// Silent is the former name of MemberSilentFor.
//
// Deprecated: use MemberSilentFor.
func (m *Machine) Silent(member int) time.Duration { return m.MemberSilentFor(member) }

// Unconfirmed is the former name of UnconfirmedWriteCount.
//
// Deprecated: use UnconfirmedWriteCount.
func (m *Machine) Unconfirmed(member int) uint64 { return m.UnconfirmedWriteCount(member) }

// Full is the former name of IsMemberDiskFull.
//
// Deprecated: use IsMemberDiskFull.
func (m *Machine) Full(member int) bool { return m.IsMemberDiskFull(member) }

// Watermark is the former name of TombstoneWatermark.
//
// Deprecated: use TombstoneWatermark.
func (m *Machine) Watermark() causal.Context { return m.TombstoneWatermark() }

// LeaderLease describes the shard log that this node leads in the terms of the former leader lease: owners is the log's
// replica id, and b holds its term. b is zero if this node leads none.
//
// Deprecated: use LeadsLog.
func (m *Machine) LeaderLease() (owners uint64, b mandate.Ballot) {
	if log, term := m.LeadsLog(); log != 0 {
		return uint64(log), mandate.Ballot{Time: hlc.Time(term), Replica: m.replica}
	}
	return 0, b
}
