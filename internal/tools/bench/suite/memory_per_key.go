package suite

import (
	"cmp"
	"fmt"
	"os"
	"time"
)

// setupMemoryPerKey sets up the benchmark that measures the memory overhead per key, excluding the key and its value.
// The systems run in memory only, so that disk caches are not counted.
func setupMemoryPerKey(sys *systemUnderTest) (roundFunc, error) {
	grow := measureSequiturHeapGrowth
	if sys.column == colRedis {
		grow = measureRedisMemoryGrowth
	}
	return func(time.Duration) (roundResult, error) {
		bytes, err := grow(sys)
		bytes -= new(keyspace).sizeOfKeys(0, sys.keys)
		return roundResult{values: []float64{bytes / float64(sys.keys)}}, err
	}, nil
}

// measureSequiturHeapGrowth returns how much the live heap of one replica grows when the keys are written. Each replica
// accepts a third of the writes.
func measureSequiturHeapGrowth(sys *systemUnderTest) (float64, error) {
	sys.heap = true
	s, err := sys.startCluster(replicas, 1, false)
	if err != nil {
		return 0, err
	}
	var clients []*rawClient
	for _, address := range s.Addresses {
		c, err := sys.connect(address)
		if err != nil {
			return 0, err
		}
		clients = append(clients, c)
	}
	before, err := s.liveHeapBytes()
	if err != nil {
		return 0, err
	}
	keys := newKeyspace(sys.keys)
	if err := keys.writeAllKeys(clients); err != nil {
		return 0, err
	}
	if _, err := s.waitForConvergence(); err != nil {
		return 0, err
	}
	if lost, err := keys.countLostKeys(clients[:1], [][]byte{nil}, os.Stderr); err != nil || lost > 0 {
		return 0, cmp.Or(err, fmt.Errorf("%d keys do not have the value that was written", lost))
	}
	after, err := s.liveHeapBytes()
	return after - before, err
}

// measureRedisMemoryGrowth returns how much the allocated memory of Redis grows when the keys are written.
func measureRedisMemoryGrowth(sys *systemUnderTest) (float64, error) {
	c, _, err := sys.startRedis(false)
	if err != nil {
		return 0, err
	}
	used := func() (float64, error) {
		if err := c.roundTripWithTimeout(encodeRedisCommand("INFO", "memory")); err != nil {
			return 0, err
		}
		return parseNumberAfterPrefix("used_memory:", c.body)
	}
	before, err := used()
	if err != nil {
		return 0, err
	}
	for first := 0; first < sys.keys; first += pipelineDepth {
		set := []string{"MSET"}
		for key := first; key < min(sys.keys, first+pipelineDepth); key++ {
			set = append(set, keyName(key), valueForWrite(key, 0))
		}
		if err := c.roundTripWithTimeout(encodeRedisCommand(set...)); err != nil {
			return 0, err
		}
	}
	after, err := used()
	return after - before, err
}
