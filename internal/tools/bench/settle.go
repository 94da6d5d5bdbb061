package main

import (
	"fmt"
	"maps"
	"net/http"
	"time"
)

// status holds the fields of GET /sequitur/status that the benchmarks use.
type status struct {
	Shard      string            `json:"shard-id"`
	Have       map[string]uint64 `json:"have"`
	Keys       uint64            `json:"keys"`
	Waiting    int               `json:"waiting"`
	Tombstones uint64            `json:"tombstones"`
	Members    []struct {
		Address string `json:"address"`
		State   string `json:"state"`
	} `json:"members"`
}

// serves reports whether the node at address is serving a shard.
func (s *status) serves(address string) bool {
	for _, m := range s.Members {
		if m.Address == address && m.State == "serving" {
			return true
		}
	}
	return false
}

// writes returns the number of writes that the node has applied.
func (s *status) writes() (n uint64) {
	for _, last := range s.Have {
		n += last
	}
	return n
}

func (s *cluster) status(address string) (st status, err error) {
	err = s.doJSON(&st, http.MethodGet, address, "/sequitur/status", "")
	return st, err
}

// settle waits until the members of each shard have applied the same writes, and returns how long that took.
func (s *cluster) settle() (time.Duration, error) {
	return pollUntil(10*maxSettle, "the replicas have not converged", s.equal)
}

// pollUntil calls done until it returns true or an error, or limit has passed. It returns the elapsed time.
func pollUntil(limit time.Duration, complaint string, done func() (bool, error)) (time.Duration, error) {
	begin := time.Now()
	for {
		ok, err := done()
		took := time.Since(begin)
		if ok || err != nil {
			return took, err
		}
		if took > limit {
			return took, fmt.Errorf("%s after %v", complaint, limit)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func (s *cluster) equal() (bool, error) {
	have := make(map[string]map[string]uint64)
	for _, address := range s.addresses {
		st, err := s.status(address)
		if err != nil {
			return false, err
		}
		if other, known := have[st.Shard]; known && !maps.Equal(other, st.Have) || st.Waiting > 0 {
			return false, nil
		}
		have[st.Shard] = st.Have
	}
	return true, nil
}
