package release

// Feature is a format or behavior that a cluster may use only once all members know it. Its value is the release that
// introduced it, so the features of one release are equal, and a cluster enables them together.
type Feature Number

// The features, by release. Code that depends on the minimum release names one of these, never a release.
const (
	ShardLogs        = Feature(V050) // commands go through a log in each shard
	BootNumbers      = Feature(V050) // heartbeats and notices have a serial
	SparseHeartbeats = Feature(V050) // the members of a large cluster send heartbeats only to their neighbors
	Locations        = Feature(V050) // members have a region and a zone
	LeavingReports   = Feature(V050) // every leaving member reports that its writes are finished
	RecordDigests    = Feature(V050) // an idempotency record belongs to a client, and has a digest of its request
	SetTimes         = Feature(V050) // the insertions of a set have times, and a removal reports how many members it found

	HealthReports       = Feature(V060) // members measure their links and disks, and relay messages
	LeaderTransfers     = Feature(V060) // the leader of a shard log can hand over to a voter
	LeaderHints         = Feature(V060) // a follower names its leader to the members of other shards
	ForwardRetries      = Feature(V060) // a forwarded write is resent until its reply arrives, and a retry avoids the last owner
	SeenForwards        = Feature(V060) // a notice names the last forwarded write that its sender has accepted
	EarlyRejections     = Feature(V060) // a command that needs an unavailable quorum is rejected at once
	QuorumReads         = Feature(V060) // linearizable reads
	IdempotencyStreams  = Feature(V060) // the calls of a stream share one record
	SenderNames         = Feature(V060) // the names of the clients that have used a credential are stored
	HomeCommits         = Feature(V060) // a transaction can commit without locks in its home shard
	SeniorLocks         = Feature(V060) // a transaction that has failed repeatedly gets priority
	CoordinatorWaits    = Feature(V060) // the coordinator, not the shard, waits for a transaction's dependencies
	TouchAndKeepTTL     = Feature(V060) // changes that keep the value or the expiry of a key
	RangeListings       = Feature(V060) // listings with an end, or in reverse
	SizedParts          = Feature(V060) // the receiver of a transfer or listing chooses the size of its parts
	ReplicationDeferral = Feature(V060) // a replica pauses the streams that a transfer will cover
	AntiEntropy         = Feature(V060) // replicas compare checksums
	PromiseBounds       = Feature(V060) // a node stores a bound on its durability reports, to detect an outdated disk
	LowDiskDeletions    = Feature(V060) // a node with a full disk still accepts deletions
	AutoReplacement     = Feature(V060) // the cluster evicts dead members
	RestoreTracking     = Feature(V060) // the configuration records the imported parts of a backup
	BackupRecords       = Feature(V060) // backups hold idempotency records

	Hosts             = Feature(V070) // members have a physical host
	ReplicaCounts     = Feature(V070) // the cluster has a replica count, and plans its changes
	VolumeChecks      = Feature(V070) // a node allows for a data directory that is missing or outdated
	StandIns          = Feature(V070) // a node without its volume serves beside the member at its address
	LossHistory       = Feature(V070) // the configuration records which slots and writes may have been lost
	BackupTimes       = Feature(V070) // the configuration records the time of the last backup
	ReachedTime       = Feature(V070) // keys expire by the time that the cluster has reached, not by timestamps
	RecordDeadlines   = Feature(V070) // writes have deadlines, and idempotency streams have ends
	RecordAccounts    = Feature(V070) // an idempotency record is charged to its client
	HomeCounters      = Feature(V070) // a transaction avoids locks on the counters of its home shard
	FilteredWatches   = Feature(V070) // a query for changes has a filter, and can wait at the owner
	PagedDeletions    = Feature(V070) // each part of a query for changes has its own share of the deletion log
	RejectionCauses   = Feature(V070) // a reply marks a rejection for the budget of idempotency records
	Revisions         = Feature(V070) // revisions in responses, and as conditions
	PreviousValues    = Feature(V070) // a put or deletion can return the value that it replaces
	Bytes             = Feature(V070) // values of bytes, whose limit applies to their decoded size
	DirectoryListings = Feature(V070) // listings with a delimiter
	PartialListings   = Feature(V070) // listings from owners that may have dropped writes
	QuorumPageRanges  = Feature(V070) // a leader learns the range of a strong page, not only its prefix
	MissingWrites     = Feature(V070) // a node reports a write that a request is waiting for to its author
)

// Enables reports whether a cluster whose minimum release is n may use f.
func (n Number) Enables(f Feature) bool { return n >= f.Since() }

// Since returns the release that introduced f.
func (f Feature) Since() Number { return Number(f) }
