package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"time"
)

// setupMemory sets up the row that measures the memory overhead per key, excluding the key and its value. The systems
// run in memory only, so that disk caches are not counted.
func setupMemory(e *system) (roundFunc, error) {
	grow := growStore
	if e.column == colRedis {
		grow = growRedis
	}
	return func(time.Duration) (outcome, error) {
		bytes, err := grow(e)
		for key := range e.keys {
			bytes -= float64(len(keyPath(key)) - len(keysPath) + len(valueOf(key, 0)))
		}
		return outcome{values: []float64{bytes / float64(e.keys)}}, err
	}, nil
}

// growStore returns how much the live heap of one replica grows when the keys are written. Each replica accepts a
// third of the writes.
func growStore(e *system) (float64, error) {
	e.heap = true
	s, err := e.startCluster(replicas, 1, false)
	if err != nil {
		return 0, err
	}
	var clients []*client
	for _, address := range s.addresses {
		c, err := e.connect(address)
		if err != nil {
			return 0, err
		}
		clients = append(clients, c)
	}
	before, err := s.liveHeap()
	if err != nil {
		return 0, err
	}
	keys := newKeyspace(e.keys)
	if err := keys.load(clients); err != nil {
		return 0, err
	}
	if _, err := s.settle(); err != nil {
		return 0, err
	}
	if lost, err := keys.countLost(clients[:1], [][]byte{nil}, os.Stderr); err != nil || lost > 0 {
		return 0, cmp.Or(err, fmt.Errorf("%d keys are lost", lost))
	}
	after, err := s.liveHeap()
	return after - before, err
}

// growRedis returns how much the allocated memory of Redis grows when the keys are written.
func growRedis(e *system) (float64, error) {
	c, _, err := e.startRedis(false)
	if err != nil {
		return 0, err
	}
	used := func() (float64, error) {
		if err := c.do(redisCommand("INFO", "memory")); err != nil {
			return 0, err
		}
		return numberAfter("used_memory:", c.body)
	}
	before, err := used()
	if err != nil {
		return 0, err
	}
	for first := 0; first < e.keys; first += pipelined {
		set := []string{"MSET"}
		for key := first; key < min(e.keys, first+pipelined); key++ {
			set = append(set, strings.TrimPrefix(keyPath(key), keysPath), valueOf(key, 0))
		}
		if err := c.do(redisCommand(set...)); err != nil {
			return 0, err
		}
	}
	after, err := used()
	return after - before, err
}
