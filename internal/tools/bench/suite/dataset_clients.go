package suite

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// refusalPatience is how long a write is retried after 503. A node can take 5 s to notice that it has memory again.
const refusalPatience = 7 * time.Second

// errRefused is the error of a write that got 503 for refusalPatience.
var errRefused = errors.New("the node keeps refusing the write")

// rawStore reads and writes with plain requests on one connection, for values that need no escaping.
type rawStore struct {
	*rawClient
	writeQuery string // appended to the path of each write
	refused    int    // responses with 503 to writes that have succeeded later
}

func (s *rawStore) Read(_ context.Context, key string) (string, error) {
	if err := s.roundTripWithTimeout(rawRequest(http.MethodGet, keysPath+key, "", "")); err != nil {
		return "", err
	}
	return load.ValueOf(s.body), nil
}

func (s *rawStore) Write(_ context.Context, key, value string) error {
	request := rawRequest(http.MethodPut, keysPath+key+s.writeQuery, "", `{"value":"`+value+`"}`)
	begin := time.Now()
	for refused := 0; ; refused++ {
		err := s.roundTripWithTimeout(request)
		if s.status != http.StatusServiceUnavailable {
			s.refused += refused
			return err
		}
		if time.Since(begin) > refusalPatience {
			return fmt.Errorf("%w: %w", errRefused, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// datasetOperation writes or checks a key of a load.Dataset.
type datasetOperation func(ctx context.Context, store *rawStore, key int) error

func writeTo(data *load.Dataset) datasetOperation {
	return func(ctx context.Context, store *rawStore, key int) error { return data.Write(ctx, store, key) }
}

func checkIn(data *load.Dataset) datasetOperation {
	return func(ctx context.Context, store *rawStore, key int) error { return data.Check(ctx, store, key) }
}

// datasetClients sends the requests for a load.Dataset.
type datasetClients struct {
	ctx         context.Context
	addresses   []string
	connections int
	writeQuery  string
	refused     int // the sum of rawStore.refused
}

// withStores calls fn with new connections, since the nodes may have restarted.
func (c *datasetClients) withStores(fn func([]*rawStore) error) error {
	var stores []*rawStore
	defer func() {
		for _, s := range stores {
			c.refused += s.refused
			s.conn.Close()
		}
	}()
	for i := range c.connections {
		conn, err := connect(c.addresses[i%len(c.addresses)], nil)
		if err != nil {
			return err
		}
		stores = append(stores, &rawStore{rawClient: conn, writeQuery: c.writeQuery})
	}
	return fn(stores)
}

// forKeys calls operation for each of the keys, and returns the number of calls that have succeeded. It prints its
// progress under the given title.
func (c *datasetClients) forKeys(title string, keys []int, operation datasetOperation) (done int, err error) {
	err = c.withStores(func(stores []*rawStore) error {
		done, err = load.WithProgress(os.Stderr, title, len(stores), len(keys), func(client, n int) error {
			return operation(c.ctx, stores[client], keys[n])
		})
		return err
	})
	return done, err
}

// allKeys returns the keys of a dataset in ascending order.
func allKeys(data *load.Dataset) []int {
	keys := make([]int, data.Len())
	for i := range keys {
		keys[i] = i
	}
	return keys
}

// sampleKeys returns one in n of the keys below count, in a random order that is the same for every system.
func sampleKeys(count, n int) []int {
	return rand.New(rand.NewPCG(1, uint64(n))).Perm(count)[:(count+n-1)/n]
}
