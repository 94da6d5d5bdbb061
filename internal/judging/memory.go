package judging

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"unsafe"

	"github.com/sequitur-kv/sequitur/checker"
)

const (
	operationBytes = int64(unsafe.Sizeof(checker.Operation{}))

	// nonHeapBytes is the program's code, its stacks and the tables of the runtime, roughly.
	nonHeapBytes = 10 << 20

	// firstCollection is how far the heap grows without --memory before garbage is collected. A
	// history is full of pointers and stays until the end: looking through it gains nothing.
	firstCollection = 1 << 30
)

// memory is the limit of --memory on the whole program. Without one, there is room for everything.
type memory struct{ size }

// configureGC sets up the garbage collector, and returns what lifts the limit.
func (m *memory) configureGC() (lift func()) {
	if m.bytes > 0 {
		before := debug.SetMemoryLimit(m.bytes - nonHeapBytes/2)
		return func() { debug.SetMemoryLimit(before) }
	}
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(-1)
		debug.SetMemoryLimit(firstCollection)
		runtime.AddCleanup(new(*int), func(struct{}) { // after the first collection
			debug.SetGCPercent(100)
			debug.SetMemoryLimit(math.MaxInt64)
		}, struct{}{})
	}
	return func() {}
}

// heap is the memory of all objects, also of those that are garbage.
func heap() int64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// usable is what objects may take; the collector needs the rest to work in.
func (m *memory) usable() int64 { return (m.bytes - nonHeapBytes) / 10 * 9 }

// available is how many more bytes objects may take.
func (m *memory) available() int64 {
	if m.bytes == 0 {
		return math.MaxInt64
	}
	runtime.GC()
	return m.usable() - heap()
}

// exceeded reports whether objects take more than they may. It is quick unless they nearly do.
func (m *memory) exceeded() bool {
	return m.bytes > 0 && heap() > m.bytes-nonHeapBytes && m.available() < 0
}

// forTables is the Limits.Bytes of a check that begins now.
func (m *memory) forTables() int64 {
	if m.bytes == 0 {
		return 0
	}
	return max(1, m.available())
}
