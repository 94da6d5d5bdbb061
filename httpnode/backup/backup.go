// Package backup reads and writes backup files. A backup holds the current version of each key of one node, or of
// a whole cluster.
//
//	Sequitur backup, format N⏎
//	block…
//
// A block consists of a length (4 bytes, big-endian), a payload of that length, and the XXH64 of all preceding bytes
// of the file (8 bytes). The first byte of a payload is its kind: h for the header (first), e for entries, and
// t for the summary (once, last). This detects files that are truncated, corrupt or spliced together.
// In a backup of a cluster, a further header cancels all blocks before it. From format 4 on, such a backup
// also has entries for idempotency records, under their system keys. Format 5 marks the entries of guarded keys.
package backup

import (
	"errors"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// The versions of the file format. Each file is written with the oldest one that can represent its contents, so that the
// release to which a cluster may still be rolled back can read it.
const (
	Format        = 2 // for the backup of a node; adds expiring keys to format 1
	clusterFormat = 3 // for ScopeCluster, which earlier releases would restore by timestamp
	recordsFormat = 4 // for ScopeCluster with idempotency records
	guardsFormat  = 5 // adds guarded keys to formats 2 and 4
)

const magic = "Sequitur backup, format "

// Kinds of blocks.
const (
	headerBlock  = 'h' // JSON
	entriesBlock = 'e' // a sequence of core.AppendBackupEntry encodings
	summaryBlock = 't' // JSON
)

// Sizes, in bytes, of the checksummed blocks of a backup file. An entry is never split across blocks.
const (
	blockSize    = 256 << 10 // target size
	maxBlockSize = 64 << 20  // enough for the largest key and value
)

// Errors returned by a Reader. They are wrapped with details.
var (
	ErrForeign = errors.New("backup: not a Sequitur backup file")
	ErrNewer   = errors.New("backup: the file was written by a newer release")
	ErrDamaged = errors.New("backup: the file is corrupt or truncated")
)

// ErrRestarted is returned by Reader.Next where a backup of a cluster has started over. The caller must discard the
// entries that it has read, and can then continue to read.
var ErrRestarted = errors.New("backup: the snapshot starts over")

// Header describes the origin of a backup.
type Header struct {
	Cluster  string    `json:"cluster"`      // "" if the node belonged to no cluster
	Address  string    `json:"address"`      // address of the node that was backed up
	Shard    string    `json:"shard-id"`     // the shard that the node served, or ""
	Epoch    uint64    `json:"epoch"`        // version of the node's cluster configuration
	Position uint64    `json:"log-position"` // the log position of the snapshot
	Time     time.Time `json:"time"`         // start of the backup, by the node's clock
	Expected uint64    `json:"expected"`     // approximate number of entries; 0 if unknown

	Scope Scope  `json:"scope,omitempty"`
	Clock uint64 `json:"clock,omitempty,string"` // a hybrid time that the restored cluster's timestamps must exceed, or 0
	Stale string `json:"stale,omitempty"`        // the reason why a snapshot of a cluster may lack acknowledged writes, or ""

	// Protections lists, separated by spaces, the security features that a node needs to serve the entries. See
	// disk.Log.SetProtections.
	Protections string `json:"protections,omitempty"`

	WithRecords bool `json:"-"` // with ScopeCluster: entries may be idempotency records; encoded in the format number
	WithGuards  bool `json:"-"` // entries may be guarded; encoded likewise. With ScopeCluster, it implies WithRecords
}

// Scope specifies what the entries of a backup represent.
type Scope string

// The scopes.
const (
	ScopeNode    Scope = ""        // the keys and deletions of one node; the latest timestamp of a key wins
	ScopeCluster Scope = "cluster" // a consistent snapshot of all shards; the last entry of a key wins, regardless of timestamps
)

// ErrorTrailer is the HTTP trailer in which a node explains why a snapshot of the cluster is incomplete.
const ErrorTrailer = "X-Snapshot-Error"

// PreferRecords is the value of the header Prefer that adds idempotency records to a snapshot.
const PreferRecords = "idempotency-records"

// Summary counts the entries of a backup.
type Summary struct {
	Keys      uint64 `json:"keys"`
	Deletions uint64 `json:"deletions"` // tombstones; a deleted key may also have another entry
	Records   uint64 `json:"idempotency-records,omitempty"`
}

// Count counts an entry.
func (s *Summary) Count(e *core.BackupEntry) {
	switch {
	case e.IsIdempotencyRecord():
		s.Records++
	case e.Deleted:
		s.Deletions++
	default:
		s.Keys++
	}
}
