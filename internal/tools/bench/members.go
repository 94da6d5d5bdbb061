package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	memberTimeout = time.Minute
	maxReturn     = 10 * time.Second // target for recovery from data loss, with 100,000 keys
	memberShard   = "1"
)

// measureMembers measures how long a new node takes to join the cluster, to join a shard, and to recover from data
// loss.
func measureMembers(s *cluster, keys int, w io.Writer) error {
	addresses, err := freeAddresses(1)
	if err != nil {
		return err
	}
	i, address := len(s.addresses), addresses[0]
	s.addresses = append(s.addresses, address)
	node, err := s.startNode(i)
	if err != nil {
		return err
	}
	s.nodes = append(s.nodes, node)
	joined, err := s.awaitInView(s.addresses[0], address)
	if err != nil {
		return err
	}
	begin := time.Now()
	if err := s.doJSON(nil, http.MethodPut, s.addresses[0], shardPath+"add-member/"+memberShard, fmt.Sprintf(`{"socket-address":%q}`, address)); err != nil {
		return err
	}
	added := time.Since(begin)
	if err := kill(node); err != nil {
		return err
	}
	if s.nodes[i], err = s.startNode(i); err != nil {
		return err
	}
	returned, err := pollUntil(memberTimeout, "the node has not returned to its shard", func() (bool, error) {
		st, err := s.status(address)
		return err == nil && st.serves(address), nil // errors are expected until it listens
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "\none more node, %d keys in its shard: in the view after %.2f s; member of the shard after %.2f s; back without memory after %.2f s (bar %.0f s with 100,000)\n",
		keys, joined.Seconds(), added.Seconds(), returned.Seconds(), maxReturn.Seconds())
	fmt.Fprintf(w, "memory of a node: %v\n", s.memory())
	return nil
}

// awaitInView waits until the node at asked has address in its view.
func (s *cluster) awaitInView(asked, address string) (time.Duration, error) {
	return pollUntil(memberTimeout, "the new node is in no view", func() (bool, error) {
		_, text, err := s.do(http.MethodGet, asked, "/key-value-store-view", "")
		return bytes.Contains(text, []byte(address)), err
	})
}
