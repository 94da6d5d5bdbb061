package httpnode

import (
	"math"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
)

// A node with a memory limit and a recordReader caches values in the room that everything else leaves below the soft
// limit. The machine knows only the lengths of its entries, so the node measures the rest of the heap, and passes the
// remainder as the store's budget.

// overrideBudget is set only in whole-stack simulations, which have too little data to exceed a real budget.
var overrideBudget func(machine *core.Config)

// setEjectionDefaults gives the machine a budget if the node can eject values. It also scales the replication buffer,
// because any amount of data may pass through it.
func (c *Config) setEjectionDefaults() {
	m := &c.Machine
	if _, ok := c.Log.(recordReader); !ok {
		m.StoreBytes = 0
		return
	}
	if overrideBudget != nil {
		overrideBudget(m)
	}
	if c.MaxMemory == 0 {
		return
	}
	if m.StoreBytes == 0 && !isWrapper(c.Log) {
		m.StoreBytes = int(min(newMemoryMonitor(c.MaxMemory).softLimit, math.MaxInt))
	}
	if m.MaxBufferedSize == 0 {
		m.MaxBufferedSize = int(c.capToFractionOfMaxMemory(int64(m.WithDefaults().MaxBufferedSize)))
	}
}

// valueCache is the part of a memoryMonitor that accounts for the values that can be ejected.
type valueCache struct {
	usage    store.Usage // after the last step
	peak     store.Usage // the largest sizes since the last check, in which time any new measurement was taken
	overhead uint64      // the live heap besides the store's entries, at the last GC
}

// noteUsage records the store's size after a step.
func (m *memoryMonitor) noteUsage(usage store.Usage) {
	c := &m.cache
	if usage == c.usage {
		return
	}
	m.addToEstimate(uint64(max(0, usage.FixedBytes-c.usage.FixedBytes)))
	c.usage = usage
	c.peak.FixedBytes = max(c.peak.FixedBytes, usage.FixedBytes)
	c.peak.ResidentBytes = max(c.peak.ResidentBytes, usage.ResidentBytes)
}

// measure records a new measurement of the live heap, and returns its part that ejection cannot free.
func (c *valueCache) measure(heap uint64) (live uint64) {
	live = heap - min(heap, uint64(c.peak.ResidentBytes))
	c.overhead = live - min(live, uint64(c.peak.FixedBytes))
	return max(live, uint64(c.usage.FixedBytes))
}

// storeBudget returns core.Input.StoreBytes.
func (m *memoryMonitor) storeBudget() int {
	if !m.ejects {
		return 0
	}
	budget := m.softLimit / 8
	if m.state != core.MemoryFull {
		budget = max(budget, m.softLimit-min(m.softLimit, m.cache.overhead))
	}
	return int(min(budget, math.MaxInt))
}
