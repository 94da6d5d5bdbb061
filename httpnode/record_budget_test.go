package httpnode

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
)

func TestRecordBudget(t *testing.T) {
	const mib = 1 << 20
	for _, test := range []struct {
		others, single, streams uint64 // in MiB, under a soft limit of 96
		records                 core.RecordPressure
		memory                  core.MemoryPressure
	}{
		{16, 55, 0, core.RecordsFree, core.MemoryFree}, // the budget is 24 + 60
		{16, 57, 0, core.RecordsShort, core.MemoryFree},
		{16, 57, 26, core.RecordsShort, core.MemoryFree},
		{16, 57, 28, core.RecordsFull, core.MemoryFree},
		{16, 0, 83, core.RecordsFree, core.MemoryFree},
		{35, 57, 27, core.RecordsFull, core.MemoryFree}, // other data can grow beside a used-up budget
		{95, 15, 8, core.RecordsFree, core.MemoryFree},  // the reserve
		{95, 15, 10, core.RecordsFull, core.MemoryFree},
		{97, 0, 1, core.RecordsFree, core.MemoryShort},
	} {
		m := newMemoryMonitor(memoryBase + 160*mib)
		m.records = store.RecordBytes{Single: test.single * mib, Streams: test.streams * mib}
		m.recordLiveHeap(test.others*mib+m.records.Total(), 1)
		if records, memory := m.computeRecordPressure(), m.pressureOf(m.countedLive()); records != test.records || memory != test.memory {
			t.Errorf("%+v: the pressure is %d on records and %d on memory", test, records, memory)
		}
	}
}
