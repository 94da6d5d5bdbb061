package httpnode

import (
	"strings"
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
		if records, memory := m.computeRecordState(nil, nil).level, m.pressureOf(m.countedLive()); records != test.records || memory != test.memory {
			t.Errorf("%+v: the pressure is %d on records and %d on memory", test, records, memory)
		}
	}
}

func TestSharesOfRecordBudget(t *testing.T) {
	type usage = store.RecordBytes
	both := []string{"bank", "shop"}
	for _, test := range []struct {
		writers    []string
		shop, bank usage // of a budget of 1200
		all, own   core.RecordPressure
		problem    string
	}{
		{both, usage{Single: 599}, usage{Single: 100}, core.RecordsFree, core.RecordsFree, ""},
		{both, usage{Single: 600}, usage{}, core.RecordsFree, core.RecordsShort, "client shop"},
		{both, usage{Single: 900, Streams: 900}, usage{Single: 199}, core.RecordsFree, core.RecordsFull, "client shop"},
		{both, usage{Single: 600}, usage{Single: 200}, core.RecordsShort, core.RecordsShort, "their budget"},
		{both, usage{Streams: 900}, usage{Streams: 300}, core.RecordsFull, core.RecordsFull, "their budget"},
		{both[1:], usage{Single: 799}, usage{}, core.RecordsFree, core.RecordsFree, ""},
	} {
		m := memoryMonitor{softLimit: 1200}
		m.records = usage{Single: test.shop.Single + test.bank.Single, Streams: test.shop.Streams + test.bank.Streams}
		used := map[store.Account]usage{store.AccountOf("shop"): test.shop, store.AccountOf("bank"): test.bank}
		got := m.computeRecordState(test.writers, func(a store.Account) usage { return used[a] })
		if got.level != test.all || got.overShare.Level != test.own {
			t.Errorf("%+v: got %+v", test, got)
		}
		if text := got.problem("n1"); !strings.Contains(text, test.problem) || test.problem == "" && text != "" {
			t.Errorf("%+v: the problem is %q", test, text)
		}
	}
}
