package httpnode

// firstContact keeps a new process from being ready while it can send to members but does not hear them, for example
// because they have cached its previous IP address. The state machine takes their silence for a failure, and would let a
// rolling restart stop the next node. The engine's mutex guards it.
type firstContact struct {
	isUnheard func(address string) bool // see peers.Transport.IsUnheard; nil once the node has been ready among its peers
	wasLate   bool                      // a member was unheard for so long that the machine stopped waiting for its writes
	reason    string                    // why the node is not ready, or ""
}

// update runs after each step. Its reasons name no members, because the readiness probe usually needs no secret.
func (f *firstContact) update(m stateMachine) {
	if f.isUnheard == nil {
		return
	}
	f.reason = ""
	c := m.Configuration()
	if c == nil {
		return
	}
	up, unheard := 0, 0
	for i := range c.Members {
		if m.Up(i) {
			up++
		} else if f.isUnheard(c.Members[i].Address) {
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
	case !isAlone && m.NotReadyReason() == "":
		f.isUnheard = nil // a node that loses its links later stays ready, since it can still serve plain requests
	}
}
