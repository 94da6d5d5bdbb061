package httpnode

import (
	"runtime"
	runtimemetrics "runtime/metrics"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// A node has all keys and values in memory. Once what is alive there has taken its share of what the process may have,
// the node makes no new values; the rest is for garbage, for requests, and for starting again: reading everything back
// takes more than having it.

// Bytes that a process takes without keys, and a key beside the length of its record, about.
const (
	memoryBase  = 24 << 20
	keyOverhead = 100
)

// memory is what the engine knows of the memory of its process.
type memory struct {
	softLimit uint64                      // bytes alive above which no client's value is taken; 0: no limit
	hardLimit uint64                      // above which nobody's is
	gauge     func() (live, cycle uint64) // as the last garbage collection found it, and which one that was
	collect   func()

	state       core.Memory
	live, cycle uint64
	added       uint64    // by records since; some of it may be in live
	fresh       uint64    // of added, since the last look
	changed     bool      // something was written or dropped since a collection was asked for
	estimated   bool      // state follows from added
	nextGC      time.Time // until then there is no collection just to see whether deletions have helped
}

func newMemory(limit uint64) memory {
	m := memory{gauge: gaugeMemory, collect: runtime.GC}
	if limit > 0 {
		m.softLimit = max(limit-min(limit, memoryBase), limit/4) / 10 * 6
		m.hardLimit = m.softLimit / 10 * 12
	}
	return m
}

func gaugeMemory() (live, cycle uint64) {
	sample := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/cycles/total:gc-cycles"}}
	runtimemetrics.Read(sample)
	return sample[0].Value.Uint64(), sample[1].Value.Uint64()
}

// account counts what the records of a change add. Those with keys of one byte take the place of others; a node without a disk
// has none.
func (m *memory) account(records []core.Record) {
	if m.softLimit == 0 {
		return
	}
	m.changed = true
	for i := range records {
		if r := &records[i]; len(r.Key) > 1 && len(r.Value) > 0 {
			size := uint64(len(r.Key)+len(r.Value)) + keyOverhead
			m.added += size
			m.fresh += size
		}
	}
	// More came between two looks than there is for that: the next look tells whether it was garbage.
	if m.state == core.MemoryFree && m.live+m.added > m.hardLimit {
		m.state, m.estimated = core.MemoryShort, true
	}
}

// observe takes a reading.
func (m *memory) observe(live, cycle uint64) {
	if cycle != m.cycle { // what came since the last look may be in it or not
		m.live, m.cycle, m.added = live, cycle, m.fresh
	}
	m.fresh = 0
}

// needsCollection tells whether only a collection can say how much is alive.
func (m *memory) needsCollection(now time.Time) bool {
	if m.state != core.MemoryFree && !m.estimated {
		return m.changed && now.After(m.nextGC)
	}
	return m.estimated || m.live+m.added > m.softLimit && m.added > m.softLimit/10
}

// nextState says what state the memory is in. It is left well below where it was entered, or it would come and go.
func (m *memory) nextState() core.Memory {
	before := m.state
	if m.estimated {
		before = core.MemoryFree
	}
	switch {
	case m.live > m.hardLimit, before == core.MemoryFull && m.live > m.hardLimit/10*9:
		return core.MemoryFull
	case m.live > m.softLimit, before != core.MemoryFree && m.live > m.softLimit/10*9:
		return core.MemoryShort
	default:
		return core.MemoryFree
	}
}

// isMemoryFull tells whether the node takes no values, since its memory is full.
func (e *engine) isMemoryFull() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.memory.state != core.MemoryFree
}

// checkMemory looks at how much memory is taken, before the machine boots and from time to time.
func (e *engine) checkMemory() {
	m := &e.memory
	if m.softLimit == 0 {
		return
	}
	live, cycle := m.gauge()
	e.mu.Lock()
	defer e.mu.Unlock()
	m.observe(live, cycle)
	if m.needsCollection(time.Now()) {
		m.changed = false
		e.mu.Unlock()
		begin := time.Now()
		m.collect()
		end := time.Now()
		live, cycle = m.gauge()
		e.mu.Lock()
		m.observe(live, cycle)
		m.nextGC = end.Add(max(time.Second, 50*end.Sub(begin)))
	}
	told, before, state := m.state, m.state, m.nextState()
	if m.estimated {
		before = core.MemoryFree
	}
	m.state, m.estimated = state, false
	if state != before {
		e.logMemory()
	}
	if state != told {
		e.step(core.Input{Kind: core.InputWake})
	}
}

// logMemory logs the state of the memory. The caller holds the mutex.
func (e *engine) logMemory() {
	switch m := &e.memory; m.state {
	case core.MemoryFree:
		e.logger.Info("there is memory again: the node takes values again", "live", m.live, "most", m.softLimit)
	case core.MemoryShort:
		e.logger.Warn("the memory is full: the node takes no values until keys are deleted, or it has more", "live", m.live, "most", m.softLimit)
	case core.MemoryFull:
		e.logger.Error("the memory is full: the node takes no values, and misses those that others write, until it has more", "live", m.live, "most", m.hardLimit)
	}
}
