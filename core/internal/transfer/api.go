package transfer

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Config holds the settings of a Receiver. There are no defaults.
type Config struct {
	ChunkBytes  int // size of the smallest part, and of those that a pull does not give a size
	PartBytes   int // size of the largest part
	WindowBytes int // room for a window; the staged slots may take twice as much, and one slot more
	ExtraBytes  int // how far a window may grow into the room that staged and unsynced data leave unused
	Pulls       int // pulls in flight in one transfer

	Queue         time.Duration // the queueing delay that the windows aim for; see NewWindow
	RetryInterval time.Duration
}

func (c *Config) largestWindow() int { return c.WindowBytes + c.ExtraBytes }

// Kind is the kind of a transfer. A node runs at most one of each, and earlier kinds get the window first.
type Kind uint8

// The kinds of transfer.
const (
	Repair  Kind = iota // fetches the writes that the node is missing in slots that it has copied
	Backlog             // a repair that has turned out to be long, and has made way for others
	Full                // copies slots from nothing, including the writes of retired replica ids

	kindCount
)

// Request describes a transfer.
type Request struct {
	Kind   Kind
	Source int // the member that gets the next pulls
	Slots  shard.Set

	Want       causal.Dot // the write that has caused a repair, or zero
	WantSlot   shard.Slot // a slot in which Want is missing
	ForReshard bool       // the keys of this full transfer count in ReshardKeys
}

// Input describes the node at the time of Receiver.Pulls.
type Input struct {
	Now     time.Duration
	Applied causal.Coverage
	Links   interface{ IsLossy(source int) bool }
	// Busy holds back new ranges, because the disk has yet to sync much of the installed data. A transfer still gets
	// its first pull.
	Busy bool
	// UnsyncedBytes is the size of that data.
	UnsyncedBytes int
	// HasBudget makes Busy hold back the further parts of slots too. Installed values stay in memory until they are durable,
	// and the slots in flight may together be larger than the memory of a node that ejects values.
	HasBudget bool
	// Fragmented holds back the new ranges of long transfers, except the last window of a full one, while a repair has
	// ranges left. That repair brings the ranges that were installed at different times to one applied vector.
	Fragmented bool
}

// Pull is a message that the node must send.
type Pull struct {
	Source int
	Body   *wire.Pull
	// NeedsHave means that the node must set Body.Have to its applied vector in Body.Slots.
	NeedsHave bool
}

// Range is a set of slots whose versions have all arrived. The node must install it before it starts another
// transfer.
type Range struct {
	Request                       // of the transfer, with the source and the slots of this range
	Staged  *store.StagedTransfer // the versions, and the applied vector that they establish
	Whole   shard.Set             // in a full transfer, the slots that the source holds completely
	HasWant bool                  // Want itself is among the versions
	IsLast  bool                  // the transfer has ended
}

// Result is the outcome of Receiver.Receive.
type Result struct {
	Range *Range // nil if the part has completed no slot

	Malformed bool // the part does not match its pull, and was dropped
	Split     bool // the part has left some of the requested slots to later pulls
	Extended  bool // a staged slot has versions beyond its vector, so its transfer continues
}

// Progress describes the long transfers in progress. It is zero if there are none.
type Progress struct {
	Slots, SlotsDone int
	Bytes            uint64        // received so far
	Left             time.Duration // estimated time until all slots are done; zero if unknown
}
