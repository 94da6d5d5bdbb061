package suite

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/relay"
)

// measureRestoreWithDelay restores one backup into two new clusters, without and with a delay between all nodes. It
// returns both times in seconds, and their ratio.
func measureRestoreWithDelay(sys *systemUnderTest) ([]float64, error) {
	keys := newKeyspace(sys.scaled(100_000))
	keys.valueSize = smallValueSize
	s, _, err := sys.startPopulatedCluster(keys, false, 0)
	if err != nil {
		return nil, err
	}
	file, err := s.backUpAndStop()
	if err != nil {
		return nil, err
	}
	var seconds []float64
	for _, roundTrip := range []time.Duration{0, 150 * time.Millisecond} {
		s, err := sys.startRestore(file, relay.Shape{RoundTrip: roundTrip})
		if err != nil {
			return nil, err
		}
		took, err := s.timeRestore(len(keys.writes))
		s.stop()
		if err != nil {
			return nil, err
		}
		seconds = append(seconds, took.Seconds())
	}
	return append(seconds, seconds[1]/seconds[0]), nil
}

// backUpAndStop writes a backup of the cluster, stops the cluster, and returns the name of the file.
func (s *relayedCluster) backUpAndStop() (file string, err error) {
	file = filepath.Join(s.sys.scratch, "backup")
	ctx, cancel := context.WithTimeout(s.ctx, transferTimeout)
	defer cancel()
	defer s.stop()
	return file, runProgram(ctx, s.Program, "backup", "--cluster", s.Addresses[0], file)
}

// startRestore starts a new cluster of two shards on four nodes at different sites. The first node holds the backup.
func (sys *systemUnderTest) startRestore(file string, link relay.Shape) (*relayedCluster, error) {
	s, err := sys.newRelayedCluster(true, 0, 1, 2, 3)
	if err != nil {
		return nil, err
	}
	s.network.Connect(link)
	if err := runProgram(s.ctx, s.Program, "restore", "--data-dir", s.DataDir(0), file); err != nil {
		return nil, err
	}
	return s, s.startAll(2)
}

// timeRestore returns the time from the bootstrap of the cluster until all replicas have all keys.
func (s *relayedCluster) timeRestore(keys int) (time.Duration, error) {
	if err := waitUntilNil(s.ctx, func() error {
		if st, err := s.fetchStatus(s.Addresses[0]); st.Epoch == 0 {
			return cmp.Or(err, errors.New("the cluster has not bootstrapped"))
		}
		return nil
	}); err != nil {
		return 0, err
	}
	begin := time.Now()
	err := s.waitForKeys(keys)
	return time.Since(begin), err
}
