package suite

import (
	"fmt"
	"maps"
	"net/http"
	"time"
)

// nodeStatus holds the fields of GET /sequitur/status that the benchmarks use.
type nodeStatus struct {
	Shard      string            `json:"shard-id"`
	Have       map[string]uint64 `json:"have"`
	Keys       uint64            `json:"keys"`
	Copying    bool              `json:"copying"`
	Waiting    int               `json:"waiting"`
	Tombstones uint64            `json:"tombstones"`
	Epoch      uint64            `json:"epoch"`
	Unready    string            `json:"unready"`
	Members    []struct {
		Address string `json:"address"`
		State   string `json:"state"`
	} `json:"members"`
}

// isServingShard reports whether the node at address is serving a shard.
func (s *nodeStatus) isServingShard(address string) bool {
	for _, m := range s.Members {
		if m.Address == address && m.State == "serving" {
			return true
		}
	}
	return false
}

// appliedWriteCount returns the number of writes that the node has applied.
func (s *nodeStatus) appliedWriteCount() (n uint64) {
	for _, last := range s.Have {
		n += last
	}
	return n
}

func (s *cluster) fetchStatus(address string) (st nodeStatus, err error) {
	err = s.requestJSON(&st, http.MethodGet, address, "/sequitur/status", "")
	return st, err
}

// waitForConvergence waits until the members of each shard have applied the same writes, and returns how long that
// took.
func (s *cluster) waitForConvergence() (time.Duration, error) {
	return pollUntil(10*maxConvergenceTime, "the replicas have not converged", s.hasConverged)
}

// pollUntil calls done repeatedly until it returns true or an error, or timeout has passed. It returns the elapsed
// time. Its interval is short and constant, unlike that of package poll, because the wait is often part of a result.
func pollUntil(timeout time.Duration, timeoutMessage string, done func() (bool, error)) (time.Duration, error) {
	begin := time.Now()
	for {
		ok, err := done()
		took := time.Since(begin)
		if ok || err != nil {
			return took, err
		}
		if took > timeout {
			return took, fmt.Errorf("%s after %v", timeoutMessage, timeout)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func (s *cluster) hasConverged() (bool, error) {
	have := make(map[string]map[string]uint64)
	for _, address := range s.Addresses {
		st, err := s.fetchStatus(address)
		if err != nil {
			return false, err
		}
		if other, known := have[st.Shard]; known && !maps.Equal(other, st.Have) || st.Waiting > 0 || st.Copying {
			return false, nil
		}
		have[st.Shard] = st.Have
	}
	return true, nil
}
