package suite

import (
	"context"
	"math/rand/v2"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

const (
	soakMemoryMiB = 96
	soakDataMiB   = 384 // more than soakMemoryMiB for each node, also with the most shards
)

// writeDocuments writes the large values of the soak test, and waits until all replicas have them.
func writeDocuments(c *soakCluster, mib int) (*load.Dataset, error) {
	documents := load.NewDataset("document-", mib*(1<<20/coldValueSize), coldValueSize)
	writers := datasetClients{ctx: c.ctx, addresses: c.Addresses, connections: durableClients, writeQuery: "?w=all"}
	if _, err := writers.forKeys("writing documents", allKeys(documents), writeTo(documents)); err != nil {
		return nil, err
	}
	_, err := c.waitForConvergence()
	return documents, err
}

// checkDocuments reads each large value, after the replicas have converged.
func checkDocuments(c *soakCluster, documents *load.Dataset) error {
	readers := datasetClients{ctx: c.ctx, addresses: c.Addresses, connections: defaultClients}
	_, err := readers.forKeys("checking documents", allKeys(documents), checkIn(documents))
	return err
}

// useDocument reads or overwrites a large value. Each belongs to the session of one region.
func (l *soakLoad) useDocument(c soakCaller) {
	key := rand.IntN(l.documents.Len()/soakRegions)*soakRegions + c.region
	store := &documentStore{soakCaller: c}
	var err error
	if rand.IntN(4) == 0 {
		err = l.documents.Write(c.ctx, store, key)
	} else {
		err = l.documents.Check(c.ctx, store, key)
	}
	if err != nil && store.last.err == nil { // a failed call is already in the record
		c.record.reportViolation("%v: %v", store.last, err)
	}
}

// documentStore implements load.Reader and load.Writer with recorded calls.
type documentStore struct {
	soakCaller
	last soakCall
}

func (s *documentStore) Read(_ context.Context, key string) (value string, err error) {
	value, s.last = s.get(key)
	return value, s.last.err
}

func (s *documentStore) Write(_ context.Context, key, value string) error {
	s.last = s.call("Put", key, func(ctx context.Context) error { return s.store.Put(ctx, key, value) })
	return s.last.err
}
