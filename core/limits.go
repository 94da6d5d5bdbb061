package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Limits bound what a machine remembers and what it does at once. They are no settings: all nodes
// have the defaults, which zero stands for. A simulation lowers them, or no run would be long enough
// to reach them.
type Limits struct {
	Growth        int // steps in which the store grew that it remembers one by one, for copies; 1,024
	Entries       int // of the configuration log, before they are compacted; 1,024
	Counters      int // of forwards, that one record reserves; 4,096
	Executed      int // forwards of writes that are told apart, below the highest counter of a life; the same in all boots; 65,536
	AdminRequests int // administrative requests that wait; 64
	Changes       int // versions that one step looks at for a subscriber; 1,024
	Recoveries    int // intents and decisions that an owner tries to end at a time; 64

	// ReadOnlyCounters is Counters for a read-only node. Writes of its clients go on at other nodes,
	// and the reservation is the only record that it makes for them; 1,048,576.
	ReadOnlyCounters int
	// Confirming is how many writes may wait for replicas before a look at all of them is put off.
	// The pause is some ten times as long as the look; 100.
	Confirming int
	// Contended is on how many versions of a key conditions have to fail before its clients get turns; 8.
	Contended int

	Sorted    int           // keys that one part of a listing puts in order; 2,048
	Listed    int           // versions that one part of a listing looks at; 256
	OrderKept time.Duration // how long the keys stay in order after a listing; 1 min
	Lapses    int           // expired keys that are remembered for subscribers; 4,096

	Expired    int // keys that one step gives up as their time is over; 256
	Tombstones int // that one step looks at to drop them, beyond those of one slot; 1,024
	SlabBytes  int // of one allocation for the records that remove the keys of a slot; 64 KiB

	ImportBatch  int // imports that one step begins; no more begin until these are durable; 64
	ImportWindow int // imports that are with other nodes; 64

	Formers int // addresses of former members that are looked for, the latest ones; 64
	Callers int // addresses that a node without a store asks back, the latest ones; 64

	LogBytes            int // of entries of the configuration log, before they are compacted; 1 MiB
	LogMessageBytes     int // of the entries in one message, more only by one entry; 256 KiB
	LogUncommittedBytes int // of the entries that a leader takes without a majority; 4 MiB
	LogInflight         int // unacknowledged messages with entries to one follower; 64
}

// WithDefaults returns the limits that are in force: each zero is replaced by its default.
func (l Limits) WithDefaults() Limits {
	ofStore, ofLog := store.Limits{}.WithDefaults(), consensus.Limits{}.WithDefaults()
	setDefault(&l.Growth, ofStore.Growth)
	setDefault(&l.Entries, 1024)
	setDefault(&l.Counters, 1<<12)
	setDefault(&l.Executed, 1<<16)
	setDefault(&l.AdminRequests, 64)
	setDefault(&l.Changes, 1024)
	setDefault(&l.Recoveries, 64)
	setDefault(&l.ReadOnlyCounters, 1<<20)
	setDefault(&l.Confirming, 100)
	setDefault(&l.Contended, 8)
	setDefault(&l.Sorted, ofStore.Sorted)
	setDefault(&l.Listed, ofStore.Listed)
	setDefault(&l.OrderKept, time.Minute)
	setDefault(&l.Lapses, ofStore.Lapses)
	setDefault(&l.Expired, 256)
	setDefault(&l.Tombstones, 1024)
	setDefault(&l.SlabBytes, 64<<10)
	setDefault(&l.ImportBatch, 64)
	setDefault(&l.ImportWindow, 64)
	setDefault(&l.Formers, 64)
	setDefault(&l.Callers, 64)
	setDefault(&l.LogBytes, ofLog.CompactBytes)
	setDefault(&l.LogMessageBytes, ofLog.MessageBytes)
	setDefault(&l.LogUncommittedBytes, ofLog.UncommittedBytes)
	setDefault(&l.LogInflight, ofLog.Inflight)
	return l
}

func (l *Limits) ofStore() store.Limits {
	return store.Limits{Growth: l.Growth, Sorted: l.Sorted, Listed: l.Listed, Lapses: l.Lapses}
}

func (l *Limits) ofLog() consensus.Limits {
	return consensus.Limits{
		CompactBytes: l.LogBytes, MessageBytes: l.LogMessageBytes, UncommittedBytes: l.LogUncommittedBytes, Inflight: l.LogInflight,
	}
}
