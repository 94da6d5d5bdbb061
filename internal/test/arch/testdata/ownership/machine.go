// Package ownership breaks each rule on the components of a machine.
package ownership

type Machine struct {
	counter counter
	steps   int
}

func (m *Machine) step() {
	m.steps++
	m.counter.add()
	m.counter.count = 0
	delete(m.counter.seen, 0)
	use(m)
}
