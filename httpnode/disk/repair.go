package disk

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
)

// allKeys is the range of the position and all records.
var allKeys = pebble.KeyRange{Start: positionKey, End: recordsEnd}

// repairFiles repairs the files that are known to be damaged, each in the cheapest way.
func (l *Log) repairFiles(ctx context.Context) (failure error) {
	var rest []string
	for _, name := range l.CheckStatus().Damaged {
		var err error
		switch {
		case !strings.HasPrefix(name, storeName):
			err = l.rewriteSmallFile(name)
		case strings.HasSuffix(name, ".log"):
			err = l.retireWAL(ctx, name)
		default:
			rest = append(rest, name)
			continue
		}
		if err == nil {
			l.noteRepair(name)
		}
		failure = cmp.Or(failure, err)
	}
	if len(rest) > 0 {
		failure = cmp.Or(failure, l.repairStore(ctx, rest))
	}
	return failure
}

// retireWAL flushes the memtables, after which no restart reads the named file of the write-ahead log.
func (l *Log) retireWAL(ctx context.Context, name string) error {
	if err := l.store.flush(ctx); err != nil {
		return err
	}
	l.store.written.remove(l.path(name))
	return nil
}

// repairStore replaces the database with one that does not have the named files.
func (l *Log) repairStore(ctx context.Context, names []string) error {
	span, err := l.damagedRange(names)
	if err == nil && span.Valid() {
		err = l.rebuild(ctx, span)
	}
	if errors.Is(err, errCannotShare) {
		l.logger.Info("rewriting all records", "reason", err.Error())
		err = l.rebuild(ctx, allKeys)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		l.noteRepair(name)
	}
	return nil
}

// damagedRange returns a range with all keys that depend on the named files. It is not valid if there are none, because
// compactions have dropped the files.
func (l *Log) damagedRange(names []string) (span pebble.KeyRange, err error) {
	tables, err := l.tablesByFile()
	for _, name := range names {
		if !strings.HasSuffix(name, ".sst") {
			return allKeys, nil
		}
		for _, table := range tables[name] {
			if span.Start == nil || bytes.Compare(table.Smallest.UserKey, span.Start) < 0 {
				span.Start = table.Smallest.UserKey
			}
			if bytes.Compare(table.Largest.UserKey, span.End) >= 0 {
				span.End = slices.Concat(table.Largest.UserKey, []byte{0})
			}
		}
	}
	return span, err
}

// estimateSize returns the size of the tables that overlap span, in the level where it is largest. It reads no table.
func (s *pebbleStore) estimateSize(span pebble.KeyRange) (largest uint64, err error) {
	levels, err := s.db.SSTables(pebble.WithKeyRangeFilter(span.Start, span.End))
	for _, tables := range levels {
		var size uint64
		for _, table := range tables {
			size += table.Size
		}
		largest = max(largest, size)
	}
	return largest, err
}

// checkRoomToRepair returns an error unless a repair can write size bytes, and leave half of the minimum free space.
// With less, the node would drop replicated values.
func (l *Log) checkRoomToRepair(size uint64) error {
	usage, err := l.fs.GetDiskUsage(l.dir)
	needed := size + max(l.minFreeOf(usage)/2, 2*spareTables*l.store.room.tableSize)
	if err == nil && usage.TotalBytes > 0 && usage.AvailBytes < needed {
		return fmt.Errorf("the repair needs at least %d MiB more free space", (needed-usage.AvailBytes)>>20+1)
	}
	return nil
}
