package main

import (
	"fmt"
	"slices"
	"time"
)

// throughputBench is a row in which connections to one process send one kind of request as fast as they can.
type throughputBench struct {
	workload    string
	connections int
	durable     bool
}

func (f throughputBench) writes() bool { return f.workload == "PUT" }

func (f throughputBench) setup(e *system) (roundFunc, error) {
	switch e.column {
	case colCeiling:
		s := &cluster{ctx: e.ctx}
		e.onCleanup(func() { _ = s.stop() }) // fails only if the process has already exited
		address, err := s.startCeiling()
		if err != nil {
			return nil, err
		}
		e.processes = append(e.processes, s.ceiling)
		return f.newRound(e, address, [][]byte{rawRequest("GET", keysPath+"key", "", "")}, plainValue, nil)
	case colEtcd:
		return f.atEtcd(e)
	case colRedis:
		return f.atRedis(e)
	default:
		return f.atStore(e)
	}
}

// newRound returns a round that sends requests to address. Every response must contain want.
func (f throughputBench) newRound(e *system, address string, requests [][]byte, want string, readResponse func(*client) error) (roundFunc, error) {
	l, err := dial(address, f.connections, nil)
	if err != nil {
		return nil, err
	}
	e.onCleanup(l.close)
	l.want = []byte(want)
	for _, c := range l.clients {
		c.readResponse = readResponse
	}
	return func(length time.Duration) (outcome, error) {
		t, err := l.count(requests, length)
		return t.outcome(), err
	}, nil
}

func (f throughputBench) atStore(e *system) (roundFunc, error) {
	s, err := e.startCluster(ceilingNodes, ceilingShards, f.durable)
	if err != nil {
		return nil, err
	}
	all, err := workloads(s, min(keyCount, e.keys))
	if err != nil {
		return nil, err
	}
	if _, err := s.settle(); err != nil { // any replica may serve a forwarded read
		return nil, err
	}
	requests := all[slices.IndexFunc(all, func(w workload) bool { return w.name == f.workload })].requests
	if !f.writes() {
		return f.newRound(e, s.addresses[0], requests, plainValue, nil)
	}
	next, err := f.newRound(e, s.addresses[0], requests, `"replaced":true`, nil)
	return s.checkReplicated(next), err
}

// checkReplicated wraps a round so that it fails unless all replicas apply at least as many new writes as were
// acknowledged.
func (s *cluster) checkReplicated(next roundFunc) roundFunc {
	return func(length time.Duration) (outcome, error) {
		before, err := s.status(s.addresses[0])
		if err != nil {
			return outcome{}, err
		}
		out, err := next(length)
		if err != nil {
			return out, err
		}
		if _, err := s.settle(); err != nil {
			return out, err
		}
		after, err := s.status(s.addresses[0])
		if made := after.writes() - before.writes(); err == nil && made < uint64(out.done) {
			err = fmt.Errorf("%d writes were acknowledged, but %d were applied", out.done, made)
		}
		return out, err
	}
}

// atEtcd sends requests to the leader, because a follower would forward writes. Reads are serializable so that, like
// Sequitur's, they need no quorum.
func (f throughputBench) atEtcd(e *system) (roundFunc, error) {
	members, err := e.startEtcd()
	if err != nil {
		return nil, err
	}
	leader := members[0]
	keys := make([]string, min(keyCount, e.keys))
	for i := range keys {
		keys[i] = fmt.Sprintf("key-%d", i)
	}
	if err := parallel(f.connections, func(client int) (err error) {
		for i := client; i < len(keys) && err == nil; i += f.connections {
			err = leader.put(keys[i], plainValue)
		}
		return err
	}); err != nil {
		return nil, err
	}
	return func(length time.Duration) (outcome, error) {
		t, err := repeat(f.connections, length, func(client, n int) (bool, error) {
			key := keys[(client*len(keys)/f.connections+n)%len(keys)]
			if f.writes() {
				return true, leader.put(key, plainValue)
			}
			pair, err := leader.get(key, true)
			if err == nil && pair.value != plainValue {
				err = fmt.Errorf("%s has the value %q", key, pair.value)
			}
			return true, err
		})
		return t.outcome(), err
	}, nil
}

// atRedis sends requests to one process without replicas.
func (f throughputBench) atRedis(e *system) (roundFunc, error) {
	c, address, err := e.startRedis(f.durable)
	if err != nil {
		return nil, err
	}
	var gets, sets [][]byte
	for i := range min(keyCount, e.keys) {
		key := fmt.Sprintf("key-%d", i)
		gets, sets = append(gets, redisCommand("GET", key)), append(sets, redisCommand("SET", key, plainValue))
	}
	if f.writes() {
		return f.newRound(e, address, sets, "OK", readRedis)
	}
	for _, set := range sets {
		if err := c.exchange(set); err != nil {
			return nil, err
		}
	}
	return f.newRound(e, address, gets, plainValue, readRedis)
}
