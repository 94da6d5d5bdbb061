package migrate

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// The keys of the records that differ between formats. Formats 2 to 7 only added new kinds of records and versions.
const (
	formatKey       = "a"
	leaseVoteKey    = "q" // only release 0.4.0 and earlier had a leader lease
	replicaStateKey = "s" // format 8 added the reached time
)

// maxClockLead is how far a hybrid time may be ahead of the wall clock, and still count as a time that has passed.
const maxClockLead = time.Minute

// Records raises the disk records of a node to core.OldestRecordFormat, in place. wallMillis is the time of the
// node's clock.
//
// It returns the records that it has changed. The caller must store them atomically with the first records of the
// machine, or before these. Until then the disk has the earlier format, and the next start migrates it again. Records
// changes nothing if the format is current or unknown, and leaves a malformed record for core.New to reject.
func Records(records []core.Record, wallMillis int64) (changed []core.Record) {
	format := formatOf(records)
	if format == 0 || format >= core.OldestRecordFormat {
		return nil
	}
	for i := range records {
		record := &records[i]
		switch string(record.Key) {
		case formatKey:
			record.Value = codec.AppendUint(nil, core.OldestRecordFormat)
		case leaseVoteKey:
			record.Value = nil
		case replicaStateKey:
			record.Value = withReachedTime(record.Value, wallMillis)
		default:
			continue
		}
		changed = append(changed, *record)
	}
	return changed
}

// formatOf returns the number in the last format record, or zero if that is missing or malformed.
func formatOf(records []core.Record) (format uint64) {
	for _, record := range records {
		if string(record.Key) != formatKey {
			continue
		}
		r := codec.NewReader(record.Value)
		format = r.Uint()
		if r.Close() != nil {
			format = 0
		}
	}
	return format
}

// withReachedTime adds the reached time to a replica's state. Earlier formats expired keys by the hybrid time, and these
// keys must stay expired, unless a wrong clock has moved that time far ahead.
func withReachedTime(state []byte, wallMillis int64) []byte {
	r := codec.NewReader(state)
	clock := hlc.Time(r.Uint())
	shard.ReadSet(&r)
	causal.ReadCoverage(&r)
	reached := min(clock.Millis(), wallMillis+maxClockLead.Milliseconds())
	if r.Close() != nil || reached <= 0 {
		return state
	}
	return codec.AppendUint(state[:len(state):len(state)], uint64(reached))
}
