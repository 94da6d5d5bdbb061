package httpnode

import (
	"runtime"
	runtimemetrics "runtime/metrics"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Once the live heap exceeds a share of the memory limit, the node rejects new values. The remainder is headroom for
// garbage, for requests and for restarts, since recovery needs more memory than the recovered data. Values that the node
// can eject do not count; see memory_ejection.go.

// memoryBase is the approximate memory of a process that stores no keys. keyOverhead is the approximate memory of one
// key in addition to the size of its log record. Both are in bytes.
const (
	memoryBase  = 24 << 20
	keyOverhead = 100
)

// memorySettleTime is how long the live heap must stay just below a limit before the state improves.
const memorySettleTime = 5 * time.Second

// maxIdleGCs is how often a full node measures its heap although no data has changed, at doubling intervals. Requests
// and transfers release their buffers without a write.
const maxIdleGCs = 5

// memoryMonitor tracks the live heap of the process and decides when the node must reject new values.
type memoryMonitor struct {
	limit     uint64                      // of the process; 0: none
	softLimit uint64                      // live bytes above which client values are rejected; 0: no limit
	hardLimit uint64                      // live bytes above which replicated values are dropped too
	gauge     func() (live, cycle uint64) // returns the live heap at the last GC, and that GC's number
	collect   func()

	ejects     bool       // the machine has a budget
	copying    bool       // the node was copying slots at the last check
	cache      valueCache // zero unless ejects is set
	surgeStart time.Time  // see updateSurge; zero if there is no surge

	state      core.MemoryPressure
	live       uint64 // at the last GC, without the values that can be ejected
	cycle      uint64
	added      uint64    // bytes of records written since the last GC; live may include some
	fresh      uint64    // bytes of records written since the last checkMemory
	changed    bool      // data was written or dropped since the last forced GC
	estimated  bool      // state is estimated from record sizes, not measured by a GC
	nextGC     time.Time // earliest time to force a GC that checks whether deletions freed memory
	idleGCs    int       // forced GCs since one that followed a change, or that found memory full
	exceededAt time.Time // the last check at which the heap was above the limit of state

	records          store.RecordBytes // of the idempotency records at the last check; see record_budget.go
	liveRecords      uint64            // their part of live
	recordState      recordState
	recordProblem    string    // the latest text of problemRecordsFull
	recordProblemEnd time.Time // until when it is reported
	nextWarning      time.Time // earliest time to log it
}

func newMemoryMonitor(limit uint64) memoryMonitor {
	m := memoryMonitor{limit: limit, gauge: readLiveHeap, collect: runtime.GC}
	if limit > 0 {
		m.softLimit = max(limit-min(limit, memoryBase), limit/4) / 10 * 6
		m.hardLimit = m.softLimit / 10 * 12
	}
	return m
}

func readLiveHeap() (live, cycle uint64) {
	sample := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/cycles/total:gc-cycles"}}
	runtimemetrics.Read(sample)
	return sample[0].Value.Uint64(), sample[1].Value.Uint64()
}

// addRecordSizes adds the size of newly written log records to the estimate of the live heap. It skips records with
// one-byte keys, which hold node metadata that is overwritten and does not accumulate. An in-memory node writes no
// records.
func (m *memoryMonitor) addRecordSizes(records []core.Record) {
	if m.softLimit == 0 {
		return
	}
	m.changed = true
	if m.ejects { // noteUsage knows which part stays in memory
		return
	}
	for i := range records {
		if r := &records[i]; len(r.Key) > 1 && len(r.Value) > 0 {
			m.addToEstimate(uint64(len(r.Key)+len(r.Value)) + keyOverhead)
		}
	}
}

func (m *memoryMonitor) addToEstimate(size uint64) {
	m.added += size
	m.fresh += size
	// If the estimated heap size passes the hard limit between two measurements, start rejecting new values
	// immediately. The next measurement shows whether the excess was only garbage.
	if m.state == core.MemoryFree && !m.isInSurge() && m.countedLive()+m.added > m.hardLimit {
		m.state = core.MemoryShort
		m.estimated = true
	}
}

// recordLiveHeap records a measurement of the live heap: live is its size in bytes, and cycle is the number of the
// garbage collection that measured it.
func (m *memoryMonitor) recordLiveHeap(live, cycle uint64) {
	if cycle != m.cycle { // this GC may not have seen the records since the last check
		m.live = m.cache.measure(live)
		m.cycle = cycle
		m.added = m.fresh
		m.liveRecords = m.records.Total()
	}
	m.cache.peak = m.cache.usage
	m.fresh = 0
}

// needsForcedGC reports whether a garbage collection must be forced to find out if memory is full. A collection that
// the runtime started does not prove that: it may have run at a peak, such as while the stored data was being loaded.
func (m *memoryMonitor) needsForcedGC(now time.Time) bool {
	if m.state != core.MemoryFree && !m.estimated {
		return m.changed && now.After(m.nextGC) || m.idleGCs < maxIdleGCs && now.After(m.nextGC.Add(time.Second<<m.idleGCs))
	}
	live := m.countedLive()
	return m.estimated || live > m.softLimit || live+m.added > m.softLimit && m.added > m.softLimit/10
}

// pressureOf returns the state for a live heap of the given size: free, short (above the soft limit) or full (above the
// hard limit).
func (m *memoryMonitor) pressureOf(live uint64) core.MemoryPressure {
	switch {
	case live > m.hardLimit:
		return core.MemoryFull
	case live > m.softLimit:
		return core.MemoryShort
	default:
		return core.MemoryFree
	}
}

// nextState returns the state that follows before, for the current size of the live heap. To avoid flapping, the state
// improves at once only if the heap is 10% below the limit that it had exceeded, and otherwise after memorySettleTime.
func (m *memoryMonitor) nextState(before core.MemoryPressure, now time.Time) core.MemoryPressure {
	if m.isInSurge() && now.Sub(m.surgeStart) < maxSurgeTime {
		return core.MemoryFree
	}
	live := m.countedLive()
	state := m.pressureOf(live)
	switch {
	case state >= before:
		m.exceededAt = now
	case now.Sub(m.exceededAt) < memorySettleTime:
		state = min(before, m.pressureOf(live/9*10))
	}
	return state
}

// roomForRead returns how much of a quorum read of size bytes fits beside the node's data. A sixteenth of the memory
// always does. For more, it collects garbage, so the caller must not hold the engine's mutex.
func (m *memoryMonitor) roomForRead(size int) int {
	least := m.limit / 16
	if m.limit == 0 || uint64(size) <= least {
		return size
	}
	m.collect()
	live, _ := m.gauge()
	const copies = 2 // the results of the shards, and the merged one
	usable := m.limit - min(m.limit, memoryBase)
	return int(min(uint64(size), max(least, (usable-min(live, usable))/copies)))
}

// makeRoomForReplies collects garbage if one of messages asks for a quorum read of an eighth of the memory or more. Its
// result is one allocation, for which the garbage collector leaves too little headroom. The caller must not hold the
// engine's mutex.
func (m *memoryMonitor) makeRoomForReplies(messages []*wire.Message) {
	large := m.limit / 8
	if large == 0 || large > maxSnapshotBytes {
		return
	}
	for _, message := range messages {
		f, ok := message.Body.(*wire.Forward)
		if !ok || f.Op != wire.OpGet || len(f.Value) == 0 {
			continue
		}
		if step, err := hidden.ReadStep(f.Value); err == nil && step.Query.Bytes >= int(large) {
			m.collect()
			return
		}
	}
}

// isMemoryFull reports whether the node is rejecting values for lack of memory.
func (e *engine) isMemoryFull() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.memory.state != core.MemoryFree
}

