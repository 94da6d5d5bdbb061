package client

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
)

// batchConcurrency is how many requests of a batch are under way at a time.
const batchConcurrency = 16

// PutAll writes several keys at a time. Each is a write of its own: others may see some of them before the rest. What fails is joined
// in the error, as one *Error for each key. The writes go WithoutID, since a store keeps each id in memory. Write changes several keys as one.
func (s *Store) PutAll(ctx context.Context, values map[string]any, options ...Option) error {
	options = append([]Option{WithoutID()}, options...)
	return forEachKey(slices.Collect(maps.Keys(values)), func(key string) error { return s.Put(ctx, key, values[key], options...) })
}

// GetAll reads several keys at a time. Those that do not exist are not in the result. Each is a read of its own; Read has
// keys of one moment.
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

// forEachKey does something with each key, with some at a time.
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
