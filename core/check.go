package core

import (
	"cmp"
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// Much of what a machine knows follows from the rest of it: counts, heaps, lists of who waits for what. Beside each type that has
// such fields there is a check, which works them out anew.

// Check tells which figure of the machine is not what follows from the rest of it. It changes nothing. It takes as long as many
// steps, and is for tests.
func (m *Machine) Check() error {
	var gone func(causal.ReplicaID) bool
	if m.configuration != nil {
		gone = m.gone
	}
	err := cmp.Or(m.store.Check(gone), m.waiting.check(), m.copier.check(), m.checkImports())
	for i := range m.streams {
		err = cmp.Or(err, m.streams[i].check())
	}
	if err != nil || m.configuration == nil {
		return err
	}
	return cmp.Or(
		m.checkPlace(), m.checkStreams(), m.checkParked(), m.checkConfirming(), m.checkDeciding(), m.checkWatching(), m.checkOrder(),
		m.checkWritten(), m.checkWatermark(), m.checkAlone(), m.numbers.check(),
		m.claim.check(m.store.Have(), m.position, m.durable, m.gone),
	)
}

// checkWritten compares the number of the last own write with what is here.
func (m *Machine) checkWritten() error {
	if last := m.lastWrite(); m.written != last {
		return fmt.Errorf("the last own write is said to be number %d, and is %d", m.written, last)
	}
	return nil
}

// lastWrite is the number of the last own write that the store has.
func (m *Machine) lastWrite() uint64 {
	if m.serving == nil {
		return 0
	}
	slot, _ := m.serving.Slots.First()
	return m.store.Have().At(slot).Get(m.replica)
}
