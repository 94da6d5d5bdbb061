package peers

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// The state machine cannot distinguish a peer that rejects this node's messages from one that is down, but the
// transport can. The difference matters, because a rejecting peer is running and accepts writes that never reach this
// node.

// recordRejection checks whether err means that the peer rejects this node's messages or credentials. If so, it saves
// the reason, and logs it at most once per warningInterval.
func (t *Transport) recordRejection(p *peer, err error) {
	message, reason := "peer authentication failed", auth.RejectionReason(err)
	if refused := (*rejectionError)(nil); errors.As(err, &refused) && !refused.temporary {
		message, reason = "a peer rejects this node's messages", refused.reason
		if refused.isClone {
			t.stopAsClone(p.address)
			return
		}
	}
	// Update the saved rejection reason only on a new rejection, or clear it on a failed dial. Other errors leave it
	// unchanged, because a rejection may show up as a connection reset.
	if dial := (*net.OpError)(nil); reason != "" || errors.As(err, &dial) && dial.Op == "dial" {
		p.setRejectReason(reason)
	}
	if reason != "" && time.Since(p.rejectLoggedAt) >= warningInterval {
		p.rejectLoggedAt = time.Now()
		t.logger.Warn(message, "peer", p.address, "reason", reason)
	}
}

func (p *peer) setRejectReason(reason string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rejectReason = reason
}

// lastRejectReason returns the reason why the peer last rejected this node, or "" if it has not or p is nil.
func (p *peer) lastRejectReason() string {
	if p == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rejectReason
}

// RejectedByPeersReason returns a message that explains that this node is rejected by the cluster, or "" if it is not.
// The node counts as rejected if the members that reject its messages outnumber the other members that are up. In a
// tie, the group of nodes that started later counts as rejected: this node belongs to it if it has never received a
// message from a rejecting member. Members whose release is too old count like those that reject it.
func (t *Transport) RejectedByPeersReason(c *view.Configuration, up func(member int) bool) string {
	if c == nil {
		return ""
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	var against []string
	with := 0
	reached := false
	verb := "is rejected by"
	reason := ""
	for i := range c.Members {
		if c.HasProxy(i) { // each address counts once
			continue
		}
		p := t.peers[c.Members[i].Address]
		refusal := p.lastRejectReason()
		if t.isRejected(p) {
			refusal = (&outdatedError{runs: p.release, needs: t.oldestAccepted()}).Error()
			verb = "rejects"
		}
		if refusal != "" {
			against = append(against, p.address)
			reached = reached || p.contacted
			reason = refusal
		} else if up(i) {
			with++
		}
	}
	if len(against) < max(1, with) || len(against) == with && reached {
		return ""
	}
	return fmt.Sprintf("This node %s %s, and misses the writes made there: %s", verb, strings.Join(against, ", "), reason)
}
