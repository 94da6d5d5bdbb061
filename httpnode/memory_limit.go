package httpnode

import (
	"runtime"
	runtimemetrics "runtime/metrics"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// A node keeps all keys and values in memory. Once the live heap exceeds a share of the memory limit, the node
// rejects new values. The remainder is headroom for garbage, for requests and for restarts, since recovery needs more
// memory than the recovered data.

// Approximate sizes in bytes: of a process without keys, and of a key in addition to the length of its record.
const (
	memoryBase  = 24 << 20
	keyOverhead = 100
)

// memory tracks the memory use of the process.
type memory struct {
	softLimit uint64                      // live bytes above which client values are rejected; 0: no limit
	hardLimit uint64                      // live bytes above which replicated values are dropped too
	gauge     func() (live, cycle uint64) // returns the live heap at the last GC, and that GC's number
	collect   func()

	state       core.Memory
	live, cycle uint64
	added       uint64    // bytes of records since that GC; may overlap with live
	fresh       uint64    // the part of added since the last check
	changed     bool      // data was written or dropped since the last forced GC
	estimated   bool      // state is based on added, not on a measurement
	nextGC      time.Time // until then, do not force a GC just to see if deletions helped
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

// account adds the size of a step's records to the estimate. Records with one-byte keys only replace earlier ones, so
// they are skipped. An in-memory node produces no records.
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
	// The estimate passed the hard limit between two checks. The next check finds out whether the excess was garbage.
	if m.state == core.MemoryFree && m.live+m.added > m.hardLimit {
		m.state, m.estimated = core.MemoryShort, true
	}
}

// observe records a reading of the gauge.
func (m *memory) observe(live, cycle uint64) {
	if cycle != m.cycle { // this GC may not have seen the records since the last check
		m.live, m.cycle, m.added = live, cycle, m.fresh
	}
	m.fresh = 0
}

// needsCollection reports whether a forced GC is needed to determine the state.
func (m *memory) needsCollection(now time.Time) bool {
	if m.state != core.MemoryFree && !m.estimated {
		return m.changed && now.After(m.nextGC)
	}
	return m.estimated || m.live+m.added > m.softLimit && m.added > m.softLimit/10
}

// nextState returns the state for the current live size. To avoid flapping, a state is left only 10% below its
// threshold.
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

// isMemoryFull reports whether the node is rejecting values for lack of memory.
func (e *engine) isMemoryFull() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.memory.state != core.MemoryFree
}

// checkMemory updates the memory state. It runs before the machine boots and then periodically.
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
		e.logger.Info("memory is available again: the node accepts new values", "live", m.live, "most", m.softLimit)
	case core.MemoryShort:
		e.logger.Warn("memory is full: the node rejects new values until keys are deleted or the limit is raised", "live", m.live, "most", m.softLimit)
	case core.MemoryFull:
		e.logger.Error("memory is full: the node rejects new values, including replicated ones, until it has more memory", "live", m.live, "most", m.hardLimit)
	}
}
