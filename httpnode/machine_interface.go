package httpnode

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// stateMachine is the set of core.Machine methods that this package uses. Tests replace it with a fake.
type stateMachine interface {
	Step(input core.Input, output *core.Output)
	Configuration() *view.Configuration
	Preview(change view.Change) view.Plan
	NotServingReason() string
	NotReadyReason() string
	HasCaughtUp() bool
	RestoringMember() string
	SlotBytes() [shard.Slots]uint64
	SlotUsage(slot shard.Slot) store.Usage
	PrepareRedaction(input core.Input) core.Input
	TombstoneBytes() uint64
	Usage() store.Usage
	CanExit() bool
	UnreplicatedWarning() string
	RejoinWarning() string
	ShardLeader() string
	DeadlineTime() (millis int64, ok bool)
	RecordBytesOf(account store.Account) store.RecordBytes
	ScanRecords(from, to []byte) *core.RecordScan

	// The following methods supply the data for the /metrics and /sequitur/status endpoints.
	Incarnation() view.IncarnationID
	Replica() causal.ReplicaID
	Shard() shard.ID
	Applied() causal.Coverage
	Stats() core.Stats
	Problems() []core.Problem
	Verification() core.Verification
	LogStatus() consensus.Status
	IsMemberUp(member int) bool
	MemberSilentFor(member int) time.Duration
	UnconfirmedWriteCount(member int) uint64
	IsMemberDiskFull(member int) bool
}
