package invariants

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// The first byte of a record's key gives its type.
const (
	recordIncarnation   = 'l'
	recordBootstrapVote = 'p'
	recordConfiguration = 'g'
	recordLog           = 'r'
	recordState         = 's'
	recordCounters      = 'c'
	recordExecuted      = 'x'
	recordVersion       = 'v'
	recordShardLog      = 'h'
)

// unsyncedRecord is a record that is not known to be durable.
type unsyncedRecord struct {
	at  core.Position
	key []byte
	// value is empty for a deletion.
	value []byte
}

// diskRecordTracker tracks the records that a process has written since it started.
type diskRecordTracker struct {
	pending  []unsyncedRecord // in write order
	before   core.Position    // disk position before the latest step
	have     causal.Coverage  // union of the applied vectors that have been durable in this process
	reserved uint64           // highest durably reserved sequence number for forwarded requests
	taken    []unsyncedRecord // durable records of executed forwarded requests, at position 0
}

// append records the disk records of a step. It retains their memory.
func (l *diskRecordTracker) append(at core.Position, records []core.Record) {
	for i := range records {
		l.pending = append(l.pending, unsyncedRecord{at: at, key: records[i].Key, value: records[i].Value})
	}
}

// markSynced marks all records up to a position as durable.
func (l *diskRecordTracker) markSynced(upTo core.Position) {
	count, last := 0, -1
	join := func() {
		if last >= 0 {
			l.have, last = l.have.Join(l.pending[last].decodeAppliedVector()), -1
		}
	}
	for count < len(l.pending) && l.pending[count].at <= upTo {
		switch p := &l.pending[count]; p.key[0] {
		case recordState:
			last = count
		case recordConfiguration: // a new configuration may shrink the applied vector
			join()
		case recordCounters:
			l.reserved = max(l.reserved, p.decodeForwardCounter())
		case recordExecuted:
			l.taken = append(l.taken, unsyncedRecord{key: p.key, value: p.value})
		}
		count++
	}
	join()
	l.pending = append(l.pending[:0], l.pending[count:]...)
}

// durableVectorAt returns the applied vector that is durable once the log is durable up to a position.
func (l *diskRecordTracker) durableVectorAt(after core.Position) causal.Coverage {
	have := l.have
	for i := range l.pending {
		if p := &l.pending[i]; p.key[0] == recordState && p.at <= after {
			have = have.Clone().Join(p.decodeAppliedVector())
		}
	}
	return have
}

// checkWaitsForRecords returns an error if an output that is released at log position after would leave before a
// matching record is durable. The argument what describes those records in the error.
func (l *diskRecordTracker) checkWaitsForRecords(after core.Position, what string, matches func(p *unsyncedRecord) bool) error {
	for i := range l.pending {
		if p := &l.pending[i]; p.at > after && matches(p) {
			return prematureOutputError(after, what, p.at)
		}
	}
	return nil
}

func prematureOutputError(after core.Position, what string, at core.Position) error {
	return fmt.Errorf("the output waits for log position %d but reveals %s, recorded at position %d", after, what, at)
}

func (p *unsyncedRecord) decodeAppliedVector() causal.Coverage {
	r := codec.NewReader(p.value)
	_ = hlc.Time(r.Uint())
	shard.ReadSet(&r)
	return causal.ReadCoverage(&r)
}

func (p *unsyncedRecord) decodeForwardCounter() uint64 {
	r := codec.NewReader(p.value)
	return r.Uint()
}

// decodeDot returns the dot of a version record, which follows the key in its encoding, or zero for any other record.
func (p *unsyncedRecord) decodeDot() causal.Dot {
	if p.key[0] != recordVersion || len(p.value) == 0 {
		return causal.Dot{}
	}
	r := codec.NewReader(p.value)
	r.Bytes()
	return causal.Dot{Replica: causal.ReplicaID(r.Uint()), Seq: r.Uint()}
}
