package release

// Feature is a format or behavior that a cluster may use only once all members know it. Its value is the release that
// introduced it, so the features of one release are equal, and a cluster enables them together.
type Feature Number

// The features that decide how the configuration log applies an entry, so that stored entries replay as they did. The
// rest of a node always uses all features of OldestPeer.
const (
	ShardLogs = Feature(V050) // commands go through a log in each shard
	Locations = Feature(V050) // members have a region and a zone

	AutoReplacement = Feature(V060) // the cluster evicts dead members
	RestoreTracking = Feature(V060) // the configuration records the imported parts of a backup

	Hosts         = Feature(V070) // members have a physical host
	ReplicaCounts = Feature(V070) // the cluster has a replica count, and plans its changes
	Proxies       = Feature(V070) // a node without its volume joins in addition to the member at its address
	LossHistory   = Feature(V070) // the configuration records which slots and writes may have been lost
	BackupTimes   = Feature(V070) // the configuration records the time of the last backup

	AllEntries = Feature(V070) // the log applies every entry that a node may propose
)

// The features that stay disabled until all members have left OldestPeer.
const (
	Guards = Feature(V080) // a command marks a key that it changes based on its state, so that only commands write it

	NoInterimReplicas = Feature(V080) // a shard whose volumes are all missing gets no empty replicas in their place
	SafeRemovals      = Feature(V080) // the log itself, and not only a proposer, declines a removal that risks committed writes
)

// Enables reports whether a cluster whose minimum release is n may use f.
func (n Number) Enables(f Feature) bool { return n >= Number(f) }
