package httpnode

// firstContact delays the first readiness of a process that can send to members but does not hear them, for example
// because they have cached its previous IP address. The state machine takes their silence for a failure, and would let a
// rolling restart stop the next node. The engine's mutex guards it.
type firstContact struct {
	isUnheard func(address string) bool // see peers.Transport.IsUnheard; nil once the node has been ready
	wasLate   bool                      // a member was unheard for so long that the machine stopped waiting for its writes
}

// notReadyReason returns the reason why the node must wait, or "". It names no members, because the readiness probe
// usually needs no secret.
func (f *firstContact) notReadyReason(m stateMachine) string {
	c := m.Configuration()
	if f.isUnheard == nil || c == nil {
		return ""
	}
	for i := range c.Members {
		if !m.Up(i) && f.isUnheard(c.Members[i].Address) {
			f.wasLate = true
			return "This node reaches other members, but receives nothing from them. Check that its address leads to it, in DNS and through firewalls"
		}
	}
	if f.wasLate && !m.HasCaughtUp() {
		return "This node is catching up on the writes that it missed"
	}
	return ""
}

// end stops the checks. A node that loses its links later stays ready, since it can still serve plain requests.
func (f *firstContact) end() { f.isUnheard = nil }
