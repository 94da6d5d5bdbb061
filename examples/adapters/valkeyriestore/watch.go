package valkeyriestore

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/kvtools/valkeyrie/store"

	"github.com/sequitur-kv/sequitur/client"
)

// Watch sends the current pair of a key, and then each newer one. The pair of a missing key has no value.
func (s *Store) Watch(ctx context.Context, key string, _ *store.ReadOptions) (<-chan *store.KVPair, error) {
	return watch(ctx, s, client.WatchConfig{Keys: []string{valuePrefix + key}}, func(state map[string]store.KVPair) *store.KVPair {
		pair := state[valuePrefix+key]
		pair.Key = key
		return &pair
	})
}

// WatchTree sends the pairs below a directory, at first and after each change.
func (s *Store) WatchTree(ctx context.Context, directory string, _ *store.ReadOptions) (<-chan []*store.KVPair, error) {
	prefix := prefixOf(directory)
	return watch(ctx, s, client.WatchConfig{Prefix: prefix}, func(state map[string]store.KVPair) []*store.KVPair {
		pairs := []*store.KVPair{}
		for _, key := range slices.Sorted(maps.Keys(state)) {
			if key != prefix {
				pairs = append(pairs, new(state[key]))
			}
		}
		return pairs
	})
}

// watch sends an event for each state of the watched keys. It returns once it has the first. The channel is closed when
// ctx ends, the store is closed, or the watch fails.
func watch[T any](ctx context.Context, s *Store, config client.WatchConfig, event func(map[string]store.KVPair) T) (<-chan T, error) {
	events := make(chan T)
	started := make(chan struct{})
	start := sync.OnceFunc(func() { close(started) })
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(s.open, func() { cancel(nil) })
	go func() {
		defer close(events)
		defer stop()
		cancel(s.follow(ctx, config, func(state map[string]store.KVPair) {
			start()
			select {
			case events <- event(state):
			case <-ctx.Done():
			}
		}))
	}()
	select {
	case <-started:
		return events, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// follow keeps a copy of the watched keys, and calls changed after each step.
func (s *Store) follow(ctx context.Context, config client.WatchConfig, changed func(map[string]store.KVPair)) error {
	config.Revisions = true
	watcher := s.kv.NewWatcher(config)
	state := make(map[string]store.KVPair)
	for step, err := range watcher.Steps(ctx) {
		if err != nil {
			return err
		}
		if step.All {
			clear(state)
		}
		revisions := watcher.StepRevisions()
		for i, change := range step.Changes {
			if change.Deleted {
				delete(state, change.Key)
				continue
			}
			pair, err := decodePair(change.Entry, revisions[i])
			if err != nil {
				return err
			}
			state[change.Key] = *pair
		}
		changed(state)
	}
	return nil
}
