package client

import (
	"context"
	"errors"
	"slices"
	"time"
)

// maxExpiryWrites is how often PutEntry writes an entry in order to preserve its expiry time.
const maxExpiryWrites = 3

// PutEntry writes an entry such as [Store.Entries] returns, for example to copy it from another cluster. It preserves
// the second in which the entry expires, so repeated copies do not extend its life. That may take more than one write,
// so PutEntry accepts neither a condition nor the option [IdempotencyKey].
//
// If the entry has already expired by the cluster's time, PutEntry deletes its key and reports false. The option [TTL]
// applies only to an entry without an expiry time.
func (s *Store) PutEntry(ctx context.Context, entry Entry, options ...Option) (stored bool, err error) {
	if entry.Expires.IsZero() {
		_, err := s.sendEntryWrite(ctx, newSingleKeyWrite(newPutChange(entry.Key, entry.Value), options))
		return err == nil, err
	}
	want := entry.Expires.Truncate(time.Second)
	var correction time.Duration
	for range maxExpiryWrites {
		now, known := s.clusterTime()
		if !known {
			return stored, &Error{Code: Unavailable, Key: entry.Key, Reason: "no node has reported the time, so the entry's expiry cannot be judged"}
		}
		if !entry.Expires.After(now) {
			w := newSingleKeyWrite(newDeleteChange(entry.Key), append(slices.Clip(options), withoutTTL))
			_, err := s.sendEntryWrite(ctx, w)
			return false, err
		}
		ttl := TTL(max(want.Sub(now)+correction, time.Second))
		w := newSingleKeyWrite(newPutChange(entry.Key, entry.Value), append(slices.Clip(options), ttl))
		resp, err := s.sendEntryWrite(ctx, w)
		switch {
		case stored && errors.Is(err, Unavailable): // only the correction has failed
			return true, nil
		case err != nil:
			return false, err
		}
		stored = true
		// The node counts whole seconds from the arrival of the write. A larger offset than one second comes from that
		// node's clock, and the remaining time to live is then more accurate than the expiry time.
		offset := want.Sub(resp.Expires.Truncate(time.Second))
		if offset.Abs() != time.Second {
			break
		}
		correction += offset
	}
	return true, nil
}

// clusterTime returns the time on which a majority of the nodes agree or, failing that, the time of one of them. It
// first asks the nodes if it knows neither.
func (s *Store) clusterTime() (now time.Time, known bool) {
	if _, known = s.nodes.anyTime(); !known {
		s.fetchStatuses(s.nodes.all(), func(*node, *clusterStatus) {})
	}
	if millis := s.clock.now(); millis != 0 {
		return time.UnixMilli(millis), true
	}
	return s.nodes.anyTime()
}

// withoutTTL cancels an earlier option TTL, which a deletion must not have.
var withoutTTL = Option{applyKey: func(c *keyChange) { c.TTL = "" }}

// sendEntryWrite sends one of the writes of PutEntry.
func (s *Store) sendEntryWrite(ctx context.Context, w *writeBuilder) (*nodeResponse, error) {
	w.rejectCallerIdempotencyKey("PutEntry")
	if slices.ContainsFunc(w.changes, func(c keyChange) bool { return c.isConditional() || c.KeepTTL }) {
		w.markInvalid("", "PutEntry accepts neither a condition nor KeepTTL; use Put")
	}
	if w.returnsToOptions() {
		w.markInvalid("", "PutEntry accepts neither Previous nor ReturnRevision; use Put")
	}
	return s.sendWrite(ctx, w)
}
