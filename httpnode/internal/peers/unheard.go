package peers

// IsUnheard reports whether the peer at address accepts the messages of this process, but has sent it none. To the state
// machine, such a peer looks as if it were down.
func (t *Transport) IsUnheard(address string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[address]
	return p != nil && p.reached.Load() && !p.heard.Load() && !t.isRejected(p)
}

// IsSilent reports whether this process has received no message from the peer at address, and whether it has a connection
// to it. Unlike IsUnheard, it does not wait for a confirmed delivery, so it is also true for a peer that hangs.
func (t *Transport) IsSilent(address string) (silent, connected bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[address]
	if p == nil {
		return false, false
	}
	return !p.contacted, p.connected.Load()
}

// markHeard records that the state machine has handled a message from the peer at address.
func (t *Transport) markHeard(address string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.peers[address]; p != nil {
		p.heard.Store(true)
	}
}
