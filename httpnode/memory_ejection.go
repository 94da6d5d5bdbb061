package httpnode

import (
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/outbox"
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
	if m.StoreBytes == 0 {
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

const (
	// throttledBytesPerSecond is the rate at which a node receives a sibling's writes while its disk is behind.
	throttledBytesPerSecond = 4 << 20
	// maxThrottleTime is how long that lasts without a sync. By then the machine treats the disk as hung, and drops values.
	maxThrottleTime = 3 * time.Second
)

// writeBacklog tracks the records that are not durable, whose values cannot be ejected. Clients and state transfers wait
// for their writes, but replication does not, so the node slows it down. The engine's mutex guards the backlog.
type writeBacklog struct {
	limit  int // bytes; 0: none
	bytes  int
	sizes  outbox.Queue[core.Position, int]
	synced chan struct{} // closed by the next sync; nil if nobody has waited for it
	since  time.Time     // when synced was made
}

func (b *writeBacklog) add(records []core.Record, position core.Position) {
	if b.limit == 0 {
		return
	}
	size := 0
	for i := range records {
		size += len(records[i].Value)
	}
	b.bytes += size
	b.sizes.Add(position, size)
}

func (b *writeBacklog) release(durable core.Position) {
	b.sizes.Release(durable, func(size *int) bool {
		b.bytes -= *size
		return true
	})
	if b.synced != nil {
		close(b.synced)
		b.synced = nil
	}
}

// throttleReplication delays messages with replicated values while the backlog exceeds its limit. The caller holds the
// mutex, which is released meanwhile.
func (e *engine) throttleReplication(messages []*wire.Message) {
	b := &e.backlog
	if b.bytes <= b.limit {
		return
	}
	if b.synced == nil {
		b.synced = make(chan struct{})
		b.since = time.Now()
	}
	delay := time.Duration(replicatedBytes(messages)) * time.Second / throttledBytesPerSecond
	delay = min(delay, maxThrottleTime-time.Since(b.since))
	if delay <= 0 || !e.isRunning() {
		return
	}
	e.requestSync(e.position)
	synced := b.synced
	e.mu.Unlock()
	defer e.mu.Lock()
	e.waitUnlessHalted(synced, delay)
}

func replicatedBytes(messages []*wire.Message) (size int) {
	for _, message := range messages {
		if batch, ok := message.Body.(*wire.Batch); ok {
			for i := range batch.Writes {
				size += len(batch.Writes[i].Value)
			}
		}
	}
	return size
}
