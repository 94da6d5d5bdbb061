package workload

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Under the default setting, a client tries every responsive replica before it falls back to a plain write.

// briefAttempt is the timeout of a read that already has a result from a node without a quorum.
const briefAttempt = 200 * netsim.Millisecond

// Cluster provides the information that real clients get from discovery and from refused connections, and the core of
// a service run.
type Cluster interface {
	// Replicas returns the nodes that serve a key, and reports whether they are in several regions.
	Replicas(key string) (nodes []int, multiRegion bool)
	// DeadlineTime returns the time that a node offers for deadlines, or zero.
	DeadlineTime(node int) int64
	// IsRunning reports whether a node accepts connections.
	IsRunning(node int) bool
	// MayStayBroken reports whether a node is outside the core of a service run, whose faults have not ended.
	MayStayBroken(node int) bool
}

// quorumSearch is the state of an operation that looks for a node with a quorum.
type quorumSearch struct {
	untried      []int       // the nodes that have neither denied having a quorum nor timed out
	settled      netsim.Time // when no attempt with an unknown outcome can arrive any more
	lastResort   int         // a node that has served the read without a quorum, or -1
	inconclusive bool        // another node has then failed to serve it, which says nothing about its quorum
}

// newQuorumSearch returns the search for an operation on the given keys, or nil if it stays in its region.
func (c *Client) newQuorumSearch(keys []string) *quorumSearch {
	s := &quorumSearch{lastResort: -1}
	for _, key := range keys {
		replicas, multiRegion := c.log.Cluster.Replicas(key)
		if s.untried = replicas; multiRegion {
			return nil
		}
	}
	if len(keys) > 1 || s.untried == nil { // the rejection names no shard
		s.untried = make([]int, c.log.Nodes)
		for node := range s.untried {
			s.untried[node] = node
		}
	}
	return s
}

// continueSearch handles the end of an attempt of a task that looks for a quorum. response is nil after a timeout. It
// reports whether it has planned the next attempt, in which case the response is ignored.
func (c *Client) continueSearch(t *task, response *shell.Response) bool {
	s, attempt := t.search, &c.log.Attempts[c.call]
	if response == nil || response.Status == wire.StatusUnknown {
		s.settled = attempt.At + maxWriteDelay
	}
	if t.Changes == nil {
		return c.continueRead(t, response)
	}
	denied := response != nil && response.Status == wire.StatusNoMajority
	if response == nil || denied {
		s.exclude(t.node)
	}
	if !denied || c.wake >= t.deadline {
		return false
	}
	if at := slices.IndexFunc(s.untried, c.log.Cluster.IsRunning); at >= 0 {
		t.node = s.untried[at]
		return true
	}
	resends := isPlainReset(t.Changes) && t.Concern == "" // with w=1 and the same idempotency key
	if oracle.NeedsQuorum(t.Changes) || t.maybeApplied && (!resends || s.settled >= t.deadline) {
		t.search = c.newQuorumSearch(t.allKeys())
		return false
	}
	t.search, attempt.FellBack = nil, true
	if resends {
		c.wake, t.maybeApplied = max(c.wake, s.settled), false
	}
	return resends
}

// continueRead is like continueSearch for a GET. Where the real clients keep a response without a quorum as their last
// resort, this one tries that node again.
func (c *Client) continueRead(t *task, response *shell.Response) bool {
	s, served := t.search, response != nil && response.Status.Succeeded()
	if served && response.NoQuorum {
		s.lastResort = t.node
	} else if served || s.lastResort < 0 {
		return false
	}
	s.exclude(t.node)
	s.inconclusive = s.inconclusive || !served
	if at := slices.IndexFunc(s.untried, c.log.Cluster.IsRunning); at >= 0 && c.wake+2*briefAttempt < t.deadline {
		t.node = s.untried[at]
		return true
	} else if at < 0 && !s.inconclusive {
		c.log.Attempts[c.call].FellBack = true
	}
	t.search, t.node = nil, s.lastResort
	return !served && c.wake < t.deadline
}

func (s *quorumSearch) exclude(node int) {
	s.untried = slices.DeleteFunc(s.untried, func(other int) bool { return other == node })
}
