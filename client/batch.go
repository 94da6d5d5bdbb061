package client

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// batchConcurrency is the maximum number of requests that a batch has in flight.
const batchConcurrency = 16

// PutAll writes several keys concurrently. It is not atomic: each key is a separate write, and readers may see some
// before others. Use [Store.Write] for a transaction.
//
// The returned error joins one [*Error] for each key that failed. The option [Committed] reports whether all writes
// were committed.
func (s *Store) PutAll(ctx context.Context, values map[string]any, options ...Option) error {
	var anyCausal atomic.Bool
	err := forEachKey(slices.Collect(maps.Keys(values)), func(key string) error {
		w := newSingleKeyWrite(newPutChange(key, values[key]), options)
		if w.returnsToOptions() {
			w.markInvalid(key, "PutAll accepts neither Previous nor ReturnRevision; use Put or Write")
		}
		w.committed = new(bool)
		_, err := s.sendWrite(ctx, w)
		if !*w.committed {
			anyCausal.Store(true)
		}
		return err
	})
	if result := newSingleKeyWrite(keyChange{}, options).committed; result != nil {
		*result = !anyCausal.Load()
	}
	return err
}

// maxChanges is the maximum number of keys in a transaction.
const maxChanges = 128

// DeletePrefix deletes all keys that start with prefix, which must not be empty, and returns how many it has deleted,
// also if it fails.
//
// It is not atomic: it lists the keys, and deletes them in transactions of up to 128. A key that is written in the
// meantime may remain.
func (s *Store) DeletePrefix(ctx context.Context, prefix string) (deleted int, err error) {
	if prefix == "" {
		return 0, &Error{Code: Invalid, Reason: "the prefix must not be empty, because that would delete every key"}
	}
	for page, err := range s.listPages(ctx, listing{Prefix: prefix}) {
		if err != nil {
			return deleted, err
		}
		for keys := range slices.Chunk(page.Keys, maxChanges) {
			parts := make([]Part, len(keys))
			for i, key := range keys {
				parts[i] = Delete(string(key))
			}
			results, err := s.Write(ctx, parts...)
			if err != nil {
				return deleted, err
			}
			for _, result := range results {
				if result.Existed {
					deleted++
				}
			}
		}
	}
	return deleted, nil
}

// GetAll reads several keys concurrently, and omits missing keys from the result. Each key is a separate read. Use
// [Store.Read] for a consistent snapshot.
func (s *Store) GetAll(ctx context.Context, keys ...string) (map[string]json.RawMessage, error) {
	var mu sync.Mutex
	values := make(map[string]json.RawMessage, len(keys))
	err := forEachKey(keys, func(key string) error {
		var value json.RawMessage
		exists, err := s.Get(ctx, key, &value)
		if exists {
			mu.Lock()
			defer mu.Unlock()
			values[key] = value
		}
		return err
	})
	return values, err
}

// forEachKey calls do for each key, at most batchConcurrency at a time, and joins the errors.
func forEachKey(keys []string, do func(key string) error) error {
	errs := make([]error, len(keys))
	var wg sync.WaitGroup
	slots := make(chan struct{}, batchConcurrency)
	for i, key := range keys {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = do(key)
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
