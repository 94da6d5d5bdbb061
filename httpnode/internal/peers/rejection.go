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

// recordRejection records the reason if err is a rejection, and logs it at most once per warningInterval.
func (t *Transport) recordRejection(p *peer, err error) {
	message, reason := "peer authentication failed", auth.RejectionReason(err)
	if refused := (*rejectionError)(nil); errors.As(err, &refused) && !refused.temporary {
		message, reason = "a peer rejects this node's messages", refused.reason
	}
	// Only a rejection or a failed dial replaces the reason. Other errors keep it, because a connection reset may hide
	// a rejection.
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

// lastRejectReason returns "" if p is nil or has not rejected this node.
func (p *peer) lastRejectReason() string {
	if p == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rejectReason
}

// RejectedByPeersReason returns an explanation if the members that reject this node outnumber the other members that
// are up, and "" otherwise. In a tie, the node counts as rejected only if it has never received a message from a
// rejecting member, which means that its side started later.
func (t *Transport) RejectedByPeersReason(c *view.Configuration, up func(member int) bool) string {
	if c == nil {
		return ""
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	var against []string
	with, reached, reason := 0, false, ""
	for i := range c.Members {
		p := t.peers[c.Members[i].Address]
		if refusal := p.lastRejectReason(); refusal != "" {
			against, reached, reason = append(against, p.address), reached || p.contacted, refusal
		} else if up(i) {
			with++
		}
	}
	if len(against) < max(1, with) || len(against) == with && reached {
		return ""
	}
	return fmt.Sprintf("This node is rejected by %s, and misses the writes made there: %s", strings.Join(against, ", "), reason)
}
