package valkeyriestore

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/kvtools/valkeyrie/store"

	"github.com/sequitur-kv/sequitur/client"
)

const defaultLockTTL = 20 * time.Second

type lock struct {
	store *Store
	key   string
	opts  store.LockOptions
	held  atomic.Pointer[client.Lease]
}

// NewLock returns a lock that is not held yet.
func (s *Store) NewLock(_ context.Context, key string, opts *store.LockOptions) (store.Locker, error) {
	l := &lock{store: s, key: key}
	if opts != nil {
		l.opts = *opts
	}
	l.opts.TTL = cmp.Or(l.opts.TTL, defaultLockTTL)
	return l, nil
}

// Lock waits for the lease, and writes the lock's value in the same transaction. The channel is closed when the lease ends.
func (l *lock) Lock(ctx context.Context) (<-chan struct{}, error) {
	// A lease ends with the context that it was acquired with, whereas ctx limits only the wait.
	holding, cancel := context.WithCancel(l.store.open)
	stop := context.AfterFunc(ctx, cancel)
	defer stop()

	var revision client.Revision
	options := []client.Option{client.ReturnRevision(&revision)}
	if l.opts.DeleteOnUnlock {
		options = append(options, client.TTL(l.opts.TTL))
	}
	value := client.Put(valuePrefix+l.key, client.Bytes{Data: l.opts.Value}, options...)
	lease, err := l.store.kv.Acquire(holding, lockPrefix+l.key, "valkeyrie", l.opts.TTL, value)
	if err != nil {
		cancel()
		return nil, err
	}
	l.held.Store(lease)
	if l.opts.DeleteOnUnlock {
		go l.store.keepAlive(lease.Context(), l.key, revision, l.opts.TTL)
	}
	go func() {
		defer cancel()
		select {
		case <-l.opts.RenewLock:
		case <-lease.Context().Done():
		}
	}()
	return lease.Context().Done(), nil
}

// Unlock releases the lease.
func (l *lock) Unlock(ctx context.Context) error {
	lease := l.held.Swap(nil)
	if lease == nil {
		return errors.New("valkeyriestore: the lock is not held")
	}
	if l.opts.DeleteOnUnlock {
		return lease.Release(ctx, client.Delete(valuePrefix+l.key))
	}
	return lease.Release(ctx)
}
