// Package diskcheck holds the types with which a node and its log cooperate to check and repair the data directory.
package diskcheck

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// Source is the node, whose memory tells a repair which records the log must have.
type Source interface {
	// Scan supplies the records with from <= key < to for which core.IsScannedRecord is true, each whole or in its cold
	// form. Each call of next returns a small batch, in any order, as of the log's latest Append. A record that changes
	// between the calls may be omitted.
	Scan(from, to []byte) (next func() (records []core.Record, done bool, err error))

	// Repaired is called once a repaired database is in use, with the records that were written as lost.
	Repaired(lost []core.Record)
}

// Status is the state of the checks and repairs. File names are relative to the data directory.
type Status struct {
	Checking bool     `json:"checking"` // a requested check, or its repair, has not ended
	Bytes    uint64   `json:"bytes"`    // read or rewritten since the process started
	Damaged  []string `json:"damaged"`  // the files that are not repaired yet
	Repaired []string `json:"repaired"` // the latest files that were repaired since a check was last requested
	Error    string   `json:"error"`    // why the last check or repair failed, if it did

	Unreadable int `json:"unreadable"` // the keys whose values the disk cannot deliver; the node sets it, not the log

	Checks  uint64 `json:"-"` // complete checks of all files
	Repairs uint64 `json:"-"` // repaired files
	// UnreviewedAt is the time of the last repair, or zero if a requested check has reported it.
	UnreviewedAt time.Time `json:"-"`
}
