package suite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// The cluster size and the performance targets for the benchmark that deletes keys.
const (
	deletionsNodes             = 4
	deletionsShards            = 2
	maxHeapGrowth              = 1.15 // live heap after tombstone collection, divided by the initial one
	maxTombstoneCollectionTime = 30 * time.Second
	mebibyte                   = 1 << 20
)

// benchTombstoneCollection writes and deletes as many keys as the cluster already has, and measures how soon their
// tombstones and memory are freed.
func benchTombstoneCollection(o options, w io.Writer) error {
	return withPopulatedCluster(o, deletionsNodes, deletionsShards, func(s *cluster, _ *keyspace, clients []*rawClient) error {
		return measureTombstoneCollection(o, s, clients, w)
	})
}

func measureTombstoneCollection(o options, s *cluster, clients []*rawClient, w io.Writer) error {
	before, err := s.liveHeapBytes()
	if err != nil {
		return err
	}
	succeeded := func(_ int, _ *rawClient, err error) error { return err }
	others := newKeyspace(o.keys) // a second set of keys
	put := func(key int) []byte { return others.putRequest(o.keys+key, 0, nil) }
	remove := func(key int) []byte {
		return rawRequest("DELETE", keyPath(o.keys+key), "", "")
	}
	if err = errors.Join(others.requestEveryKey(clients, put, succeeded), others.requestEveryKey(clients, remove, succeeded)); err != nil {
		return err
	}
	begin := time.Now()
	var left uint64
	full, err := s.liveHeapBytes()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(s.ctx, 10*maxTombstoneCollectionTime)
	defer cancel()
	_ = poll.Wait(ctx, func() error { // the report includes what is left after a timeout
		if left, err = s.countTombstones(); err == nil && left > 0 {
			return errors.New("tombstones are left")
		}
		return nil
	})
	took := time.Since(begin)
	after, heapErr := s.liveHeapBytes()
	if err = errors.Join(err, heapErr); err != nil {
		return err
	}
	fmt.Fprintf(w, "%d nodes on %d CPUs hold %d keys; the same number of additional keys was written and then deleted\n",
		deletionsNodes, runtime.NumCPU(), o.keys)
	fmt.Fprintf(w, "tombstone collection took %.1f s after the last deletion (%d tombstones left; target %v)\n",
		took.Seconds(), left, maxTombstoneCollectionTime)
	fmt.Fprintf(w, "live heap of a node: %.0f MiB before, %.0f MiB after the deletions, %.0f MiB after collection, %.2f times the initial size (target %.2f)\n",
		before/mebibyte, full/mebibyte, after/mebibyte, after/before, maxHeapGrowth)
	return errIfTargetMissed(left > 0 || took > maxTombstoneCollectionTime || after > maxHeapGrowth*before)
}

// countTombstones returns the total number of tombstones on all nodes.
func (s *cluster) countTombstones() (n uint64, err error) {
	for _, address := range s.Addresses {
		st, err := s.fetchStatus(address)
		if err != nil {
			return 0, err
		}
		n += st.Tombstones
	}
	return n, nil
}

// liveHeapBytes returns the first node's heap size in bytes, after garbage collection.
func (s *cluster) liveHeapBytes() (bytes float64, err error) {
	var text []byte
	for range 2 { // a sync.Pool is only emptied by the second collection
		if _, text, err = s.sendRequest(http.MethodGet, s.debug, "/debug/pprof/heap?gc=1&debug=1", ""); err != nil {
			return 0, err
		}
	}
	return parseNumberAfterPrefix("# HeapAlloc = ", text)
}

// parseNumberAfterPrefix parses the number in the first line that starts with prefix.
func parseNumberAfterPrefix(prefix string, text []byte) (float64, error) {
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, prefix); ok {
			return strconv.ParseFloat(strings.TrimSpace(value), 64)
		}
	}
	return 0, fmt.Errorf("no line of the response begins with %q", prefix)
}
