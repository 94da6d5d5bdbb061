//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// startDefaultClient starts a Go client with default settings, which chooses its nodes itself. No call may fail, and
// each must be applied once.
func (l *upgradeLoad) startDefaultClient() {
	l.t.Helper()
	store, err := client.New(client.Config{Nodes: l.Addresses, Patience: time.Minute})
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(store.Close)
	ctx := context.WithoutCancel(l.t.Context()) // a call in flight completes when the load stops
	l.rounds = l.repeat(func(n int) error { return useDefaultClient(ctx, store, int64(n)+1) })
}

// useDefaultClient makes one call of each kind. n numbers these rounds from 1.
func useDefaultClient(ctx context.Context, store *client.Store, n int64) error {
	key, committed := fmt.Sprint("client/", n%16), false
	if err := store.Put(ctx, key, n, client.Committed(&committed)); err != nil || !committed {
		return fmt.Errorf("put of %s, committed: %t: %w", key, committed, err)
	}
	if sum, err := store.Add(ctx, "client-sum", 1); err != nil || sum != n {
		return fmt.Errorf("addition %d gives %d: %w", n, sum, err)
	}
	lease, err := store.TryAcquire(ctx, "client-lease", n, time.Hour)
	if err != nil {
		return err
	}
	var value int64
	if _, err := store.Get(ctx, key, &value); err != nil || value != n {
		return fmt.Errorf("%s is %d, want %d: %w", key, value, n, err)
	}
	if err := lease.Release(ctx); err != nil {
		return err
	}
	if existed, err := store.Delete(ctx, key); err != nil || !existed {
		return fmt.Errorf("deletion of %s, existed: %t: %w", key, existed, err)
	}
	keys, errMissing := []string{key}, errors.New("missing")
	for i := range 100 { // too long for a short URL
		keys = append(keys, fmt.Sprintf("client-%040d", i))
	}
	_, err = store.Transact(ctx, keys, func(read map[string]client.Entry) ([]client.Part, error) {
		if len(read) > 0 {
			return nil, fmt.Errorf("found %v", read)
		}
		return nil, errMissing
	})
	if !errors.Is(err, errMissing) {
		return fmt.Errorf("transaction after the deletion of %s: %w", key, err)
	}
	return nil
}
