package client

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
)

// batchConcurrency is the maximum number of requests that a batch has in flight.
const batchConcurrency = 16

// PutAll writes several keys concurrently. It is not atomic: each key is a separate write, and readers may see some
// before others. Use [Store.Write] for a transaction.
//
// The returned error joins one [*Error] for each key that failed. The writes are sent [WithoutIdempotencyKey], because
// the cluster keeps every idempotency key in memory.
func (s *Store) PutAll(ctx context.Context, values map[string]any, options ...Option) error {
	options = append([]Option{WithoutIdempotencyKey()}, options...)
	return forEachKey(slices.Collect(maps.Keys(values)), func(key string) error { return s.Put(ctx, key, values[key], options...) })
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
