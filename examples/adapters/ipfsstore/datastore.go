// Package ipfsstore implements the Datastore of github.com/ipfs/go-datastore on the Go client. It uses the keys that
// start with a slash, and stores values as client.Bytes.
package ipfsstore

import (
	"context"
	"iter"
	"strings"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/sequitur-kv/sequitur/client"
)

// Datastore has the consistency of its client.
type Datastore struct{ kv *client.Store }

var _ datastore.Batching = (*Datastore)(nil)

// New returns a Datastore that owns kv.
func New(kv *client.Store) *Datastore { return &Datastore{kv: kv} }

// Close closes the client.
func (d *Datastore) Close() error {
	d.kv.Close()
	return nil
}

// Put writes a key.
func (d *Datastore) Put(ctx context.Context, key datastore.Key, value []byte) error {
	return d.kv.Put(ctx, key.String(), client.Bytes{Data: value})
}

// Delete deletes a key, if it exists.
func (d *Datastore) Delete(ctx context.Context, key datastore.Key) error {
	_, err := d.kv.Delete(ctx, key.String())
	return err
}

// Sync does nothing, because a write is on disk when it returns.
func (d *Datastore) Sync(context.Context, datastore.Key) error { return nil }

// Batch returns a batch of any size, which is not atomic.
func (d *Datastore) Batch(context.Context) (datastore.Batch, error) {
	return datastore.NewBasicBatch(d), nil
}

// Get reads a key.
func (d *Datastore) Get(ctx context.Context, key datastore.Key) ([]byte, error) {
	var value client.Bytes
	exists, err := d.kv.Get(ctx, key.String(), &value)
	if err == nil && !exists {
		return nil, datastore.ErrNotFound
	}
	return value.Data, err
}

// Has reports whether a key exists.
func (d *Datastore) Has(ctx context.Context, key datastore.Key) (bool, error) {
	return d.kv.Get(ctx, key.String(), nil)
}

// GetSize returns the size of a key's value.
func (d *Datastore) GetSize(ctx context.Context, key datastore.Key) (int, error) {
	return datastore.GetBackedSize(ctx, d, key)
}

// Query leaves the prefix and an order by key to the cluster, and applies the rest of q as the pages arrive.
func (d *Datastore) Query(ctx context.Context, q query.Query) (query.Results, error) {
	listing := client.Listing{KeysOnly: q.KeysOnly && !q.ReturnsSizes && !q.ReturnExpirations}
	listing.Prefix = strings.TrimSuffix(datastore.NewKey(q.Prefix).String(), "/") + "/"
	rest := q
	if len(q.Orders) > 0 {
		switch q.Orders[0].(type) {
		case query.OrderByKey:
			rest.Orders = nil
		case query.OrderByKeyDescending:
			rest.Orders = nil
			listing.Reverse = true
		}
	}
	next, stop := iter.Pull2(d.kv.List(ctx, listing))
	results := query.ResultsFromIterator(q, query.Iterator{
		Next: func() (query.Result, bool) {
			item, err, ok := next()
			if !ok || err != nil {
				return query.Result{Error: err}, ok
			}
			return resultOf(&item, q.KeysOnly), true
		},
		Close: func() error {
			stop()
			return nil
		},
	})
	return query.NaiveQueryApply(rest, results), nil
}

func resultOf(item *client.Item, keysOnly bool) query.Result {
	entry := query.Entry{Key: item.Key, Expiration: item.Expires, Size: -1}
	if item.Value == nil {
		return query.Result{Entry: entry}
	}
	var value client.Bytes
	err := item.Decode(&value)
	entry.Size = len(value.Data)
	if !keysOnly {
		entry.Value = value.Data
	}
	return query.Result{Entry: entry, Error: err}
}
