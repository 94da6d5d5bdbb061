package suite

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/relay"
)

// stepKeys is the number of keys in the rows that measure the longest step.
const stepKeys = 1_000_000

// stepWatch follows the longest steps that the nodes report at /debug/steps.
type stepWatch struct {
	mu     sync.Mutex
	millis float64
	line   string // describes the longest step
}

// follow connects to node i as soon as it listens, and reads its reports in the background until ctx is done.
func (w *stepWatch) follow(ctx context.Context, s *relayedCluster, i int) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.profiles[i]+"/debug/steps", nil)
	if err != nil {
		return err
	}
	var response *http.Response
	if err := waitUntilNil(ctx, func() error {
		if response, err = http.DefaultClient.Do(request); err != nil { //nolint:bodyclose // closed below
			return err
		}
		if response.StatusCode != http.StatusOK { // an earlier watch may still be ending
			response.Body.Close()
			return fmt.Errorf("a node does not measure its steps: %s", response.Status)
		}
		return nil
	}); err != nil {
		return err
	}
	go func() {
		defer response.Body.Close()
		for lines := bufio.NewScanner(response.Body); lines.Scan(); {
			var millis float64
			_, _ = fmt.Sscan(lines.Text(), &millis) // longestStepDuring fails if no line has a number
			w.mu.Lock()
			if millis > w.millis {
				w.millis = millis
				w.line = fmt.Sprintf("%s, at node %d", lines.Text(), i+1)
			}
			w.mu.Unlock()
		}
	}()
	return nil
}

// longestStepDuring returns the processor time of the longest step of any node while phase runs, in milliseconds.
func (s *relayedCluster) longestStepDuring(name string, phase func() error) (float64, error) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	var w stepWatch
	if err := load.Concurrently(len(s.Nodes), func(i int) error { return w.follow(ctx, s, i) }); err != nil {
		return 0, err
	}
	begin := time.Now()
	err := phase()
	took := time.Since(begin)
	time.Sleep(time.Duration(s.sys.scale * float64(time.Second))) // for work that follows, and for the last reports
	err = cmp.Or(err, waitUntilNil(ctx, func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.millis == 0 {
			return errors.New("no node has reported a step")
		}
		return nil
	}))
	w.mu.Lock()
	defer w.mu.Unlock()
	fmt.Fprintf(os.Stderr, "the %s took %.1f s; its longest step: %s\n", name, took.Seconds(), w.line)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", name, err)
	}
	return w.millis, nil
}

// measureTransferSteps returns the longest steps of a catch-up, a replacement, a reshard and a restore of the same keys,
// in milliseconds.
func measureTransferSteps(sys *systemUnderTest) (millis []float64, err error) {
	const far = 2
	keys := newKeyspace(sys.scaled(stepKeys))
	s, clients, err := sys.startPopulatedCluster(new(keyspace), true, 0, 0, 1)
	if err != nil {
		return nil, err
	}
	settle := func() error { return s.waitForKeys(len(keys.writes)) }
	if err := keys.writeAllKeysInBatches(clients, func() string { return "" }); err != nil {
		return nil, err
	}
	if err := settle(); err != nil {
		return nil, err
	}
	for _, phase := range []struct {
		name         string
		prepare, run func() error
	}{
		{"catch-up", func() error { return s.overwriteWhileCut(keys, clients) }, func() error {
			s.network.Connect(relay.Shape{})
			return settle()
		}},
		{"replacement", func() error {
			s.network.Disconnect() // until its steps are measured
			return cmp.Or(s.wipe(far), s.start(far))
		}, func() error {
			s.network.Connect(relay.Shape{})
			return settle()
		}},
		{"reshard", s.addUnassignedNode, func() error {
			if err := s.requestJSON(nil, http.MethodPut, s.Addresses[0], shardPath+"reshard", `{"shard-count":2}`); err != nil {
				return err
			}
			return settle() // the counts add up only when the surplus keys are gone
		}},
		{"restore", func() error {
			file, err := s.backUpAndStop()
			if err == nil {
				s, err = sys.startRestore(file, relay.Shape{})
			}
			return err
		}, settle},
	} {
		if err := phase.prepare(); err != nil {
			return nil, fmt.Errorf("preparing the %s: %w", phase.name, err)
		}
		longest, err := s.longestStepDuring(phase.name, phase.run)
		if err != nil {
			return nil, err
		}
		millis = append(millis, longest)
	}
	return millis, nil
}

// addUnassignedNode starts another node, and waits until it has joined the cluster.
func (s *relayedCluster) addUnassignedNode() error {
	i := len(s.Nodes)
	if err := s.addNodes(0); err != nil {
		return err
	}
	if err := s.start(i); err != nil {
		return err
	}
	_, err := s.waitUntilClusterMember(s.Addresses[0], s.Advertised[i])
	return err
}

// expiryLoadTime is the time in which the keys of the row "expiry" are written. They expire in the second after it.
const expiryLoadTime = 30 * time.Second

// measureExpiry returns the longest step in milliseconds while keys expire together and their tombstones are collected,
// and how many keys are freed per second.
func measureExpiry(sys *systemUnderTest) ([]float64, error) {
	s, clients, err := sys.startPopulatedCluster(new(keyspace), true, 0, 0)
	if err != nil {
		return nil, err
	}
	keys := newKeyspace(sys.scaled(stepKeys))
	deadline := time.Now().Add(time.Duration(sys.scale * float64(expiryLoadTime)))
	ttl := func() string { return fmt.Sprintf(`,"ttl":%d`, max(0, time.Until(deadline))/time.Second+1) }
	if err := keys.writeAllKeysInBatches(clients, ttl); err != nil {
		return nil, err
	}
	if late := time.Since(deadline); late > 0 && sys.scale >= 1 {
		return nil, fmt.Errorf("the keys cannot expire together: writing them took %.1f s longer than %v", late.Seconds(), expiryLoadTime)
	}
	time.Sleep(time.Until(deadline))
	var freed time.Duration
	longest, err := s.longestStepDuring("expiry", func() error {
		if err := s.waitForKeys(0); err != nil {
			return err
		}
		freed = time.Since(deadline)
		return waitUntilNil(s.ctx, func() error {
			if left, err := s.countTombstones(); err != nil || left > 0 {
				return cmp.Or(err, fmt.Errorf("%d tombstones are left", left))
			}
			return nil
		})
	})
	return []float64{longest, float64(len(keys.writes)) / freed.Seconds()}, err
}
