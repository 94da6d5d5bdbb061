package suite

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// startedWatches is the number of watches over which the median time to start is taken.
const startedWatches = 200

// setupWatchStart sets up the benchmark of the time to start a watch of a prefix with one key, beside few and beside
// many other keys. The two nodes take turns, so that other load affects both alike.
func setupWatchStart(sys *systemUnderTest) (roundFunc, error) {
	var addresses [2]string
	for i, others := range [...]float64{10_000, 1_000_000} {
		var err error
		if addresses[i], err = startNodeForWatches(sys, int(others*sys.scale)); err != nil {
			return nil, err
		}
	}
	return func(time.Duration) (roundResult, error) {
		var took [2]latencies
		for key := range startedWatches {
			for i, address := range addresses {
				d, err := timeWatchStart(address, watchedKey(key))
				if err != nil {
					return roundResult{}, err
				}
				took[i] = append(took[i], d)
			}
		}
		var first, median [2]float64
		for i, times := range took {
			first[i] = 1000 * times[0].Seconds()
			slices.Sort(times)
			median[i] = 1000 * times.quantile(0.5).Seconds()
		}
		return roundResult{values: []float64{first[0], first[1], first[1] / first[0], median[0], median[1], median[1] / median[0]}}, nil
	}, nil
}

// startNodeForWatches starts a node in memory that has the watched keys and the given number of others.
func startNodeForWatches(sys *systemUnderTest, others int) (address string, err error) {
	s, err := sys.startCluster(1, 1, false)
	if err != nil {
		return "", err
	}
	c, err := sys.connect(s.Addresses[0])
	if err != nil {
		return "", err
	}
	for key := range startedWatches {
		if err := c.roundTripWithTimeout(rawRequest(http.MethodPut, keysPath+watchedKey(key)+"x", "", putBody)); err != nil {
			return "", err
		}
	}
	return c.address, newKeyspace(others).writeAllKeys([]*rawClient{c})
}

// timeWatchStart returns the time from the request for a watch to the event with its key.
func timeWatchStart(address, prefix string) (time.Duration, error) {
	c, err := connect(address, nil)
	if err != nil {
		return 0, err
	}
	defer c.conn.Close()
	began := time.Now()
	err = c.roundTripWithTimeout(rawRequest(http.MethodGet, listingPath+"?prefix="+prefix, acceptEvents, ""))
	for line := []byte(nil); err == nil && !bytes.Contains(line, []byte(prefix)); {
		line, err = c.reader.ReadSlice('\n')
	}
	if err != nil {
		return 0, fmt.Errorf("cannot start a watch of %s: %w", prefix, err)
	}
	return time.Since(began), nil
}
