package httpnode

import (
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// heap simulates the heap of a process.
type heap struct {
	live, found, cycle atomic.Uint64 // found is the live size at the last collection
}

func (h *heap) gauge() (live, cycle uint64) { return h.found.Load(), h.cycle.Load() }

func (h *heap) collect() {
	h.found.Store(h.live.Load())
	h.cycle.Add(1)
}

// TestMemory fills the heap with values and with garbage. The machine must learn the memory state in time, with few
// forced collections.
func TestMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		var state atomic.Uint64 // a core.MemoryPressure
		m, value := &fakeMachine{}, make([]byte, size)
		m.onStep = func(input core.Input, out *core.Output) {
			state.Store(uint64(input.Memory))
			if input.Kind == core.InputRequest {
				out.Position++
				out.Replies = append(out.Replies, core.Response{ID: input.Request.ID, Status: wire.StatusCreated})
			}
			if input.Kind == core.InputRequest && input.Request.Op == wire.OpPut {
				out.Records = append(out.Records, core.Record{Key: []byte("key"), Value: value}, core.Record{Key: []byte("s"), Value: value})
			}
		}
		config := Config{}
		config.setDefaults()
		e := newEngine(memoryLog{}, config.Logger, new(sent).send)
		process := &heap{}
		e.memory = newMemoryMonitor(memoryBase + 100*size/6*10) // the soft limit is 100 values, the hard limit 120
		e.memory.gauge, e.memory.collect = process.gauge, process.collect
		e.start(m, 0)
		defer e.close()
		write := func(values int) {
			for range values {
				e.submitWithMetrics(t.Context(), core.Request{Op: wire.OpPut}).release()
			}
		}
		expect := func(when string, want core.MemoryPressure, collections uint64) {
			t.Helper()
			synctest.Wait()
			if state, cycle := core.MemoryPressure(state.Load()), process.cycle.Load(); state != want || cycle != collections {
				t.Errorf("%s: the state is %d and not %d, after %d collections and not %d", when, state, want, cycle, collections)
			}
		}
		expect("at the start", core.MemoryFree, 0)
		write(90)
		time.Sleep(time.Minute)
		expect("with 90 values", core.MemoryFree, 0)
		write(20)
		time.Sleep(checkInterval)
		expect("with 110 that turn out to be garbage", core.MemoryFree, 1)
		write(125)
		expect("before anybody can look", core.MemoryShort, 1)
		time.Sleep(checkInterval)
		expect("with garbage once more", core.MemoryFree, 2)

		process.live.Store(105 * size)
		write(105)
		time.Sleep(checkInterval)
		expect("with 105 that are alive", core.MemoryShort, 3)
		time.Sleep(time.Hour)
		expect("while nothing happens", core.MemoryShort, 8)
		process.live.Store(95 * size)
		write(1)
		time.Sleep(2 * time.Second)
		expect("with hardly fewer", core.MemoryShort, 9)
		process.live.Store(130 * size)
		write(1)
		time.Sleep(2 * time.Second)
		expect("when others have added too many", core.MemoryFull, 10)
		process.live.Store(80 * size)
		write(1)
		time.Sleep(2 * time.Second)
		expect("when some are deleted", core.MemoryFree, 11)

		process.live.Store(130 * size)
		write(130)
		time.Sleep(2 * time.Second)
		expect("with too many again", core.MemoryFull, 12)
		process.live.Store(0)
		e.submitWithMetrics(t.Context(), core.Request{Op: wire.OpDelete}).release()
		time.Sleep(2 * time.Second)
		expect("when nothing is left, and nothing was added", core.MemoryFree, 13)
	})
}

// TestMemoryAfterPeak checks that a node whose data is just below the limit accepts values after a peak has passed.
func TestMemoryAfterPeak(t *testing.T) {
	const size = 1 << 20
	for _, test := range []struct {
		name       string
		peakLasts  time.Duration // after the start
		acceptsNow bool
	}{
		{"while loading", 0, true},
		{"after the start", 5 * time.Second, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := Config{}
				config.setDefaults()
				e, process := newEngine(memoryLog{}, config.Logger, new(sent).send), &heap{}
				e.memory = newMemoryMonitor(memoryBase + 100*size/6*10)
				e.memory.gauge, e.memory.collect = process.gauge, process.collect
				process.live.Store(110 * size)
				process.collect()
				if test.peakLasts == 0 {
					process.live.Store(96 * size)
				}
				e.start(&fakeMachine{}, 0)
				defer e.close()
				if full := e.isMemoryFull(); full == test.acceptsNow {
					t.Errorf("at the start, memory is full: %t", full)
				}
				time.Sleep(test.peakLasts)
				process.live.Store(96 * size)
				time.Sleep(memorySettleTime + test.peakLasts + time.Second)
				if e.isMemoryFull() {
					t.Error("memory is still full at 96% of the limit")
				}
			})
		})
	}
}

// TestMemoryShort checks that a node with full memory rejects values, and reports that in /readyz, its metrics and
// its status.
func TestMemoryShort(t *testing.T) {
	runtime.GC() // the live heap is unknown before the first collection

	n, _ := serveNode(t, nil, Config{MaxMemory: 1 << 20}) // less than any process needs
	for _, test := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{"GET", readyPath, "", 200, "but memory is full"},
		{"PUT", "/key-value-store/k", `{"value":1}`, 503, "The memory of " + n.Address() + " is full; nothing was written"},
		{"GET", "/key-value-store/k", "", 404, "Key does not exist"},
		{"GET", metricsPath, "", 200, "\nsequitur_memory_full 1\n"},
	} {
		if w := do(n.Handler(), test.method, test.path, test.body); w.Code != test.status || !strings.Contains(w.Body.String(), test.want) {
			t.Errorf("%s %s: %d %s", test.method, test.path, w.Code, w.Body)
		}
	}
	if s := n.Status(); !s.Short || s.Live <= s.Most {
		t.Errorf("%+v", s)
	}
	n.leaving.Store(true) // any reason for not being ready
	if w := do(n.Handler(), "GET", readyPath, ""); w.Code != 503 || !strings.Contains(w.Body.String(), "reached its memory limit") {
		t.Errorf("when not ready: %d %s", w.Code, w.Body)
	}
}
