package httpnode

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
)

func TestStoreBudget(t *testing.T) {
	const mib = 1 << 20
	for _, test := range []struct {
		fixed, resident, buffers int64 // in MiB, under a soft limit of 96
		state                    core.MemoryPressure
		budget, recordBudget     int
	}{
		{10, 80, 6, core.MemoryFree, 90, 84},
		{10, 80, 46, core.MemoryFree, 50, 54}, // buffers displace values
		{86, 11, 6, core.MemoryFree, 90, 27},
		{91, 11, 6, core.MemoryShort, 90, 24},
		{110, 11, 6, core.MemoryFull, 12, 24},
	} {
		m := newMemoryMonitor(memoryBase + 160*mib)
		m.ejects = true
		m.noteUsage(store.Usage{FixedBytes: test.fixed * mib, ResidentBytes: test.resident * mib})
		m.noteUsage(store.Usage{FixedBytes: test.fixed * mib}) // ejected after the measurement
		m.recordLiveHeap(uint64(test.fixed+test.resident+test.buffers)*mib, 1)
		m.state = m.pressureOf(m.countedLive())
		if m.state != test.state || m.storeBudget() != test.budget*mib || int(m.recordBudget()) != test.recordBudget*mib {
			t.Errorf("%+v: the state is %d, and the budgets are %d and %d MiB", test, m.state, m.storeBudget()/mib, m.recordBudget()/mib)
		}
	}
}

func TestWrappedLogIsNotBypassed(t *testing.T) {
	inner := new(disk.Log)
	for log, want := range map[Log]bool{inner: true, struct{ *disk.Log }{inner}: false} {
		c := Config{Log: log, MaxMemory: 1 << 30}
		c.setEjectionDefaults()
		if (c.Machine.StoreBytes > 0) != want {
			t.Errorf("%T gets a budget of %d bytes", log, c.Machine.StoreBytes)
		}
		if _, isRepaired := asCheckedLog(log); isRepaired != want {
			t.Errorf("%T is repaired: %t, want %t", log, isRepaired, want)
		}
	}
}

func TestSurgeOfNewReplica(t *testing.T) {
	m := newMemoryMonitor(memoryBase)
	m.ejects = true
	m.copying = true
	for live, want := range map[uint64]bool{m.softLimit: false, m.hardLimit: true, 2 * m.softLimit: false} {
		m.live = live
		m.updateSurge(time.Now())
		if m.isInSurge() != want {
			t.Errorf("with %d of %d bytes, isInSurge() = %t", live, m.softLimit, !want)
		}
	}
}

func TestOnlyFixedBytesFillMemory(t *testing.T) {
	m := newMemoryMonitor(memoryBase)
	m.ejects = true
	m.addRecordSizes([]core.Record{{Key: []byte("key"), Value: make([]byte, 2*m.softLimit)}})
	m.noteUsage(store.Usage{ResidentBytes: int64(2 * m.softLimit)})
	if m.state != core.MemoryFree {
		t.Error("ejectable values have filled the memory")
	}
	m.noteUsage(store.Usage{FixedBytes: int64(2 * m.softLimit)})
	if m.state != core.MemoryShort {
		t.Error("fixed bytes have not filled the memory")
	}
}

func TestSurge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const mib = 1 << 20
		process := new(heap)
		e := newEngine(memoryLog{}, slog.New(slog.DiscardHandler), new(sent).send)
		e.memory = newMemoryMonitor(memoryBase + 160*mib)
		e.memory.ejects = true
		e.memory.gauge, e.memory.collect = process.gauge, process.collect
		e.start(&fakeMachine{figures: core.Stats{Usage: store.Usage{FixedBytes: mib, ColdBytes: 500 * mib}}}, 0)
		defer e.close()
		handler := e.delayUploadsInSurge(http.NotFoundHandler())
		expect := func(when string, size int, wait time.Duration, full bool) {
			t.Helper()
			begin := time.Now()
			do(handler, "PUT", "/key-value-store/k", strings.Repeat("v", size))
			synctest.Wait()
			if time.Since(begin).Round(time.Second) != wait || e.isMemoryFull() != full {
				t.Errorf("%s: the request waited %v; memory is full: %t", when, time.Since(begin), e.isMemoryFull())
			}
		}
		surge := func() {
			process.live.Store(130 * mib)
			process.collect()
			time.Sleep(checkInterval)
			synctest.Wait()
		}
		surge()
		expect("with a small value", 100, 0, false)
		time.AfterFunc(time.Second, func() { process.live.Store(20 * mib) })
		expect("in a surge that passes", minDelayedBytes, time.Second, false)
		surge()
		expect("in a surge that lasts", minDelayedBytes, maxSurgeTime, true)
		expect("with full memory", minDelayedBytes, 0, true)
	})
}

func TestThrottledMessages(t *testing.T) {
	large := make([]byte, throttledBytesPerSecond)
	for name, test := range map[string]struct {
		body wire.Body
		want time.Duration
	}{
		"large forwarded write": {&wire.Forward{Op: wire.OpPut, Value: large}, time.Second},
		"small forwarded write": {&wire.Forward{Op: wire.OpPut, Value: large[:minDelayedBytes-1]}, 0},
		"forwarded listing":     {&wire.Forward{Op: wire.OpList, Value: large}, 0},
	} {
		got := throttledTime([]*wire.Message{{Body: test.body}})
		if got != test.want {
			t.Errorf("%s: delayed by %v, want %v", name, got, test.want)
		}
	}
}

func TestReplicationWaitsForDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		value := make([]byte, throttledBytesPerSecond)
		log := new(manualLog)
		e := newEngine(log, slog.New(slog.DiscardHandler), new(sent).send)
		e.backlog.limit = len(value) / 2
		e.start(&fakeMachine{onStep: func(input core.Input, out *core.Output) {
			if input.Kind == core.InputMessage {
				out.Position++
				out.Records = []core.Record{{Key: []byte("key"), Value: value}}
			}
		}}, 0)
		defer e.close()
		receive := func(when string, value []byte, want time.Duration) {
			t.Helper()
			begin := time.Now()
			err := e.receiveMessages([]*wire.Message{{Body: &wire.Batch{Writes: []store.Version{{Value: value}}}}})
			if err != nil || time.Since(begin) != want {
				t.Errorf("%s: waited %v, want %v; error %v", when, time.Since(begin), want, err)
			}
		}
		receive("without a backlog", value, 0)
		receive("without a value", nil, 0)
		time.AfterFunc(time.Millisecond, func() { log.advanced(2, nil) })
		receive("until a sync", value, time.Millisecond)
		log.advanced(3, nil)
		receive("when all is durable", value, 0)
		for range maxThrottleTime / time.Second {
			receive("with a slow disk", value, time.Second)
		}
		receive("with a hung disk", value, 0)
	})
}
