// Package ownership breaks each rule on the components of a machine.
package ownership

type Machine struct {
	shared
	counter counter
	steps   int
	peers   []peer
}

type shared struct{ now int }

type peer struct{ heartbeats }

type heartbeats struct{ count int }

func (m *Machine) step() {
	m.steps++
	m.counter.add()
	m.counter.count = 0
	delete(m.counter.seen, 0)
	m.now++
	count := &m.peers[0].count
	*count = 0
	use(m)
}
