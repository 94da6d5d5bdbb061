package httpnode

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Idempotency records cannot be evicted, so they get a budget: a reserve that does not count toward the soft limit, and
// a part of the memory that the node's other data leaves free. Writes that are on no stream can use only two thirds of
// it, so a flood of them does not block the others. If several clients may write, each can use three quarters of
// both limits.

const problemRecordsFull core.ProblemKind = "records-full"

// recordProblemTime is how long problemRecordsFull outlasts its cause. Records expire all the time, so a node at its
// limit alternates between accepting and rejecting writes.
const recordProblemTime = 10 * time.Second

// recordState is the result of comparing the idempotency records with their budget.
type recordState struct {
	level     core.RecordPressure
	overShare core.AccountPressure
	client    string // the name of overShare.Account
}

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

// recordLevel returns the pressure for records that may use the given budget.
func recordLevel(used store.RecordBytes, budget uint64) core.RecordPressure {
	switch {
	case used.Total() >= budget:
		return core.RecordsFull
	case used.Single >= singleLimit(budget):
		return core.RecordsShort
	default:
		return core.RecordsFree
	}
}

// singleLimit returns the part of a budget that the records on no stream may use.
func singleLimit(budget uint64) uint64 { return budget / 3 * 2 }

// computeRecordState compares the current idempotency records with their budget. writers names the clients that may
// write. Two of them that are over their shares exceed a limit for all clients, so it suffices to find one.
func (m *memoryMonitor) computeRecordState(writers []string, usageOf func(store.Account) store.RecordBytes) recordState {
	budget := m.recordBudget()
	share := budget / 4 * 3
	state := recordState{level: recordLevel(m.records, budget)}
	if len(writers) < 2 || recordLevel(m.records, share) == core.RecordsFree {
		return state
	}
	for _, name := range writers {
		account := store.AccountOf(name)
		own := usageOf(account)
		if level := recordLevel(own, share); level > state.overShare.Level {
			state.client = name
			state.overShare = core.AccountPressure{Account: account, Level: level}
			state.level = recordLevel(withoutExcess(m.records, own, share), budget)
		}
	}
	return state
}

// withoutExcess returns all, less the part of own that exceeds share. A client can pass its share between two checks,
// or when the budget shrinks, and that must not count against the others.
func withoutExcess(all, own store.RecordBytes, share uint64) store.RecordBytes {
	single := min(own.Single, singleLimit(share))
	streams := min(own.Streams, share-single)
	return store.RecordBytes{Single: all.Single - own.Single + single, Streams: all.Streams - own.Streams + streams}
}

// problem describes the writes that the node at address rejects, and the remedy. It returns "" if there are none.
func (s *recordState) problem(address string) string {
	level := s.level
	cause := "idempotency records have used up their budget at " + address + ": the node rejects "
	if level == core.RecordsFree {
		level = s.overShare.Level
		cause = "the idempotency records of the client " + s.client + " have used up its share at " + address + ": the node rejects its "
	}
	switch level {
	case core.RecordsShort:
		return cause + "writes with new idempotency keys that applications have chosen; raise --max-memory, or shorten --idempotency-window"
	case core.RecordsFull:
		return cause + "writes that need a new record; raise --max-memory, shorten --idempotency-window, or close short-lived clients"
	default:
		return ""
	}
}

// updateRecordPressure sets the pressure that the machine gets with its next input, and the problem that the node
// reports. It logs that at most once a minute. The caller holds the mutex.
func (e *engine) updateRecordPressure() {
	if !e.isRunning() {
		return
	}
	m := &e.memory
	m.records = e.machine.Stats().Records // a forced GC has released the mutex
	m.recordState = m.computeRecordState(e.guard.Writers(), e.machine.RecordBytesOf)
	problem := m.recordState.problem(e.address)
	if problem == "" {
		return
	}
	now := time.Now()
	m.recordProblem = problem
	m.recordProblemEnd = now.Add(recordProblemTime)
	if now.After(m.nextWarning) {
		m.nextWarning = now.Add(time.Minute)
		e.logger.Warn("idempotency records have used up their share of memory: the node rejects writes that need more",
			"bytes", m.records.Total(), "budget", m.recordBudget(), "client", m.recordState.client)
	}
}
