//go:build !js && !wasip1

package program

import (
	"github.com/tetratelabs/wazero/api"

	"github.com/sequitur-kv/sequitur/netsim"
)

// A subscription of poll_oneoff has 48 bytes, an event 32. The first byte after the
// user's number says what is waited for.
const (
	subscriptionSize, eventSize = 48, 32

	forClock, forRead, forWrite = 0, 1, 2

	// reseedFlag beside the number of events asks the runtime to draw from another seed.
	reseedFlag = 1 << 31
)

// poll is where the Go runtime waits when no goroutine can run, and where it looks for
// what has arrived in between.
func poll(p *process, m api.Memory, a []uint64) errno {
	in, out, count := uint32(a[0]), uint32(a[1]), uint32(a[2])
	deadline := netsim.Time(0)
	for i := range count {
		s := in + subscriptionSize*i
		if kind, _ := m.ReadByte(s + 8); kind == forClock { // Go has one, relative to now
			length, _ := m.ReadUint64Le(s + 24)
			deadline = p.clock + max(0, netsim.Time(length))
		}
	}
	if deadline != p.clock { // it is willing to wait
		p.step, p.points.worked = callTime, 0
	}
	found := uint32(0)
	p.wait(deadline, func() bool {
		found = 0
		for i := range count {
			s := in + subscriptionSize*i
			kind, _ := m.ReadByte(s + 8)
			if kind == forClock && p.clock < deadline {
				continue
			}
			if number, _ := m.ReadUint32Le(s + 16); kind != forClock && !p.isReady(number, kind) {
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
		return eIntr // which is how the runtime is asked
	}
	if p.reseed {
		p.reseed = false
		found |= reseedFlag
	}
	m.WriteUint32Le(uint32(a[3]), found)
	return ok
}

// isReady tells whether a descriptor is ready for what is waited for.
func (p *process) isReady(number uint32, kind byte) bool {
	d := p.descriptor(uint64(number))
	switch {
	case d == nil:
		return true // the call that comes next says so
	case kind == forWrite:
		return d.writable()
	}
	return d.readable()
}
