package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// sessions is a group of clients that carry their causal tokens forward and together send requests at a fixed rate.
// After a late response a session sends its next request immediately, and measures the latency from when that request
// was due.
type sessions struct {
	keys     *keyspace
	clients  []*client
	interval time.Duration                             // between two requests of one session
	writes   func(session int, random *rand.Rand) bool // reports whether the next request is a write
	begin    time.Time
	over     atomic.Bool
	group    sync.WaitGroup

	tokens  [][]byte   // by session
	samples [][]sample // by session
	log     io.Writer
	failed  atomic.Int64
}

// oneInFive makes one request in five a write, at random.
func oneInFive(_ int, random *rand.Rand) bool { return random.IntN(5) == 0 }

// oddWrite makes odd sessions only write and even ones only read.
func oddWrite(session int, _ *rand.Rand) bool { return session%2 == 1 }

// startSessions starts one session per client, with a total of rate requests per second.
func startSessions(keys *keyspace, clients []*client, rate int, writes func(int, *rand.Rand) bool, told io.Writer) *sessions {
	n := len(clients)
	s := &sessions{
		keys: keys, clients: clients, writes: writes, interval: time.Second * time.Duration(n) / time.Duration(rate), begin: time.Now(),
		tokens: make([][]byte, n), samples: make([][]sample, n), log: told,
	}
	for i := range clients {
		s.group.Go(func() { s.run(i) })
	}
	return s
}

// now returns the time since the load started.
func (s *sessions) now() time.Duration { return time.Since(s.begin) }

// end stops the load and returns all samples.
func (s *sessions) end() (samples []sample) {
	s.over.Store(true)
	s.group.Wait()
	for i := range s.samples {
		samples = append(samples, s.samples[i]...)
	}
	return samples
}

func (s *sessions) run(i int) {
	random := rand.New(rand.NewPCG(1, uint64(i)))
	due := s.interval * time.Duration(i) / time.Duration(len(s.clients))
	for ; !s.over.Load(); due += s.interval {
		time.Sleep(due - s.now())
		write := s.writes(i, random)
		key := random.IntN(len(s.keys.writes))
		err := s.exchange(i, key, write)
		s.samples[i] = append(s.samples[i], sample{due: due, took: s.now() - due, write: write})
		if err == nil {
			continue
		}
		if s.failed.Add(1) <= maxPrinted {
			fmt.Fprintf(s.log, "%v after the load began: %v\n", s.now().Round(time.Millisecond), err)
		}
		if !errors.As(err, new(statusError)) {
			return // the connection is lost
		}
	}
}

// exchange makes one request for session i. A read may use any key. A write uses the nearby key that the session
// owns.
func (s *sessions) exchange(i, key int, write bool) error {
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
		err = c.exchange(s.keys.put(key, s.keys.writes[key]+1, s.tokens[i]))
		if err == nil {
			s.keys.writes[key]++
		}
	} else if err = c.exchange(s.keys.get(key, s.tokens[i])); err == nil && key%len(s.clients) == i && !s.keys.holds(key, c.body) {
		err = statusError(fmt.Sprintf("key-%d: a session did not read its own write %s: %s", key, valueOf(key, s.keys.writes[key]), c.body))
	}
	if err != nil {
		return fmt.Errorf("session %d, key-%d: %w", i, key, err)
	}
	s.tokens[i] = append(s.tokens[i][:0], c.token...)
	return nil
}
