package ownership

type counter struct {
	parent *Machine
	count  int
	seen   map[int]bool
}

func (c *counter) add() {
	c.count++
	c.parent.step()
}
