package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/release"
)

// A proxy is an incarnation that runs at the address of a member whose volume is missing, and forwards requests (SPEC §12).
// It follows that member in Configuration.Members. The member keeps its assignments and votes, like any other that is down.

// Proxy is the log entry with which a node joins as the proxy of the member at its address.
type Proxy struct {
	Address string
	Life    IncarnationID
	After   IncarnationID // the result of LatestAt; the entry is ignored if that has changed
}

// IsProxy reports whether the member with the given index is the proxy of the one before it.
func (c *Configuration) IsProxy(member int) bool {
	return member > 0 && member < len(c.Members) && c.Members[member].Address == c.Members[member-1].Address
}

// HasProxy reports whether the member with the given index has a proxy, which then has the next index.
func (c *Configuration) HasProxy(member int) bool { return c.IsProxy(member + 1) }

// LatestAt returns the proxy at an address, or else the incarnation of the member there, or zero.
func (c *Configuration) LatestAt(address string) IncarnationID {
	switch i := c.MemberAt(address); {
	case i < 0:
		return 0
	case c.HasProxy(i):
		return c.Members[i+1].Life
	default:
		return c.Members[i].Life
	}
}

func (e Proxy) apply(c *pendingConfig) Outcome {
	isNew := e.Life != 0 && !c.HasEnded(e.Life) && c.MemberOf(e.Life) < 0
	if !isNew || e.After == 0 || e.After != c.LatestAt(e.Address) || !c.Enables(release.StandIns) {
		return Outcome{}
	}
	i := c.MemberAt(e.Address)
	c.expelProxyOf(i)
	proxy := Member{Address: e.Address, Location: c.Members[i].Location, Life: e.Life, Joined: c.index}
	c.Members = slices.Insert(c.Members, i+1, proxy)
	c.startEpoch()
	return Outcome{Result: Done}
}

func (c *pendingConfig) expelProxyOf(member int) {
	if c.HasProxy(member) {
		c.expelMember(member + 1)
	}
}

// promoteProxyOf replaces a member's incarnation with its proxy.
func (c *pendingConfig) promoteProxyOf(member int) {
	proxy := c.Members[member+1]
	c.Members = slices.Delete(c.Members, member+1, member+2)
	m := &c.Members[member]
	c.replaceIncarnation(m, proxy.Life)
	m.LastRequest = proxy.LastRequest
	m.LastOutcome = proxy.LastOutcome
}

// areMembersOrdered reports whether the members are sorted by address, and only proxies repeat one.
func (c *Configuration) areMembersOrdered() bool {
	for i := 1; i < len(c.Members); i++ {
		previous, m := &c.Members[i-1], &c.Members[i]
		mayRepeat := previous.Life != 0 && m.Life != 0 && !c.IsProxy(i-1) && c.Enables(release.StandIns)
		if previous.Address > m.Address || c.IsProxy(i) && !mayRepeat {
			return false
		}
	}
	return true
}