// checkMemory measures the live heap, and updates whether the node accepts new values. It runs once before the state
// machine starts, and then periodically.
func (e *engine) checkMemory() {
	m := &e.memory
	if m.softLimit == 0 {
		return
	}
	live, cycle := m.gauge()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isRunning() {
		stats := e.machine.Stats()
		m.records = stats.Records
		m.copying = stats.Copying
	}
	e.recordMeasurement(live, cycle)
	// A measurement from before the end of the startup cannot be compared with the size of the store.
	isOutdated := !e.started && m.cache.usage.ResidentBytes > int64(m.softLimit/2)
	if isOutdated || m.needsForcedGC(time.Now()) {
		m.idleGCs++
		if m.changed || m.state == core.MemoryFree {
			m.idleGCs = 0
		}
		m.changed = false
		e.mu.Unlock()
		begin := time.Now()
		m.collect()
		end := time.Now()
		live, cycle = m.gauge()
		e.mu.Lock()
		e.recordMeasurement(live, cycle)
		m.nextGC = end.Add(max(time.Second, 50*end.Sub(begin)))
	}
	reported, before := m.state, m.state
	if m.estimated {
		before = core.MemoryFree
	}
	state := m.nextState(before, time.Now())
	m.state = state
	m.estimated = false
	if state != before {
		e.logMemoryState()
	}
	e.updateRecordPressure()
	if state != reported {
		e.stepAndFlush(core.Input{Kind: core.InputWake})
	}
}

// recordMeasurement records the live heap, and begins or ends a surge. The caller holds the mutex.
func (e *engine) recordMeasurement(live, cycle uint64) {
	e.memory.recordLiveHeap(live, cycle)
	e.memory.updateSurge(time.Now())
	e.inSurge.Store(e.memory.isInSurge())
}

// logMemoryState logs whether the node has enough memory to accept new values. The caller holds the mutex.
func (e *engine) logMemoryState() {
	switch m := &e.memory; m.state {
	case core.MemoryFree:
		e.logger.Info("memory is available again: the node accepts new values", "live", m.live, "most", m.softLimit)
	case core.MemoryShort:
		e.logger.Warn("memory is full: the node rejects new values until keys are deleted or the limit is raised", "live", m.live, "most", m.softLimit)
	case core.MemoryFull:
		e.logger.Error("memory is full: the node rejects new values, including replicated ones, until it has more memory", "live", m.live, "most", m.hardLimit)
	}
}
