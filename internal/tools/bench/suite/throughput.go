package suite

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// throughputBench is the benchmark in which many connections to one process send one kind of request as fast as they
// can.
type throughputBench struct {
	workload    string
	connections int
	durable     bool
}

func (b throughputBench) isWriteWorkload() bool { return b.workload == "PUT" }

func (b throughputBench) setup(sys *systemUnderTest) (roundFunc, error) {
	switch sys.column {
	case colCeiling:
		s := &cluster{ctx: sys.ctx}
		sys.onCleanup(s.stop)
		address, err := s.startTrivialHTTPServer()
		if err != nil {
			return nil, err
		}
		sys.processes = append(sys.processes, s.ceiling)
		return b.newRoundFunc(sys, address, [][]byte{rawRequest("GET", keysPath+"key", "", "")}, plainValue, nil)
	case colEtcd:
		return b.setupEtcd(sys)
	case colRedis:
		return b.setupRedis(sys)
	default:
		return b.setupSequitur(sys)
	}
}

// newRoundFunc connects to address, and returns a function that measures the throughput of the given requests for one
// round. Every response must contain the text want.
func (b throughputBench) newRoundFunc(sys *systemUnderTest, address string, requests [][]byte, want string, readResponse func(*rawClient) error) (roundFunc, error) {
	l, err := dialLoadGenerator(address, b.connections, nil)
	if err != nil {
		return nil, err
	}
	sys.onCleanup(l.close)
	l.want = []byte(want)
	for _, c := range l.clients {
		c.readResponse = readResponse
	}
	return func(length time.Duration) (roundResult, error) {
		t, err := l.countResponses(requests, length)
		return throughputResult(t), err
	}, nil
}

func (b throughputBench) setupSequitur(sys *systemUnderTest) (roundFunc, error) {
	s, err := sys.startCluster(throughputNodes, throughputShards, b.durable)
	if err != nil {
		return nil, err
	}
	all, err := prepareWorkloads(s, min(keyCount, sys.keys))
	if err != nil {
		return nil, err
	}
	if _, err := s.waitForConvergence(); err != nil { // any replica may serve a forwarded read
		return nil, err
	}
	requests := all[slices.IndexFunc(all, func(w workload) bool { return w.name == b.workload })].requests
	if !b.isWriteWorkload() {
		return b.newRoundFunc(sys, s.Addresses[0], requests, plainValue, nil)
	}
	next, err := b.newRoundFunc(sys, s.Addresses[0], requests, `"replaced":true`, nil)
	return s.withReplicationCheck(next), err
}

// withReplicationCheck wraps next, which runs one benchmark round. The wrapper returns an error unless every replica
// has applied at least as many writes during the round as were acknowledged to clients.
func (s *cluster) withReplicationCheck(next roundFunc) roundFunc {
	return func(length time.Duration) (roundResult, error) {
		before, err := s.fetchStatus(s.Addresses[0])
		if err != nil {
			return roundResult{}, err
		}
		out, err := next(length)
		if err != nil {
			return out, err
		}
		if _, err := s.waitForConvergence(); err != nil {
			return out, err
		}
		after, err := s.fetchStatus(s.Addresses[0])
		if made := after.appliedWriteCount() - before.appliedWriteCount(); err == nil && made < uint64(out.done) {
			err = fmt.Errorf("%d writes were acknowledged, but %d were applied", out.done, made)
		}
		return out, err
	}
}

// setupEtcd starts etcd and returns the function that runs a round. Requests go to the leader, because a follower would
// forward writes. Reads are serializable so that, like Sequitur's, they need no quorum.
func (b throughputBench) setupEtcd(sys *systemUnderTest) (roundFunc, error) {
	members, err := sys.startEtcd()
	if err != nil {
		return nil, err
	}
	leader := members[0]
	keys := make([]string, min(keyCount, sys.keys))
	for i := range keys {
		keys[i] = fmt.Sprintf("key-%d", i)
	}
	if err := load.Concurrently(b.connections, func(client int) (err error) {
		for i := client; i < len(keys) && err == nil; i += b.connections {
			err = leader.put(keys[i], plainValue)
		}
		return err
	}); err != nil {
		return nil, err
	}
	return func(length time.Duration) (roundResult, error) {
		t, err := load.ForDuration(b.connections, length, func(client, n int) (bool, error) {
			key := keys[(client*len(keys)/b.connections+n)%len(keys)]
			if b.isWriteWorkload() {
				return true, leader.put(key, plainValue)
			}
			pair, err := leader.get(key, true)
			if err == nil && pair.Value != plainValue {
				err = fmt.Errorf("etcd returned %q for key %s, want %q", pair.Value, key, plainValue)
			}
			return true, err
		})
		return throughputResult(t), err
	}, nil
}

// setupRedis starts a primary with replicas, and returns the function that runs a round. Like a plain write of
// Sequitur, a write waits for one process, and must reach the replicas after the round.
func (b throughputBench) setupRedis(sys *systemUnderTest) (roundFunc, error) {
	primary, err := sys.startReplicatedRedis(b.durable)
	if err != nil {
		return nil, err
	}
	var gets, sets [][]byte
	for i := range min(keyCount, sys.keys) {
		key := fmt.Sprintf("key-%d", i)
		gets, sets = append(gets, encodeRedisCommand("GET", key)), append(sets, encodeRedisCommand("SET", key, plainValue))
	}
	if b.isWriteWorkload() {
		next, err := b.newRoundFunc(sys, primary.address, sets, "OK", readRedisReply)
		return func(length time.Duration) (roundResult, error) {
			out, err := next(length)
			return out, cmp.Or(err, primary.waitForReplicas())
		}, err
	}
	for _, set := range sets {
		if err := primary.roundTripWithTimeout(set); err != nil {
			return nil, err
		}
	}
	return b.newRoundFunc(sys, primary.address, gets, plainValue, readRedisReply)
}
