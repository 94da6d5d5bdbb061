package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// The first byte of a disk record's key identifies the kind of record (SPEC §29).
const (
	recordFormat          = 'a' // the format number
	recordIncarnation     = 'l' // this node's incarnation id and share of the cluster secret
	recordAddresses       = 'm' // the members that the previous incarnation knew, after starting over
	recordBootstrapVote   = 'p' // the bootstrap vote
	recordConfiguration   = 'g' // the current configuration
	recordConfigLog       = 'r' // + key: a record of the configuration log
	recordReplicaState    = 's' // the applied vector, the complete slots, the highest hybrid time seen, and the reached time
	recordCounters        = 'c' // request numbers up to this value may have been used
	recordExecutedForward = 'x' // + incarnation + index in the window: the counter of a forwarded write that must not run again
	recordVersion         = 'v' // + key: the current version of a key
	recordWatermark       = 'w' // the tombstone watermark
	recordPromiseBound    = 'b' // no promise is later than this time; deleted before the next one
	recordShardLog        = 'h' // + log id: the term and vote; + log id + entry id: an entry that is not applied yet
	recordQuarantine      = 'n' // the kind and the text of the problem for which the incarnation must not serve
	recordImport          = 'i' // + number: a key to import from a backup; without a number: the count of imports
)

// The format numbers of the disk records. New accepts no others. Package httpnode migrates the records of earlier releases
// before it starts a machine.
const (
	// RecordFormat adds guarded versions and imports to OldestRecordFormat.
	RecordFormat = 9
	// OldestRecordFormat is that of release.OldestPeer. Records keep it until their cluster enables release.Guards, so that
	// their node can be rolled back until then.
	OldestRecordFormat = 8
)

// formatRecord returns the record that holds the format number.
func formatRecord() Record {
	return Record{Key: []byte{recordFormat}, Value: codec.AppendUint(nil, RecordFormat)}
}

func formatError(format uint64) error {
	return fmt.Errorf("%w: written in format %d, this release reads format %d", ErrRecords, format, RecordFormat)
}

// isLogEntryRecord reports whether the record with the given key holds a shard log entry.
func isLogEntryRecord(key []byte) bool {
	if len(key) == 0 || key[0] != recordShardLog {
		return false
	}
	id := codec.NewReader(key[1:])
	id.Uint() // the log
	return id.Remaining() > 0
}

func malformedRecordError(class error, record Record) error {
	return fmt.Errorf("%w: malformed record of kind %q", class, record.Key[0])
}
