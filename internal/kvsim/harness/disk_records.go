package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// The first byte of a record's key gives its type.
const (
	RecordIncarnation   = 'l'
	RecordBootstrapVote = 'p'
	RecordConfiguration = 'g'
	RecordLog           = 'r'
	recordState         = 's'
	RecordCounters      = 'c'
	RecordExecuted      = 'x'
	RecordVersion       = 'v'
	RecordImport        = 'i'
	recordShardLog      = 'h'
)

// UnsyncedRecord is a record that is not known to be durable.
type UnsyncedRecord struct {
	At  core.Position
	Key []byte
	// Value is empty for a deletion.
	Value []byte
}

// DiskRecordTracker tracks the records that a process has written since it started.
type DiskRecordTracker struct {
	Pending  []UnsyncedRecord // in write order
	Before   core.Position    // disk position before the latest step
	Have     causal.Coverage  // union of the applied vectors that have been durable in this process
	Reserved uint64           // highest durably reserved sequence number for forwarded requests
	Taken    []UnsyncedRecord // durable records of executed forwarded requests, at position 0
}

// append records the disk records of a step. It retains their memory.
func (l *DiskRecordTracker) append(at core.Position, records []core.Record) {
	for i := range records {
		l.Pending = append(l.Pending, UnsyncedRecord{At: at, Key: records[i].Key, Value: records[i].Value})
	}
}

// markSynced marks all records up to a position as durable.
func (l *DiskRecordTracker) markSynced(upTo core.Position) {
	count, last := 0, -1
	join := func() {
		if last >= 0 {
			l.Have, last = l.Have.Join(l.Pending[last].decodeAppliedVector()), -1
		}
	}
	for count < len(l.Pending) && l.Pending[count].At <= upTo {
		switch p := &l.Pending[count]; p.Key[0] {
		case recordState:
			last = count
		case RecordConfiguration: // a new configuration may shrink the applied vector
			join()
		case RecordCounters:
			l.Reserved = max(l.Reserved, p.DecodeForwardCounter())
		case RecordExecuted:
			l.Taken = append(l.Taken, UnsyncedRecord{Key: p.Key, Value: p.Value})
		}
		count++
	}
	join()
	l.Pending = append(l.Pending[:0], l.Pending[count:]...)
}

// DurableVectorAt returns the applied vector that is durable once the log is durable up to a position.
func (l *DiskRecordTracker) DurableVectorAt(after core.Position) causal.Coverage {
	have := l.Have
	for i := range l.Pending {
		if p := &l.Pending[i]; p.Key[0] == recordState && p.At <= after {
			have = have.Clone().Join(p.decodeAppliedVector())
		}
	}
	return have
}

func (p *UnsyncedRecord) decodeAppliedVector() causal.Coverage {
	r := codec.NewReader(p.Value)
	_ = hlc.Time(r.Uint())
	shard.ReadSet(&r)
	return causal.ReadCoverage(&r)
}

// DecodeForwardCounter returns the counter in a record that reserves counters, or marks a forwarded request as
// executed.
func (p *UnsyncedRecord) DecodeForwardCounter() uint64 {
	r := codec.NewReader(p.Value)
	return r.Uint()
}

// DecodeDot returns the dot of a version record, which follows the key in its encoding, or zero for any other record.
func (p *UnsyncedRecord) DecodeDot() causal.Dot {
	if p.Key[0] != RecordVersion || len(p.Value) == 0 {
		return causal.Dot{}
	}
	r := codec.NewReader(p.Value)
	r.Bytes()
	return causal.Dot{Replica: causal.ReplicaID(r.Uint()), Seq: r.Uint()}
}

// expiredUpTo returns the time up to which keys have expired, according to the records that a node has written.
func expiredUpTo(written []core.Record) hlc.Time {
	var state core.StoredState
	for _, record := range slices.Backward(written) {
		if len(record.Key) == 1 && record.Key[0] == recordState {
			_, _ = state.Add(record) // a record that has been deleted leaves the zero time
			break
		}
	}
	return state.Expired
}
