package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// numbers are those of the forwards that this life makes, and of what it asks other owners for. None is ever used twice, crashes included.
type numbers struct {
	last       uint64
	reserved   uint64   // up to here they may be used without a record,
	reservedAt Position // of the log position that reserved them
	before     uint64   // up to here an earlier one did,
	beforeAt   Position // so that nobody waits for the later one
	passing    uint64   // of the last read that was forwarded without room for a reservation
}

// countersWithoutRoom is how many numbers a node reserves whose disk is full: writes of its clients go on at others, and this is the
// only record that it makes for that.
const countersWithoutRoom = 1 << 20

// nextCounter returns a number that this life never used, and the position that makes it certain. It reserves more while half of
// them are left: when the disk hangs it is too late.
func (m *Machine) nextCounter() (counter uint64, after Position) {
	n := &m.numbers
	n.last++
	if left := n.reserved - min(n.last, n.reserved); n.last > n.reserved || !m.noRoom && left < uint64(m.config.Limits.Counters)/2 {
		m.reserveCounters()
	}
	if n.last <= n.before {
		return n.last, n.beforeAt
	}
	return n.last, n.reservedAt
}

// reserveCounters puts on record that the next numbers may be used.
func (m *Machine) reserveCounters() {
	n, more := &m.numbers, uint64(m.config.Limits.Counters)
	if m.noRoom {
		more = countersWithoutRoom
	}
	n.before, n.beforeAt = n.reserved, n.reservedAt
	n.reserved = max(n.last, n.reserved) + more
	n.reservedAt = m.record(recordCounters, nil, codec.AppendUint(nil, n.reserved))
}

// counterFor is nextCounter for a forward. Without room a read gets a number of this boot that no reservation
// covers: who is asked keeps no account of reads, and that an answer to an earlier boot has just that number is as
// likely as that two lives are the same.
func (m *Machine) counterFor(op Op) (counter uint64, after Position) {
	if !m.noRoom || op.Writes() {
		return m.nextCounter()
	}
	m.numbers.passing++
	return 1<<63 | (m.boot + m.numbers.passing), 0
}

// check tells whether a number was used that a restart would use again.
func (n *numbers) check() error {
	if n.last > n.reserved || n.before > n.reserved || n.beforeAt > n.reservedAt {
		return fmt.Errorf("numbers up to %d are used, and up to %d reserved; before, up to %d", n.last, n.reserved, n.before)
	}
	return nil
}
