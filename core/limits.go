package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Limits bounds a machine's memory and its work per step. These are not user settings: production nodes use the
// defaults. A zero field selects its default, which is given at the end of the field's comment. Simulations lower the
// limits so that short runs reach them.
type Limits struct {
	Growth        int // advances of the applied vector that are remembered, for state transfers; 1,024
	Entries       int // configuration log entries that trigger compaction; 1,024
	Counters      int // numbers for forwarded requests that one record reserves; 4,096
	Executed      int // size of the deduplication window per incarnation; must be the same in all boots; 65,536
	Replies       int // replies to forwarded writes that are kept per incarnation, to be repeated; 256
	ReplyBytes    int // size of the largest value in such a reply; 1 KiB
	AdminRequests int // waiting administrative requests; 64
	Changes       int // versions examined for a watcher in one step; 1,024
	Uncommitted   int // entries that the leader of a shard's log has in flight; 2
	GroupCommands int // waiting commands from which that leader delays its next barrier, so that more share it; 24
	CommandBytes  int // size of the versions that a transaction writes to one shard, which must fit into a message; 56 MiB
	Intents       int // recent intents of a shard at which its leader delays new transactions; 1,536
	Recoveries    int // intents and decisions that an owner recovers concurrently; 64

	// ReadOnlyCounters is how many request numbers a read-only node reserves on disk at a time, in place of Counters.
	// Such a node forwards its clients' writes, and the reservation is the only record that it writes for them. The
	// default is 1,048,576.
	ReadOnlyCounters int
	// Confirming is how many writes may wait for acknowledgments from replicas before the scans of these writes are
	// rate limited. The pause between scans is then about ten times as long as a scan. The default is 100.
	Confirming int
	// TermWrites is how many sequence numbers the leader of a shard's log uses before it steps down, so that its term
	// never runs out of them. The default is half of wire.IDsPerTerm.
	TermWrites int
	// ResendPerByte delays the repetition of large forwarded writes and entries of a shard's log, which take a while to
	// send and to sync. The default is 100 ns.
	ResendPerByte time.Duration
	// Contended is how many versions of a key must cause conditional writes to fail before further conditional writes
	// to that key are queued. The default is 8.
	Contended int
	// BriefWindow caps Config.RepeatWindow for generated idempotency keys, and for transactions without one. The default
	// is wire.MaxGeneratedIDWindow.
	BriefWindow time.Duration
	// Probation is the time for which a new cluster yields to one that claims its nodes. The default of one minute outlasts
	// cached DNS records, and the backoff of connections.
	Probation time.Duration

	Sorted    int           // keys sorted, or tombstones summarized, in one batch; 2,048
	Listed    int           // versions examined for one part of a listing; 256
	PartScale int           // multiplies Listed, Changes and Config.ChunkBytes for large parts, such as those for another region; 16
	OrderKept time.Duration // how long expired keys are logged after a watch query; 1 min
	Lapses    int           // expired keys remembered for watchers; 4,096

	DeletionsKept time.Duration // how long a dropped tombstone is remembered for watchers; 10 min
	DeletionBytes int           // memory for these; 4 MiB

	MinColdBytes int // size of the smallest value that is ejected; 64
	Ejected      int // values examined for ejection in one step, where each KiB counts as another; 2,048

	Expired    int // keys expired in one step; 256
	Tombstones int // tombstones examined in one step, which always finishes its slot; 1,024
	Dropped    int // disk records of dropped slots that are deleted in one step; 1,024
	SlabBytes  int // size of one allocation for the deletion records of dropped slots; 64 KiB

	UnsyncedBytes int // size of the records of background work at which it waits for the first to be durable; 2 MiB
	ResumedBytes  int // size of the waiting requests that one step resumes, with 4 KiB added for each; 1 MiB

	PartBytes   int // largest part of a state transfer or a listing; 1 MiB
	Scanned     int // versions examined for one such part; 2,048
	Compared    int // keys that one message of checksums covers; as many as Scanned
	WindowBytes int // parts in flight from one source, parts that are installed but not synced, or imports in flight; 8 MiB
	Pulls       int // parts in flight in one state transfer; 64

	VerifyPeriod time.Duration // time between two routine comparisons with a sibling; 10 min

	LoadBytes int // values that are pinned, or being read, for each class of work; one request may exceed it; 2 MiB
	LoadBatch int // cold values in one Load; 64

	ImportBatch  int // imports started in one step; 256
	ImportWindow int // imports in flight, if the round trip is long enough; 16,384

	FullMesh int // most members that all exchange heartbeats; must be the same on all nodes; 16
	Formers  int // most recent former members to which Hello is still sent; 64
	Callers  int // most recent Hello senders that a node without a cluster contacts; 64

	LogBytes            int // size of configuration log entries that triggers compaction; 1 MiB
	LogMessageBytes     int // size of the entries in one Raft message, or of a shard log's entry; a soft limit; 256 KiB
	LogUncommittedBytes int // size of the uncommitted entries that a leader accepts; 4 MiB
	LogInflight         int // unacknowledged messages with entries to one follower; 64
}

