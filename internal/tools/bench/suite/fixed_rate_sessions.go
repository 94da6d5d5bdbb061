package suite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// fixedRateSessions is a group of clients that together send requests at a fixed rate. Each client sends the causal
// token of its last response with its next request. After a late response, a client sends its next request immediately,
// and measures the latency from the time for which that request was scheduled.
type fixedRateSessions struct {
	keys     *keyspace
	clients  []*rawClient
	interval time.Duration // between two requests of one session
	begin    time.Time
	group    *load.Group

	tokens  [][]byte          // by session
	samples [][]latencySample // by session
	log     io.Writer
	failed  atomic.Int64
}

// writeOneRequestInFive makes each request a write with a probability of one in five.
func writeOneRequestInFive(_ int, random *rand.Rand) bool { return random.IntN(5) == 0 }

// onlyOddSessionsWrite makes the odd-numbered sessions send only writes, and the even-numbered ones only reads.
func onlyOddSessionsWrite(session int, _ *rand.Rand) bool { return session%2 == 1 }

// startSessions starts one session per client, with a total of rate requests per second for random keys. writes reports
// whether a session's next request is a write.
func startSessions(keys *keyspace, clients []*rawClient, rate int, writes func(int, *rand.Rand) bool, failureLog io.Writer) *fixedRateSessions {
	s := newSessions(keys, clients, rate, failureLog)
	s.start(func(i int, random *rand.Rand) (bool, error) {
		write := writes(i, random)
		return write, s.readOrWriteKey(i, random.IntN(len(keys.writes)), write)
	})
	return s
}

func newSessions(keys *keyspace, clients []*rawClient, rate int, failureLog io.Writer) *fixedRateSessions {
	n := len(clients)
	return &fixedRateSessions{
		keys: keys, clients: clients, interval: time.Second * time.Duration(n) / time.Duration(rate),
		tokens: make([][]byte, n), samples: make([][]latencySample, n), log: failureLog,
	}
}

// start starts the sessions, which call send for each request.
func (s *fixedRateSessions) start(send func(session int, random *rand.Rand) (write bool, err error)) {
	s.begin = time.Now()
	s.group = load.NewGroup(context.Background(), nil)
	for i := range s.clients {
		s.group.Go(func(running context.Context) { s.runSession(running, i, send) })
	}
}

// elapsed returns the time since the load started.
func (s *fixedRateSessions) elapsed() time.Duration { return time.Since(s.begin) }

// stopAndCollectSamples stops the load and returns all samples.
func (s *fixedRateSessions) stopAndCollectSamples() (samples []latencySample) {
	s.group.Stop()
	for i := range s.samples {
		samples = append(samples, s.samples[i]...)
	}
	return samples
}

func (s *fixedRateSessions) runSession(running context.Context, i int, send func(int, *rand.Rand) (bool, error)) {
	random := rand.New(rand.NewPCG(1, uint64(i)))
	due := s.interval * time.Duration(i) / time.Duration(len(s.clients))
	for ; running.Err() == nil; due += s.interval {
		time.Sleep(due - s.elapsed())
		write, err := send(i, random)
		s.samples[i] = append(s.samples[i], latencySample{due: due, took: s.elapsed() - due, write: write})
		if err == nil {
			continue
		}
		if s.failed.Add(1) <= maxPrintedFailures {
			fmt.Fprintf(s.log, "a request failed %v after the load started: %v\n", s.elapsed().Round(time.Millisecond), err)
		}
		if !errors.As(err, new(statusError)) {
			return // the connection is lost
		}
	}
}

// readOrWriteKey sends one GET or PUT for session i. A read uses the given key. Each key is written by only one
// session, so a write uses a nearby key that belongs to session i instead.
func (s *fixedRateSessions) readOrWriteKey(i, key int, write bool) error {
	c := s.clients[i]
	if err := c.conn.SetDeadline(time.Now().Add(requestTimeout)); err != nil {
		return err
	}
	var err error
	if write {
		key -= key%len(s.clients) - i
		if key >= len(s.keys.writes) {
			key = i
		}
		err = c.roundTrip(s.keys.putRequest(key, s.keys.writes[key]+1, s.tokens[i]))
		if err == nil {
			s.keys.writes[key]++
		}
	} else if err = c.roundTrip(s.keys.getRequest(key, s.tokens[i])); err == nil && key%len(s.clients) == i && !s.keys.hasLatestValue(key, c.body) {
		err = statusError(fmt.Sprintf("key-%d: a session did not read its own write %s: %s", key, valueForWrite(key, s.keys.writes[key]), c.body))
	}
	if err != nil {
		return fmt.Errorf("session %d, key-%d: %w", i, key, err)
	}
	s.tokens[i] = append(s.tokens[i][:0], c.token...)
	return nil
}
