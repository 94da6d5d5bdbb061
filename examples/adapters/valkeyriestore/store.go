// Package valkeyriestore implements the Store of github.com/kvtools/valkeyrie on the Go client. Values are stored as
// client.Bytes, the LastIndex of a pair is the key's revision, and locks are leases.
package valkeyriestore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kvtools/valkeyrie/store"

	"github.com/sequitur-kv/sequitur/client"
)

// A key can have both a value and a lock, so they are stored apart.
const (
	valuePrefix = "valkeyrie/values/"
	lockPrefix  = "valkeyrie/locks/"
)

// Store is a valkeyrie backend.
type Store struct {
	kv     *client.Store
	open   context.Context // ends with Close
	cancel context.CancelFunc
}

var _ store.Store = (*Store)(nil)

// New returns a Store for a cluster. It sets config.Consistency to Strong, because only commands have unique revisions.
func New(config client.Config) (*Store, error) {
	config.Consistency = client.Strong
	kv, err := client.New(config)
	if err != nil {
		return nil, err
	}
	open, cancel := context.WithCancel(context.Background())
	return &Store{kv: kv, open: open, cancel: cancel}, nil
}

// Close ends all watches, and stops renewing locks and keys.
func (s *Store) Close() error {
	s.cancel()
	s.kv.Close()
	return nil
}

// forRead makes a read causal instead of linearizable if its options allow that.
func forRead(ctx context.Context, opts *store.ReadOptions) context.Context {
	if opts != nil && !opts.Consistent {
		return client.WithConsistency(ctx, client.Available)
	}
	return ctx
}

func prefixOf(directory string) string { return strings.TrimSuffix(valuePrefix+directory, "/") + "/" }

func newPair(key string, value []byte, revision client.Revision) (*store.KVPair, error) {
	index, err := strconv.ParseUint(string(revision), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("valkeyriestore: key %q has no revision", key)
	}
	return &store.KVPair{Key: key, Value: value, LastIndex: index}, nil
}

func decodePair(entry client.Entry, revision client.Revision) (*store.KVPair, error) {
	var value client.Bytes
	if err := entry.Decode(&value); err != nil {
		return nil, err
	}
	return newPair(strings.TrimPrefix(entry.Key, valuePrefix), value.Data, revision)
}

// Get reads a key.
func (s *Store) Get(ctx context.Context, key string, opts *store.ReadOptions) (*store.KVPair, error) {
	item, exists, err := s.kv.GetItem(forRead(ctx, opts), valuePrefix+key)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, store.ErrKeyNotFound
	}
	return decodePair(item.Entry, item.Revision)
}

// Exists reports whether a key exists.
func (s *Store) Exists(ctx context.Context, key string, opts *store.ReadOptions) (bool, error) {
	return s.kv.Get(forRead(ctx, opts), valuePrefix+key, nil)
}

// List returns the keys at any depth below a directory. An empty directory exists only if it is a key itself.
func (s *Store) List(ctx context.Context, directory string, opts *store.ReadOptions) (pairs []*store.KVPair, err error) {
	below := client.Range{Prefix: prefixOf(directory), After: prefixOf(directory)}
	for item, err := range s.kv.List(forRead(ctx, opts), client.Listing{Range: below}) {
		if err != nil {
			return nil, err
		}
		pair, err := decodePair(item.Entry, item.Revision)
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, pair)
	}
	if len(pairs) == 0 {
		_, err = s.Get(ctx, directory, opts)
	}
	return pairs, err
}

// Put writes a key. With KeepAlive, each renewal raises its LastIndex.
func (s *Store) Put(ctx context.Context, key string, value []byte, opts *store.WriteOptions) error {
	_, err := s.put(ctx, key, value, opts, client.Option{})
	return err
}

func (s *Store) put(ctx context.Context, key string, value []byte, opts *store.WriteOptions, when client.Option) (client.Revision, error) {
	var revision client.Revision
	options := []client.Option{when, client.ReturnRevision(&revision)}
	expires := opts != nil && opts.TTL > 0
	if expires {
		options = append(options, client.TTL(opts.TTL))
	}
	err := s.kv.Put(ctx, valuePrefix+key, client.Bytes{Data: value}, options...)
	if err == nil && expires && opts.KeepAlive {
		go s.keepAlive(s.open, key, revision, opts.TTL)
	}
	return revision, err
}

// keepAlive renews a key until ctx ends, or the key no longer has the revision of the last renewal.
func (s *Store) keepAlive(ctx context.Context, key string, revision client.Revision, ttl time.Duration) {
	id := client.IdempotencyKey(rand.Text()) // a renewal with an unknown outcome is repeated, to learn its revision
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(max(ttl, time.Second) / 3):
		}
		var renewed client.Revision
		_, err := s.kv.Touch(ctx, valuePrefix+key, ttl, id, client.IfRevision(revision), client.ReturnRevision(&renewed))
		if errors.Is(err, client.NotMet) {
			return
		}
		if err == nil {
			revision = renewed
			id = client.IdempotencyKey(rand.Text())
		}
	}
}

// Delete deletes a key, which must exist.
func (s *Store) Delete(ctx context.Context, key string) error {
	existed, err := s.kv.Delete(ctx, valuePrefix+key)
	if err == nil && !existed {
		return store.ErrKeyNotFound
	}
	return err
}

// DeleteTree deletes the keys below a directory. It is not atomic.
func (s *Store) DeleteTree(ctx context.Context, directory string) error {
	_, err := s.kv.DeletePrefix(ctx, prefixOf(directory))
	return err
}

// AtomicPut writes a key if it has not been written since previous was read, or if it is missing and previous is nil.
func (s *Store) AtomicPut(
	ctx context.Context, key string, value []byte, previous *store.KVPair, opts *store.WriteOptions,
) (bool, *store.KVPair, error) {
	revision, err := s.put(ctx, key, value, opts, ifUnchanged(previous))
	if err != nil {
		return false, nil, translateConflict(err, previous)
	}
	pair, err := newPair(key, value, revision)
	return true, pair, err
}

// AtomicDelete deletes a key if it has not been written since previous was read.
func (s *Store) AtomicDelete(ctx context.Context, key string, previous *store.KVPair) (bool, error) {
	if previous == nil || previous.LastIndex == 0 {
		return false, store.ErrPreviousNotSpecified
	}
	_, err := s.kv.Delete(ctx, valuePrefix+key, ifUnchanged(previous))
	return err == nil, translateConflict(err, previous)
}

func ifUnchanged(previous *store.KVPair) client.Option {
	if previous == nil || previous.LastIndex == 0 { // Watch sends such a pair for a missing key
		return client.IfAbsent()
	}
	return client.IfRevision(client.Revision(strconv.FormatUint(previous.LastIndex, 10)))
}

func translateConflict(err error, previous *store.KVPair) error {
	failure, ok := errors.AsType[*client.Error](err)
	switch {
	case !ok || failure.Code != client.NotMet:
		return err
	case previous == nil:
		return store.ErrKeyExists
	case failure.Value == "":
		return store.ErrKeyNotFound
	default:
		return store.ErrKeyModified
	}
}
