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

// To the machine, a peer that rejects this node looks like one that is down. The transport can see the difference,
// which matters: that peer is running, and accepts writes that never reach this node.

// recordRejection records the reason if err is a rejection, and logs it at most once per reportInterval.
func (t *Transport) recordRejection(p *peer, err error) {
	message, reason := "peer authentication failed", auth.RejectionReason(err)
	if refused := (*rejection)(nil); errors.As(err, &refused) && !refused.temporary {
		message, reason = "a peer rejects this node's messages", refused.reason
	}
	if dial := (*net.OpError)(nil); reason != "" || errors.As(err, &dial) && dial.Op == "dial" { // other errors keep the reason: a reset may hide a rejection
		p.setRejectReason(reason)
	}
	if reason != "" && time.Since(p.rejectLoggedAt) >= reportInterval {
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

// ShutOut returns an explanation if more members reject this node than are on its side, and "" otherwise. In a tie,
// the side that started later is shut out, which is the one that has never received a message from the other.
func (t *Transport) ShutOut(c *view.Configuration, up func(member int) bool) string {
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
