package peers

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
)

// Two processes that start from copies of one data directory have the same address and incarnation. They would give
// different writes the same sequence number, and vote twice. The state machine cannot distinguish them, so each request
// and response names its process. When requests come from two processes of one incarnation, the receiver checks which
// of them responds at the address, and rejects the other one from then on.
//
// A rejected process was heard before the other one responded. If it is still there to get the rejection, both ran at
// the same time, so it stops, and reports back. Otherwise its request was merely delayed beyond a restart.

// ProcessHeader has the incarnation of a node, and a random id of its process.
const ProcessHeader = "Sequitur-Process"

// Values of QueryHeader.
const (
	queryProcess = "process" // requests only the ProcessHeader of the response
	queryStopped = "stopped" // the sender was rejected as a clone, and stops
)

const (
	recentlyHeard     = 2 * time.Second // a running neighbor begins several requests in this time
	cloneQueryTimeout = time.Second
	cloneReportTime   = time.Minute // how long Receiver.Clones lists a clone
	maxFenced         = 16          // rejected processes that are remembered for each address
)

// ErrClone is returned for a request whose sender is not the process that responds at the sender's address.
var ErrClone = errors.New("peers: another process runs at this node's address, with a copy of the same data directory")

// processID is the value of ProcessHeader. It is empty if the process is unknown.
type processID string

func (p processID) isSameIncarnation(other processID) bool {
	life, _, _ := strings.Cut(string(p), "-")
	return p != "" && strings.HasPrefix(string(other), life+"-")
}

// processOf returns the process that sent a header.
func processOf(h http.Header) processID {
	const maxLength = 64
	id := h.Get(ProcessHeader)
	return processID(id[:min(len(id), maxLength)])
}

// SetIncarnation sets the incarnation of this node. It must be called once for each, before its first message.
func (t *Transport) SetIncarnation(life view.IncarnationID) {
	t.process.Store(new(processID(fmt.Sprintf("%x-%s", uint64(life), rand.Text()))))
}

// ownProcess returns the ProcessHeader of this node.
func (t *Transport) ownProcess() processID {
	if id := t.process.Load(); id != nil {
		return *id
	}
	return ""
}

// stopAsClone handles the rejection of this process by the peer at an address.
func (t *Transport) stopAsClone(address string) {
	if t.isClone.Swap(true) {
		return
	}
	t.OnClone(address)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), cloneQueryTimeout) // Close must not cancel it
	defer cancel()
	_, _, _ = t.query(ctx, address, queryStopped) // this node has logged the cause itself
}

// Clone describes a process that has stopped because this node rejected it.
type Clone struct {
	Address string // the address that it claimed
	Remote  string // where its requests came from
	at      time.Time
}

// cloneDetector tracks the processes from which requests arrive.
type cloneDetector struct {
	mu      sync.Mutex
	senders map[string]*senderProcesses // by address
}

// senderProcesses holds the processes of the latest incarnation at one address.
type senderProcesses struct {
	current, previous processID
	heardAt           time.Time // the start of the last request of current
	fenced            []processID
	stopped           Clone // the last fenced process that has reported back
}

// admit notes a request from a process. It returns the rival that the process may be a clone of, or ErrClone if that is
// settled. After an ordinary restart there is no rival, unless the restart was quick.
func (d *cloneDetector) admit(address string, id processID) (rival processID, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch s := d.senders[address]; {
	case s == nil || !s.current.isSameIncarnation(id):
		if d.senders == nil || len(d.senders) >= maxPeers {
			d.senders = make(map[string]*senderProcesses)
		}
		d.senders[address] = &senderProcesses{current: id, heardAt: time.Now()}
	case slices.Contains(s.fenced, id):
		return "", ErrClone
	case id != s.current && (id == s.previous || time.Since(s.heardAt) < recentlyHeard):
		return s.current, nil
	default:
		s.hear(id)
	}
	return "", nil
}

func (s *senderProcesses) hear(id processID) {
	if id != s.current {
		s.current, s.previous = id, s.current
	}
	s.heardAt = time.Now()
}

// decide fences whichever of id and its rival is not holder, the process that has since responded at their address. It
// returns ErrClone if id is fenced. If the address cannot be reached, it admits id, since links may work one way.
func (d *cloneDetector) decide(address string, id, rival, holder processID) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.senders[address]
	if s == nil || !s.current.isSameIncarnation(id) {
		return nil
	}
	for _, other := range []processID{id, rival} {
		if holder.isSameIncarnation(id) && other != holder && !slices.Contains(s.fenced, other) {
			s.fenced = append(s.fenced[max(0, len(s.fenced)+1-maxFenced):], other)
		}
	}
	if slices.Contains(s.fenced, id) {
		return ErrClone
	}
	s.hear(id)
	return nil
}

// noteStopped records that a process has reported back, and reports whether this node had fenced it.
func (d *cloneDetector) noteStopped(address string, id processID, remote string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.senders[address]
	if s == nil || !slices.Contains(s.fenced, id) {
		return false
	}
	s.stopped = Clone{Address: address, Remote: remote, at: time.Now()}
	return true
}

// checkSender returns ErrClone if the messages of r must be rejected.
func (rc *Receiver) checkSender(r *http.Request) error {
	address, id := r.Header.Get(FromHeader), processOf(r.Header)
	if id == "" || len(address) > maxAddressLength {
		return nil
	}
	rival, err := rc.clones.admit(address, id)
	if rival == "" {
		return err
	}
	holder, _ := rc.transport.processAt(r.Context(), address, cloneQueryTimeout)
	return rc.clones.decide(address, id, rival, holder)
}

// maxAddressLength is the length of the longest host name, with a port.
const maxAddressLength = 260

// respondToCloneQuery handles r if it is one of the queries of this file, and reports whether it is.
func (rc *Receiver) respondToCloneQuery(r *http.Request) bool {
	query, address := r.Header.Get(QueryHeader), r.Header.Get(FromHeader)
	if query == queryStopped && rc.clones.noteStopped(address, processOf(r.Header), r.RemoteAddr) {
		rc.transport.logger.Error("rejected a second process with the address of a member and a copy of its data directory; that process has stopped",
			"peer", address, "remote", r.RemoteAddr)
	}
	return query == queryStopped || query == queryProcess
}

// Clones returns the clones that have stopped within the last minute, at most one for each address.
func (rc *Receiver) Clones() (clones []Clone) {
	rc.clones.mu.Lock()
	defer rc.clones.mu.Unlock()
	for _, s := range rc.clones.senders {
		if time.Since(s.stopped.at) < cloneReportTime {
			clones = append(clones, s.stopped)
		}
	}
	slices.SortFunc(clones, func(a, b Clone) int { return strings.Compare(a.Address, b.Address) })
	return clones
}
