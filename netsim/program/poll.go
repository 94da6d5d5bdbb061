//go:build !js && !wasip1

package program

import (
	"github.com/tetratelabs/wazero/api"

	"github.com/sequitur-kv/sequitur/netsim"
)

// These constants describe the records of the WASI call poll_oneoff. A subscription has 48 bytes, and an event has 32.
// In a subscription, the first byte after the user data is the event type.
const (
	subscriptionSize, eventSize = 48, 32

	forClock, forRead, forWrite = 0, 1, 2

	// reseedFlag is a bit in the event count that poll_oneoff returns. It makes the program's runtime reseed its random
	// number generators.
	reseedFlag = 1 << 31
)

// hostPollOneoff implements poll_oneoff. The Go runtime calls it to block when no goroutine is runnable, and
// periodically to check for I/O.
func hostPollOneoff(p *process, m api.Memory, a []uint64) errno {
	in, out, count := uint32(a[0]), uint32(a[1]), uint32(a[2])
	deadline := netsim.Time(0)
	for i := range count {
		s := in + subscriptionSize*i
		if kind, _ := m.ReadByte(s + 8); kind == forClock { // Go passes one timeout, relative to now
			length, _ := m.ReadUint64Le(s + 24)
			deadline = p.clock + p.testRun().idleTime(max(0, netsim.Time(length)), p.clock)
		} else if number, _ := m.ReadUint32Le(s + 16); kind == forRead {
			if c, isTCP := p.descriptor(uint64(number)).(*tcpConn); isTCP {
				c.pollDesc, _ = m.ReadUint64Le(s)
			}
		}
	}
	if deadline != p.clock { // a blocking poll
		p.clockReadTime, p.points.passedSinceBlocked = callTime, 0
		if t := p.testRun(); t != nil {
			t.workWhenIdle = t.Work
		}
	}
	found := uint32(0)
	p.suspendUntil(deadline, func() bool {
		found = 0
		for i := range count {
			s := in + subscriptionSize*i
			kind, _ := m.ReadByte(s + 8)
			if kind == forClock && p.clock < deadline {
				continue
			}
			if number, _ := m.ReadUint32Le(s + 16); kind != forClock && !p.isDescriptorReady(number, kind) {
				continue
			}
			user, _ := m.ReadUint64Le(s)
			e := out + eventSize*found
			m.WriteUint64Le(e, user)
			m.WriteUint64Le(e+8, uint64(kind)<<16) // no error
			m.WriteUint64Le(e+16, 0)
			m.WriteUint64Le(e+24, 0)
			found++
		}
		return found > 0 || p.dumpStacks
	})
	if p.dumpStacks {
		p.dumpStacks = false
		return eIntr // makes the runtime print the stacks
	}
	if p.reseed {
		p.reseed = false
		found |= reseedFlag
	}
	m.WriteUint32Le(uint32(a[3]), found)
	return ok
}

// isDescriptorReady reports whether a descriptor is ready for the given event type.
func (p *process) isDescriptorReady(number uint32, kind byte) bool {
	d := p.descriptor(uint64(number))
	switch {
	case d == nil:
		return true // the next call on it returns the error
	case kind == forWrite:
		return d.writable()
	}
	return d.readable()
}
