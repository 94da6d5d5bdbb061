package disk

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
)

const (
	coldBatchBytes = 256 << 10 // commits wait while a batch is written

	// deviceErrorTimeout is how long a repair retries the values that the device fails to read. A network volume may
	// recover, but the damaged files are gone after the repair.
	deviceErrorTimeout = time.Minute
)

// uncopiedKeys holds the keys of the cold records that a repair has scanned, and has yet to write. Their values are read
// while commits continue. A commit removes its keys, so that the repair never overwrites a newer record.
type uncopiedKeys map[string]bool

func (u uncopiedKeys) apply(g *commitGroup) {
	if len(u) == 0 {
		return
	}
	if g.forget {
		maps.DeleteFunc(u, func(key string, _ bool) bool { return !core.SurvivesForget([]byte(key)) })
	}
	for _, r := range g.records {
		delete(u, string(r.Key))
	}
}

// refiller writes the records of a range to the replacement: resident values from the source, and cold ones from the
// damaged database.
type refiller struct {
	log       *Log
	finder    *valueFinder
	pacer     writePacer
	unflushed int           // bytes
	missing   []core.Record // the cold forms whose values were not found
}

// refill writes the records of span to the replacement. It returns those that it had to write as lost.
func (l *Log) refill(ctx context.Context, span pebble.KeyRange) (lost []core.Record, err error) {
	r := &refiller{log: l, finder: newValueFinder(l), pacer: writePacer{sublevels: l.replacement.sublevels}}
	if err := r.copyRange(ctx, span); err != nil {
		return nil, err
	}
	if err := r.retryMissing(ctx); err != nil {
		return nil, err
	}
	for _, cold := range r.missing {
		lost = append(lost, cold.AsLost())
	}
	lost, err = r.writeUnchanged(ctx, lost)
	if err != nil {
		return nil, err
	}
	return lost, l.replacement.flush(ctx)
}

// copyRange writes the records of span, except those that it adds to r.missing. No commit comes between scanning a
// resident value and writing it.
func (r *refiller) copyRange(ctx context.Context, span pebble.KeyRange) error {
	l := r.log
	next := l.scrub.source.Scan(span.Start, span.End)
	for done := false; !done; {
		var scanned, resident, cold []core.Record
		err := l.rebuildStep(ctx, func() (err error) {
			scanned, done, err = next()
			for _, record := range scanned {
				if record.IsCold() {
					cold = append(cold, record)
					l.uncopied[string(record.Key)] = true
				} else {
					resident = append(resident, record)
				}
			}
			l.writeToReplacement(&commitGroup{records: resident})
			return err
		})
		if err != nil {
			return err
		}
		if err := r.pace(ctx, resident); err != nil {
			return err
		}
		if err := r.copyCold(ctx, cold); err != nil {
			return err
		}
	}
	return nil
}

// copyCold writes the whole record of each cold form, or adds the latter to r.missing.
func (r *refiller) copyCold(ctx context.Context, cold []core.Record) error {
	for len(cold) > 0 {
		var batch []core.Record
		for size := 0; size < coldBatchBytes && len(cold) > 0; cold = cold[1:] {
			value, err := r.finder.find(cold[0])
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			if value == nil {
				r.missing = append(r.missing, cold[0])
				continue
			}
			batch = append(batch, core.Record{Key: cold[0].Key, Value: value})
			size += len(value)
		}
		if _, err := r.writeUnchanged(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

// retryMissing reads the missing values from the device at least once more.
func (r *refiller) retryMissing(ctx context.Context) error {
	deadline := time.Now().Add(deviceErrorTimeout)
	for {
		err := r.log.rebuildStep(ctx, func() error {
			r.missing = slices.DeleteFunc(r.missing, r.hasChanged)
			return nil
		})
		if err != nil || len(r.missing) == 0 {
			return err
		}
		sleep(ctx, retryInterval)
		cold := r.missing
		r.missing = nil
		r.finder = newValueFinder(r.log)
		if err := r.copyCold(ctx, cold); err != nil {
			return err
		}
		if !r.finder.sawDeviceError || time.Now().After(deadline) {
			return nil
		}
	}
}

// hasChanged reports whether a commit has replaced a cold record since it was scanned. The caller excludes commits.
func (r *refiller) hasChanged(record core.Record) bool { return !r.log.uncopied[string(record.Key)] }

// writeUnchanged writes and returns the records that no commit has replaced since they were scanned.
func (r *refiller) writeUnchanged(ctx context.Context, records []core.Record) ([]core.Record, error) {
	err := r.log.rebuildStep(ctx, func() error {
		records = slices.DeleteFunc(records, r.hasChanged)
		r.log.writeToReplacement(&commitGroup{records: records})
		return nil
	})
	if err != nil {
		return nil, err
	}
	return records, r.pace(ctx, records)
}

// pace lets the replacement's flushes and compactions keep up with the written records. Nothing else bounds its memtables.
func (r *refiller) pace(ctx context.Context, written []core.Record) error {
	l := r.log
	size := 0
	for _, record := range written {
		size += len(record.Key) + len(record.Value)
	}
	l.scrub.addProgress(size)
	sleep(ctx, r.pacer.pauseBefore(size))
	r.unflushed += size
	if uint64(r.unflushed) < l.replacement.options.MemTableSize/2 {
		return nil
	}
	r.unflushed = 0
	return l.replacement.flush(ctx)
}
