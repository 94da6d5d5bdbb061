package httpnode

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// Idempotency records cannot be evicted, so they get a budget: a reserve that does not count toward the soft limit, and
// a part of the memory that the node's other data leaves free. Writes that are on no stream can use only two thirds of
// it, so a flood of them does not block the others.

// recordReserve returns the memory for idempotency records that the node has in addition to the soft limit.
func (m *memoryMonitor) recordReserve() uint64 { return m.softLimit / 4 }

// countedLive returns the part of the live heap that counts toward the limits.
func (m *memoryMonitor) countedLive() uint64 {
	return m.live - min(m.live, m.liveRecords, m.recordReserve())
}

// recordBudget returns the memory that idempotency records may use, or 0 if there is no limit.
func (m *memoryMonitor) recordBudget() uint64 {
	others := m.live - min(m.live, m.liveRecords)
	return m.recordReserve() + (m.softLimit-min(m.softLimit, others))/4*3
}

// computeRecordPressure compares the current idempotency records with their budget.
func (m *memoryMonitor) computeRecordPressure() core.RecordPressure {
	switch budget := m.recordBudget(); {
	case m.records.Total() >= budget:
		return core.RecordsFull
	case m.records.Single >= budget/3*2:
		return core.RecordsShort
	default:
		return core.RecordsFree
	}
}

// updateRecordPressure sets the pressure that the machine gets with its next input, and logs a rise at most once a
// minute. The caller holds the mutex.
func (e *engine) updateRecordPressure() {
	m := &e.memory
	before, now := m.recordPressure, time.Now()
	if m.recordPressure = m.computeRecordPressure(); m.recordPressure > before && now.After(m.nextWarning) {
		m.nextWarning = now.Add(time.Minute)
		e.logger.Warn("idempotency records have used up their share of memory: the node rejects writes that need more",
			"bytes", m.records.Total(), "budget", m.recordBudget())
	}
}
