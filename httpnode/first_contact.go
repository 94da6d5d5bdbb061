package httpnode

import (
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
)

// staleAddressTime is how long a new process waits for a sibling that is up, but with which it has no connection in either
// direction. Each may have the other's previous address from a DNS cache. After that, the link counts as broken.
const staleAddressTime = time.Minute

// firstContact keeps a new process from being ready while it can send to members but does not hear them, for example
// because they have cached its previous IP address. The state machine takes their silence for a failure, and would let a
// rolling restart stop the next node. The engine's mutex guards it.
type firstContact struct {
	address   string           // of this node
	started   time.Time        // when this node was created
	transport *peers.Transport // nil once the node has been ready among its peers
	wasLate   bool             // a member was unheard for so long that the machine stopped waiting for its writes
	reason    string           // why the node is not ready, or ""
}

// update runs after each step. Its reasons name no members, because the readiness probe usually needs no secret.
func (f *firstContact) update(m stateMachine) {
	if f.transport == nil {
		return
	}
	f.reason = ""
	c := m.Configuration()
	if c == nil {
		return
	}
	var up, unheard, indirect int
	for i := range c.Members {
		if m.IsMemberUp(i) {
			up++
			if f.awaitsDirectMessage(m, i) {
				indirect++
			}
		} else if f.transport.IsUnheard(c.Members[i].Address) {
			unheard++
			f.wasLate = true
		}
	}
	isAlone := up == 1 && len(c.Members) > 1
	switch {
	case unheard > 0 || f.wasLate && isAlone:
		f.reason = "This node has reached other members, but receives nothing from them. Check that its address leads to it, " +
			"in DNS and through firewalls"
	case f.wasLate && !m.HasCaughtUp():
		f.reason = "This node is catching up on the writes that it missed"
	case isAlone || m.NotReadyReason() != "":
	case indirect > 0:
		f.reason = "A replica of this node's shard is up, but this node receives nothing directly from it. Check that their " +
			"addresses lead to them, in DNS and through firewalls"
	default:
		f.transport = nil // a node that loses its links later stays ready, since it can still serve plain requests
	}
}

// awaitsDirectMessage reports whether a member is a sibling that this process still has to hear directly.
// Relayed messages do not count, because the relay may be the next node to restart. The node must have a configuration.
func (f *firstContact) awaitsDirectMessage(m stateMachine, member int) bool {
	if f.transport == nil {
		return false
	}
	c := m.Configuration()
	self, other := c.MemberAt(f.address), &c.Members[member]
	isSibling := self >= 0 && other.Shard != 0 && other.Shard == c.Members[self].Shard
	silent, connected := f.transport.IsSilent(other.Address)
	return isSibling && silent && (connected || time.Since(f.started) < staleAddressTime)
}