// WithDefaults returns l with each zero field replaced by its default.
func (l Limits) WithDefaults() Limits {
	ofStore := store.Limits{}.WithDefaults()
	ofLog := consensus.Limits{}.WithDefaults()
	setDefault(&l.Growth, ofStore.Growth)
	setDefault(&l.Entries, 1024)
	setDefault(&l.Counters, 1<<12)
	setDefault(&l.Executed, 1<<16)
	setDefault(&l.Replies, 256)
	setDefault(&l.ReplyBytes, 1<<10)
	setDefault(&l.AdminRequests, 64)
	setDefault(&l.Changes, 1024)
	setDefault(&l.Uncommitted, 2)
	setDefault(&l.GroupCommands, 24)
	setDefault(&l.CommandBytes, 56<<20)
	setDefault(&l.Intents, 1536)
	setDefault(&l.Recoveries, 64)
	setDefault(&l.ReadOnlyCounters, 1<<20)
	setDefault(&l.Confirming, 100)
	setDefault(&l.TermWrites, wire.IDsPerTerm/2)
	setDefault(&l.ResendPerByte, 100*time.Nanosecond)
	setDefault(&l.Contended, 8)
	setDefault(&l.BriefWindow, wire.MaxGeneratedIDWindow)
	setDefault(&l.Probation, time.Minute)
	setDefault(&l.Sorted, ofStore.Sorted)
	setDefault(&l.Listed, ofStore.Listed)
	setDefault(&l.PartScale, 16)
	setDefault(&l.OrderKept, time.Minute)
	setDefault(&l.Lapses, ofStore.Lapses)
	setDefault(&l.DeletionsKept, 10*time.Minute)
	setDefault(&l.DeletionBytes, 4<<20)
	setDefault(&l.MinColdBytes, ofStore.MinColdBytes)
	setDefault(&l.Ejected, ofStore.Ejected)
	setDefault(&l.Expired, 256)
	setDefault(&l.Tombstones, 1024)
	setDefault(&l.Dropped, 1024)
	setDefault(&l.UnsyncedBytes, 2<<20)
	setDefault(&l.ResumedBytes, 1<<20)
	setDefault(&l.SlabBytes, 64<<10)
	setDefault(&l.PartBytes, 1<<20)
	setDefault(&l.Scanned, 2048)
	setDefault(&l.Compared, l.Scanned)
	setDefault(&l.WindowBytes, 8<<20)
	setDefault(&l.Pulls, 64)
	setDefault(&l.VerifyPeriod, 10*time.Minute)
	setDefault(&l.LoadBytes, 2<<20)
	setDefault(&l.LoadBatch, 64)
	setDefault(&l.ImportBatch, 256)
	setDefault(&l.ImportWindow, 1<<14)
	setDefault(&l.FullMesh, 16)
	setDefault(&l.Formers, 64)
	setDefault(&l.Callers, 64)
	setDefault(&l.LogBytes, ofLog.CompactBytes)
	setDefault(&l.LogMessageBytes, ofLog.MessageBytes)
	setDefault(&l.LogUncommittedBytes, ofLog.UncommittedBytes)
	setDefault(&l.LogInflight, ofLog.Inflight)
	return l
}

func (l *Limits) storeLimits() store.Limits {
	return store.Limits{
		Growth:       l.Growth,
		Sorted:       l.Sorted,
		Listed:       l.Listed,
		Lapses:       l.Lapses,
		MinColdBytes: l.MinColdBytes,
		Ejected:      l.Ejected,
	}
}

func (l *Limits) configLogLimits() consensus.Limits {
	return consensus.Limits{
		CompactBytes: l.LogBytes, MessageBytes: l.LogMessageBytes, UncommittedBytes: l.LogUncommittedBytes, Inflight: l.LogInflight,
	}
}
