package peers

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/door"
)

// A peer that refuses this node looks to the machine like one that is down. The transport knows better:
// that peer runs, and takes writes that never come here.

// recordRejection keeps what a failed delivery says against this node, and logs it at most once in reportInterval.
func (t *Transport) recordRejection(p *peer, err error) {
	message, reason := "a peer and this node do not accept each other", door.Refusal(err)
	if refused := (*rejection)(nil); errors.As(err, &refused) && !refused.temporary {
		message, reason = "a peer refuses the messages of this node", refused.reason
	}
	if dial := (*net.OpError)(nil); reason != "" || errors.As(err, &dial) && dial.Op == "dial" { // a reset may hide a refusal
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

// lastRejectReason is "" for a peer that has not refused this node, also for a nil peer.
func (p *peer) lastRejectReason() string {
	if p == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rejectReason
}

// ShutOut says that more members refuse this node than are on its side, "" if that is not so. Of two
// equal sides, the one that came later is shut out: it has never heard the other one.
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
	return fmt.Sprintf("This node is refused by %s, and lacks what is written there: %s", strings.Join(against, ", "), reason)
}
