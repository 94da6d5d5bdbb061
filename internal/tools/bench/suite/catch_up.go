package suite

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// The outage and the load of the row "return".
const (
	outage      = time.Minute
	writerShare = 1.0 / 3                // of the link
	allowedLag  = 500 * time.Millisecond // a node has caught up once it lacks only the writes of this period

	// A writer's latency includes the wait for its own earlier requests. With few writers, requests that each take 15 ms
	// would add up to a backlog of seconds in the load generator, so each has 60 ms until its next one is due.
	returnWriters = 256
)

// measureReturn kills a node in another region, and restarts it after an outage, while clients write new keys at a
// fixed rate. It returns the seconds until the node has caught up, their ratio to the backlog divided by the link's
// spare capacity, and the 99th percentile of the writers' latency in milliseconds before and after the restart.
func measureReturn(sys *systemUnderTest) ([]float64, error) {
	const far = 2
	keys := &keyspace{valueSize: largeValueSize}
	s, clients, err := sys.startPopulatedCluster(keys, true, 0, 0, 1)
	if err != nil {
		return nil, err
	}
	for len(clients) < returnWriters {
		more, err := s.connectClients(0)
		if err != nil {
			return nil, err
		}
		clients = append(clients, more...)
	}
	s.network.Connect(regionLink)
	s.Nodes[far].Kill()
	rate := writerShare * regionLink.Rate / keys.sizeOfKeys(1e5, 1e5+1)
	var written atomic.Int64
	load := newSessions(keys, clients, int(rate), os.Stderr)
	load.start(func(i int, _ *rand.Rand) (bool, error) {
		return true, clients[i].roundTripWithTimeout(keys.putRequest(int(written.Add(1)-1), 0, nil))
	})
	select {
	case <-time.After(time.Duration(sys.scale * float64(outage))):
	case <-sys.ctx.Done():
	}
	missed := int(written.Load())
	returned := load.elapsed()
	if err = s.start(far); err == nil {
		err = waitUntilNil(sys.ctx, func() error {
			st, err := s.readyStatus(far)
			if lag := written.Load() - int64(st.Keys); err == nil && float64(lag) > rate*allowedLag.Seconds() {
				err = fmt.Errorf("the node missed %d writes, and is %d behind", missed, lag)
			}
			return err
		})
	}
	total := int(written.Load())
	caughtUp := load.elapsed()
	samples := load.stopAndCollectSamples()
	took := (caughtUp - returned).Seconds()
	switch due := rate * (caughtUp - allowedLag).Seconds(); {
	case err != nil:
		return nil, err
	case load.failed.Load() > 0:
		return nil, fmt.Errorf("%d writes failed", load.failed.Load())
	case sys.scale >= 1 && float64(total) < 0.9*due:
		return nil, fmt.Errorf("the writers sent only %d of %.0f writes", total, due)
	}
	allowed := keys.sizeOfKeys(0, missed) / (regionLink.Rate - keys.sizeOfKeys(missed, total)/took)
	slowest := func(from, to time.Duration) float64 {
		return latenciesBetween(samples, from, to, true).quantile(0.99).Seconds() * 1000
	}
	return []float64{took, took / allowed, slowest(0, returned), slowest(returned, caughtUp)}, s.waitForKeys(int(written.Load()))
}

// smallValueSize is the size of the values in the rows that depend on the number of keys.
const smallValueSize = 100

// measureCatchUpMemory returns the live memory of a catch-up beyond the data, in MiB, for two numbers of keys.
func measureCatchUpMemory(sys *systemUnderTest) (mebibytes []float64, err error) {
	// A concurrent collection would count everything that is allocated while it runs, which is longer for more keys.
	sys.env = []string{"GODEBUG=gcstoptheworld=1", "GOGC=100"}
	for _, keys := range []int{100_000, 1_000_000} {
		extra, err := measureMemoryOfCatchUp(sys, sys.scaled(keys))
		if err != nil {
			return nil, err
		}
		mebibytes = append(mebibytes, extra/mebibyte)
	}
	return mebibytes, nil
}

// measureMemoryOfCatchUp overwrites all keys while one of two nodes is cut off, so that the data does not grow. It
// returns by how many bytes the live heap of either node exceeds, during the catch-up, its sizes before and after.
func measureMemoryOfCatchUp(sys *systemUnderTest, count int) (extra float64, err error) {
	keys := newKeyspace(count)
	keys.valueSize = smallValueSize
	s, clients, err := sys.startPopulatedCluster(keys, false, 0, 1)
	if err != nil {
		return 0, err
	}
	defer s.stop()
	if err := s.overwriteWhileCut(keys, clients); err != nil {
		return 0, err
	}
	var data, peak [2]float64
	measureData := func(i int) error {
		live, err := s.idleHeapBytes(i)
		data[i] = max(data[i], live)
		return err
	}
	if err := load.Concurrently(len(data), measureData); err != nil {
		return 0, err
	}
	s.network.Connect(regionLink)
	var over atomic.Bool
	sampled := make(chan error, 1)
	go func() {
		sampled <- load.Concurrently(len(peak), func(i int) error {
			for !over.Load() {
				begin := time.Now()
				live, err := s.markedHeapBytes(i)
				if err != nil {
					return err
				}
				peak[i] = max(peak[i], live)
				time.Sleep(3 * time.Since(begin)) // the transfer regains its speed
			}
			return nil
		})
	}()
	err = s.waitForKeys(count)
	over.Store(true)
	if err = cmp.Or(err, <-sampled, load.Concurrently(len(data), measureData)); err != nil {
		return 0, err
	}
	fmt.Fprintf(os.Stderr, "%d keys: the source has %.0f MiB and at most %.0f, the receiver %.0f MiB and at most %.0f\n",
		count, data[0]/mebibyte, peak[0]/mebibyte, data[1]/mebibyte, peak[1]/mebibyte)
	return max(0, peak[0]-data[0], peak[1]-data[1]), s.checkValues(1, keys)
}

// markedHeapBytes runs a garbage collection at node i, and returns the bytes that it found live. Unlike the heap size,
// they include nothing that was allocated afterwards.
func (s *relayedCluster) markedHeapBytes(i int) (float64, error) {
	_, text, err := s.sendRequest(http.MethodGet, s.profiles[i], "/debug/pprof/heap?gc=1&debug=1", "")
	if err != nil {
		return 0, err
	}
	goal, err := parseNumberAfterPrefix("# NextGC = ", text)
	return goal / 2, err // GOGC is 100
}

// idleHeapBytes is markedHeapBytes after an additional collection, which empties the pools of buffers.
func (s *relayedCluster) idleHeapBytes(i int) (float64, error) {
	if _, err := s.markedHeapBytes(i); err != nil {
		return 0, err
	}
	return s.markedHeapBytes(i)
}
