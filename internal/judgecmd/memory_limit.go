package judgecmd

import (
	"fmt"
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

	// nonHeapBytes estimates the size of the program's code, stacks and runtime tables.
	nonHeapBytes = 10 << 20

	// firstGCHeapBytes is the heap size at which the first garbage collection runs if --memory is not set. A loaded
	// history contains many pointers and is needed until the program exits, so collecting earlier would cost time and
	// free little.
	firstGCHeapBytes = 1 << 30
)

// memoryLimit is the --memory limit for the whole program. The zero value means no limit.
type memoryLimit struct{ sizeFlag }

// configureGC tunes the garbage collector for the limit, which defaults to the available memory. It returns a function
// that restores the runtime's previous memory limit.
func (m *memoryLimit) configureGC() (lift func()) {
	given, before := m.bytes > 0, debug.SetMemoryLimit(-1)
	if !given {
		m.bytes = min(availableMemory(os.DirFS("/")), math.MaxInt)
		m.text = fmt.Sprintf("%dMiB (the available memory)", m.bytes>>20)
	}
	limit := int64(math.MaxInt64)
	if m.bytes > 0 {
		limit = m.bytes - nonHeapBytes/2
	}
	switch {
	case given:
		debug.SetMemoryLimit(limit)
	case os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "":
		debug.SetMemoryLimit(min(limit, before))
	default:
		debug.SetGCPercent(-1)
		debug.SetMemoryLimit(min(limit, firstGCHeapBytes))
		runtime.AddCleanup(new(*int), func(struct{}) { // after the first collection
			debug.SetGCPercent(100)
			debug.SetMemoryLimit(limit)
		}, struct{}{})
		return func() {}
	}
	return func() { debug.SetMemoryLimit(before) }
}

// heapBytes returns the size of all heap objects, including garbage.
func heapBytes() int64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// heapLimit returns how many bytes heap objects may use. It is less than --memory, because the garbage collector needs
// headroom.
func (m *memoryLimit) heapLimit() int64 { return (m.bytes - nonHeapBytes) / 10 * 9 }

// availableBytes returns how many more bytes may be allocated.
func (m *memoryLimit) availableBytes() int64 {
	if m.bytes == 0 {
		return math.MaxInt64
	}
	if heapBytes() > m.heapLimit()/8 { // otherwise the garbage is not worth the time
		runtime.GC()
	}
	return m.heapLimit() - heapBytes()
}

// isExceeded reports whether the heap is over the limit. It is fast unless the heap is close to the limit.
func (m *memoryLimit) isExceeded() bool {
	return m.bytes > 0 && heapBytes() > m.bytes-nonHeapBytes && m.availableBytes() < 0
}

// checkerByteLimit returns the value of Limits.Bytes for a check that starts now: the available memory, or 0 without a
// limit.
func (m *memoryLimit) checkerByteLimit() int64 {
	if m.bytes == 0 {
		return 0
	}
	return max(1, m.availableBytes())
}
