package disk

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
)

// ErrClosed is returned if the log is closed or has not been restored yet.
var ErrClosed = errors.New("disk: the log is not open")

// cancelCheckInterval is the number of records that a snapshot reads between checks for cancellation.
const cancelCheckInterval = 256

// Snapshot reads a consistent, durable snapshot while the node keeps writing. It calls begin with the snapshot's
// position, and then record for each record, in the order of their keys. The argument of record is valid only during
// the call.
//
// Snapshot stops at the first error from a callback, when ctx ends, or when the log is closed. It returns that error,
// ErrClosed or an operating system error.
func (l *Log) Snapshot(ctx context.Context, begin func(core.Position) error, record func(core.Record) error) (err error) {
	if !l.registerSnapshot() {
		return ErrClosed
	}
	defer l.reading.Done()
	if err := l.store.beginRead(); err != nil {
		return l.wrapErrorForOperator(err)
	}
	defer l.store.endRead()
	select {
	case l.committing <- struct{}{}: // no unsynced commit is in progress
	case <-l.store.failed: // the commit in progress may never finish
		return l.wrapErrorForOperator(l.store.err())
	}
	snapshot := l.store.db.NewSnapshot()
	<-l.committing
	defer func() { err = errors.Join(err, snapshot.Close()) }()
	if err := l.store.err(); err != nil {
		return l.wrapErrorForOperator(err)
	}
	position, err := readPosition(snapshot)
	if err != nil {
		return l.wrapReadError(err)
	}
	if err := begin(position); err != nil {
		return err
	}
	return l.forEachRecord(ctx, snapshot, record)
}

// registerSnapshot counts a snapshot as in progress, so that closing the log waits for it. It returns false if the log
// is not open.
func (l *Log) registerSnapshot() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closing || l.store == nil {
		return false
	}
	l.reading.Add(1)
	return true
}

func (l *Log) isClosing() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.closing
}

func readPosition(snapshot pebble.Reader) (position core.Position, err error) {
	value, closer, err := snapshot.Get(positionKey)
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return 0, nil
	case err != nil:
		return 0, err
	case len(value) != 8:
		err = fmt.Errorf("the stored log position has an invalid length of %d bytes", len(value))
	default:
		position = core.Position(binary.BigEndian.Uint64(value))
	}
	return position, errors.Join(err, closer.Close())
}

func (l *Log) forEachRecord(ctx context.Context, snapshot *pebble.Snapshot, record func(core.Record) error) (err error) {
	iterator, err := snapshot.NewIter(&pebble.IterOptions{LowerBound: firstRecord, UpperBound: recordsEnd})
	if err != nil {
		return l.wrapReadError(err)
	}
	defer func() {
		if closing := iterator.Close(); err == nil {
			err = l.wrapReadError(closing)
		}
	}()
	n := 0
	for valid := iterator.First(); valid; valid = iterator.Next() {
		n++
		if n%cancelCheckInterval == 0 {
			if err := ctx.Err(); err != nil {
				return err
			}
			if l.isClosing() {
				return ErrClosed
			}
		}
		value, err := iterator.ValueAndErr()
		if err != nil {
			return l.wrapReadError(err)
		}
		if err := record(core.Record{Key: iterator.Key(), Value: value}); err != nil {
			return err
		}
	}
	return nil
}

// wrapReadError is like wrapErrorForOperator, but starts a repair if the read has met damage.
func (l *Log) wrapReadError(err error) error {
	if err != nil && l.store.reportDamage(err) {
		return fmt.Errorf("%w in %s; try again when the node has repaired it (%w)", ErrCorrupt, l.dir, err)
	}
	return l.wrapErrorForOperator(err)
}
