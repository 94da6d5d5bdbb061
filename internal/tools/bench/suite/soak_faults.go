package suite

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// faultRecord describes a fault that the soak test injected, or an administrative operation that it ran. The test runs
// only one of them at a time.
type faultRecord struct {
	name     string
	from, to time.Duration
	problem  string // error text, or "" on success
}

// faultInterval is how long the soak test waits after one fault ends before it injects the next.
const faultInterval = 7 * time.Second

// injectFaults cycles through the faults and operations that a cluster sees in production, until period has passed.
// At most one node is down at a time, and no node loses the only copy of a write, so no data may be lost.
func (s *soakTest) injectFaults(period time.Duration) error {
	random := rand.New(rand.NewPCG(uint64(s.begin.UnixNano()), 1))
	shards := soakShards
	for turn := 0; ; turn++ {
		if time.Since(s.begin)+faultInterval > period {
			time.Sleep(time.Until(s.begin.Add(period)))
			return nil
		}
		time.Sleep(faultInterval)
		i := random.IntN(soakNodes)
		away := time.Duration(random.Int64N(int64(6 * time.Second)))
		name := fmt.Sprintf("node %d", i+1)
		var act func() error
		switch turn % 7 {
		case 0:
			name, act = name+" is frozen", func() error { return s.pauseNode(i, away) }
		case 1:
			name, act = name+" is killed", func() error { return s.stopAndRestartNode(i, syscall.SIGKILL, away) }
		case 2:
			shards = 5 - shards
			name, act = fmt.Sprintf("reshard to %d", shards), func() error { return s.requestReshard(shards) }
		case 3:
			name, act = name+" is restarted", func() error { return s.stopAndRestartNode(i, syscall.SIGTERM, 0) }
		case 4:
			name, act = name+" is backed up", func() error { return s.downloadBackup(i) }
		case 5:
			name, act = name+" is replaced", func() error { return s.replaceNode(i, shards) }
		default:
			name, act = "all keys are listed", s.checkSharedKeyListing
		}
		d := faultRecord{name: name, from: time.Since(s.begin)}
		if err := act(); err != nil {
			d.problem = err.Error()
		}
		d.to = time.Since(s.begin)
		s.mu.Lock()
		s.faults = append(s.faults, d)
		s.mu.Unlock()
		fmt.Fprintf(s.log, "%8s  %-24s %6.2f s  %s\n", d.from.Round(time.Second), d.name, (d.to - d.from).Seconds(), d.problem)
		if err := s.waitUntilServing(s.addresses[i]); err != nil {
			return err
		}
	}
}

func (s *soakTest) pauseNode(i int, downtime time.Duration) error {
	process := s.nodes[i].Process
	if err := process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	time.Sleep(downtime)
	return process.Signal(syscall.SIGCONT)
}

func (s *soakTest) stopAndRestartNode(i int, signal os.Signal, downtime time.Duration) error {
	if err := s.signalAndWait(i, signal); err != nil {
		return err
	}
	time.Sleep(downtime)
	return s.startStoppedNode(i)
}

func (s *soakTest) startStoppedNode(i int) error {
	node, err := s.startNode(i)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.nodes[i] = node
	s.mu.Unlock()
	return s.waitUntilServing(s.addresses[i])
}

// replaceNode removes node i from the cluster's membership, and starts a node with an empty disk in its place.
func (s *soakTest) replaceNode(i, shards int) error {
	other, address := s.addresses[(i+1)%soakNodes], s.addresses[i]
	if err := s.sendAdminRequest(http.MethodDelete, other, "/key-value-store-view", fmt.Sprintf(`{"socket-address":%q}`, address)); err != nil {
		return err
	}
	if err := s.signalAndWait(i, syscall.SIGTERM); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(s.data, fmt.Sprint(i))); err != nil {
		return err
	}
	if err := s.startStoppedNode(i); err != nil {
		return err
	}
	if _, err := s.waitUntilClusterMember(other, address); err != nil {
		return err
	}
	return s.requestReshard(shards) // the new node has no shard yet
}

// requestReshard reshards the cluster into the given number of shards. If that is the current number, the shards are
// only rebalanced.
func (s *soakTest) requestReshard(shards int) error {
	return s.sendAdminRequest(http.MethodPut, s.addresses[0], shardPath+"reshard", fmt.Sprintf(`{"shard-count":%d}`, shards))
}

// sendAdminRequest requests a membership change, retrying while the previous one is in progress.
func (s *soakTest) sendAdminRequest(method, address, path, body string) error {
	_, err := pollUntil(2*time.Minute, method+" "+path+" "+body+" has not succeeded", func() (bool, error) {
		code, text, err := s.sendRequest(method, address, path, body)
		switch {
		case err != nil:
			return false, err
		case code == http.StatusOK || code == http.StatusCreated:
			return true, nil
		case code == http.StatusConflict || code == http.StatusServiceUnavailable || code == http.StatusBadRequest: // some node is not back yet
			time.Sleep(200 * time.Millisecond)
			return false, nil
		}
		return false, fmt.Errorf("%d %s", code, text)
	})
	return err
}

func (s *soakTest) downloadBackup(i int) (err error) {
	response, err := s.client.Get("http://" + s.addresses[i] + "/sequitur/backup")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// checkSharedKeyListing lists the keys that all sessions write, which are never deleted, and checks that none is
// missing.
func (s *soakTest) checkSharedKeyListing() error {
	code, text, err := s.sendRequest(http.MethodGet, s.addresses[0], "/key-value-store-keys?limit=10000&prefix=shared-", "")
	if err != nil {
		return err
	}
	if code != http.StatusOK {
		return fmt.Errorf("%d %s", code, text)
	}
	if keys := strings.Count(string(text), `"shared-`); keys != soakSharedKeys && time.Since(s.begin) > time.Minute {
		s.reportViolation("a listing has %d of %d keys: %s", keys, soakSharedKeys, text)
	}
	return nil
}
