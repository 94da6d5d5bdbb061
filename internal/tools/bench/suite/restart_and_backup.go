package suite

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// maxRestartTime is how long a restarted node with a million small keys may take until it serves requests.
const maxRestartTime = 5 * time.Second

const restartRounds = 3

// benchRestart measures the restart time of a node with many keys, and then the times to back it up and restore it.
func benchRestart(o options, w io.Writer) error {
	return withPopulatedCluster(o, 1, 1, func(s *cluster, _ *keyspace, _ []*rawClient) error { return measureRestarts(o, s, w) })
}

func measureRestarts(o options, s *cluster, w io.Writer) error {
	best := time.Duration(0)
	for range restartRounds {
		took, err := s.measureRestart()
		if err != nil {
			return err
		}
		if best == 0 || took < best {
			best = took
		}
		fmt.Fprintf(w, "a node with %d keys serves requests %.1f s after it starts (%.1f s of CPU time); memory %v\n",
			o.keys, took.Seconds(), s.cpuTime().Seconds(), s.memoryUsage())
	}
	if err := s.checkKeyCount(o.keys); err != nil {
		return err
	}
	if err := s.measureBackupAndRestore(o, w); err != nil {
		return err
	}
	return errIfTargetMissed(best > maxRestartTime)
}

// measureRestart kills the node, starts it again, and returns the time until it serves.
func (s *cluster) measureRestart() (took time.Duration, err error) {
	s.Nodes[0].Kill()
	begin := time.Now()
	if err := s.startNode(0); err != nil {
		return 0, err
	}
	err = s.waitUntilServing(s.Addresses[0])
	return time.Since(begin), err
}

// measureBackupAndRestore times a backup of the node, its restoration to a new data directory, and the start of a new
// cluster from that directory.
func (s *cluster) measureBackupAndRestore(o options, w io.Writer) error {
	file := filepath.Join(s.Data, "backup")
	dir := filepath.Join(s.Data, "restored")
	begin := time.Now()
	if err := runProgram(s.ctx, s.Program, "backup", s.Addresses[0], file); err != nil {
		return err
	}
	saved := time.Now()
	if err := runProgram(s.ctx, s.Program, "restore", "--data-dir", dir, file); err != nil {
		return err
	}
	restored := time.Now()
	s.Nodes[0].Kill()
	own := s.DataDir(0)
	if err := errors.Join(os.RemoveAll(own), os.Rename(dir, own)); err != nil {
		return err
	}
	started := time.Now()
	if err := s.startNode(0); err != nil {
		return err
	}
	if _, err := pollUntil(reshardTimeout, "the restored node is not ready", func() (bool, error) {
		if s.Nodes[0].HasExited() {
			return false, errors.New("the restored node has exited")
		}
		return s.requestJSON(nil, http.MethodGet, s.Addresses[0], "/readyz", "") == nil, nil
	}); err != nil {
		return err
	}
	fmt.Fprintf(w, "the backup took %.1f s and the restore %.1f s; the restored cluster was ready %.1f s after it started (%.1f s of CPU time); memory use %v\n",
		saved.Sub(begin).Seconds(), restored.Sub(saved).Seconds(), time.Since(started).Seconds(), s.cpuTime().Seconds(), s.memoryUsage())
	return s.checkKeyCount(o.keys)
}
