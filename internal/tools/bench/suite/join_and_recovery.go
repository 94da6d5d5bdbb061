package suite

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	memberTimeout = time.Minute
	maxRecovery   = 10 * time.Second // target for recovery from data loss, with recoveryKeys in the shard
	recoveryKeys  = 100_000
	memberShard   = "1"
)

// measureJoinAndRecovery measures how long a new node takes to join the cluster, to join a shard, and to recover from
// data loss. It returns errTargetMissed if the recovery is too slow.
func measureJoinAndRecovery(s *cluster, keys int, w io.Writer) error {
	addresses, err := s.reserveAddresses(1)
	if err != nil {
		return err
	}
	i := len(s.Addresses)
	address := addresses[0]
	s.Addresses = append(s.Addresses, address)
	if err := s.startNode(i); err != nil {
		return err
	}
	joined, err := s.waitUntilClusterMember(s.Addresses[0], address)
	if err != nil {
		return err
	}
	begin := time.Now()
	payload := fmt.Sprintf(`{"socket-address":%q}`, address)
	if err := s.requestJSON(nil, http.MethodPut, s.Addresses[0], shardPath+"add-member/"+memberShard, payload); err != nil {
		return err
	}
	added := time.Since(begin)
	s.Nodes[i].Kill()
	if err := s.startNode(i); err != nil {
		return err
	}
	recovered, err := pollUntil(memberTimeout, "the node has not rejoined its shard", func() (bool, error) {
		st, err := s.fetchStatus(address)
		return err == nil && st.isServingShard(address), nil // errors are expected until it listens
	})
	if err != nil {
		return err
	}
	target := recoveryTimeTarget(keys)
	fmt.Fprintf(w, "\na new node, with %d keys in its shard, joined the cluster in %.2f s, joined the shard in %.2f s, and recovered from data loss in %.2f s (target %.1f s)\n",
		keys, joined.Seconds(), added.Seconds(), recovered.Seconds(), target.Seconds())
	fmt.Fprintf(w, "memory use per node: %v\n", s.memoryUsage())
	return errIfTargetMissed(recovered > target)
}

// recoveryTimeTarget returns how long a node may take to recover a shard with the given number of keys after it has
// lost its data. For more than recoveryKeys keys, the time grows with the number of keys.
func recoveryTimeTarget(keys int) time.Duration {
	return maxRecovery / recoveryKeys * time.Duration(max(keys, recoveryKeys))
}

// waitUntilClusterMember waits until the node at observer lists address among the cluster's members, and returns how
// long that took.
func (s *cluster) waitUntilClusterMember(observer, address string) (time.Duration, error) {
	return pollUntil(memberTimeout, "the new node is not in the view", func() (bool, error) {
		_, text, err := s.sendRequest(http.MethodGet, observer, "/key-value-store-view", "")
		return bytes.Contains(text, []byte(address)), err
	})
}
