package salvage

import (
	"encoding/binary"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/recovery"
)

// firstSequence is the sequence number of the first write to a new database.
const firstSequence = 10

// stretch is a sequence of batches without a gap.
type stretch struct {
	first, next uint64        // the sequence numbers of its first write, and after its last one
	position    core.Position // of its last batch
	entries     []entry
	deletions   []rangeDeletion

	file   string // where it begins
	offset int
}

// writeAheadLog holds the readable batches of all its files.
type writeAheadLog struct {
	stretches []*stretch
	hasStart  bool // nothing is missing between the tables and the first stretch
}

// addLog adds the batches that are in no table. A node syncs each batch before it writes the next, so only the last one
// can be incomplete without damage.
func (db *DB) addLog(log *writeAheadLog, known Known) error {
	value, err := db.ValueBefore([]byte(positionKey), recovery.Latest)
	if err != nil {
		return err
	}
	position := decodePosition(value)
	next := db.flushed + 1
	for i, s := range log.stretches {
		if s.position < position { // of an obsolete file, which only a guessed manifest includes
			continue
		}
		if (i > 0 || !log.hasStart) && s.first > next {
			db.addFault("the write-ahead log is unreadable before byte %d of %s", s.offset, s.file)
			db.addLogGap(next, s.first-1)
		}
		db.logged = append(db.logged, s.entries...)
		db.deletions = append(db.deletions, s.deletions...)
		next = s.next
		position = s.position
	}
	slices.SortFunc(db.logged, compareEntries)

	switch {
	case position < known.Position:
		db.addFault("the log ends at position %d, but was synced up to position %d", position, known.Position)
	case !log.hasStart && len(log.stretches) == 0 && known.Position == 0:
		db.addFault("the write-ahead log is missing")
	case known.Corrupt && len(db.Faults) == 0:
		db.addFault("its node found it corrupt, so the end of its log may be missing")
	default:
		return nil
	}
	db.addLogGap(next, recovery.Latest)
	return nil
}

func (db *DB) addLogGap(first, last uint64) {
	db.Gaps = append(db.Gaps, recovery.Gap{End: recordsEnd, First: first, Last: last})
}

// lastBeforeLog returns the sequence number that precedes all readable batches.
func (db *DB) lastBeforeLog() uint64 {
	last := recovery.Latest
	for _, e := range db.logged {
		last = min(last, e.seq-1)
	}
	return last
}

func readLog(dir string, logs []uint64, m *manifest) (*writeAheadLog, error) {
	logs = slices.DeleteFunc(logs, func(number uint64) bool { return number < m.firstLog })
	log := &writeAheadLog{hasStart: m.firstLog == 0 || len(logs) > 0}
	atStart := m.isGuess || slices.Contains(logs, m.firstLog)
	var s *stretch
	for _, number := range logs {
		name := fileName(number, logSuffix)
		data, err := readFile(dir, name)
		if err != nil {
			return nil, err
		}
		for record := range logRecords(data, number) {
			header, ok := batchrepr.ReadHeader(record.payload)
			if !ok {
				continue
			}
			seq := uint64(header.SeqNum)
			if s == nil { // after a restart, m.firstLog is the number of no file, and the log continues from an edit
				log.hasStart = record.start == 0 && (atStart || seq == firstSequence || slices.Contains(m.lastSeqs, seq-1))
			}
			if s == nil || s.next != seq {
				s = &stretch{first: seq, next: seq, file: name, offset: record.start}
				log.stretches = append(log.stretches, s)
			}
			s.addBatch(record.payload)
		}
		atStart = atStart && isClosedEmpty(data, number)
	}
	return log, nil
}

// addBatch adds the writes of a batch. If it is malformed, the rest of it becomes a gap.
func (s *stretch) addBatch(batch []byte) {
	for r := batchrepr.Read(batch); ; s.next++ {
		kind, key, value, ok, _ := r.Next()
		switch {
		case !ok:
			return
		case kind == pebble.InternalKeyKindRangeDelete:
			s.deletions = append(s.deletions, rangeDeletion{from: string(key), end: string(value), seq: s.next})
		case string(key) == positionKey:
			s.position = decodePosition(value)
		default:
			s.entries = append(s.entries, entry{key: string(key), value: value, seq: s.next})
		}
	}
}

func decodePosition(value []byte) core.Position {
	if len(value) != 8 {
		return 0
	}
	return core.Position(binary.BigEndian.Uint64(value))
}
