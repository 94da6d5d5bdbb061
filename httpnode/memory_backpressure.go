package httpnode

import (
	"net/http"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/outbox"
)

// A value has several copies on its way to the disk, and compactions make more. In a surge, such copies take the live
// heap above the soft limit although the data fits. The node then delays large writes instead of rejecting them.

const (
	maxSurgeTime      = 5 * time.Second // after this, the memory counts as full
	minDelayedBytes   = 4 << 10         // smaller requests are not delayed
	surgePollInterval = 10 * time.Millisecond
)

func (m *memoryMonitor) isInSurge() bool { return !m.surgeStart.IsZero() }

// updateSurge decides whether a live heap above the soft limit is likely to pass.
func (m *memoryMonitor) updateSurge(now time.Time) {
	usage := m.cache.usage
	// A new replica has its first values in transit, where usage does not count them.
	hasLargeValues := uint64(usage.ColdBytes+usage.ResidentBytes) > m.softLimit/8 || m.ejects && m.copying
	isModerate := m.softLimit < m.countedLive() && m.countedLive() < 2*m.softLimit
	dataFits := uint64(usage.FixedBytes) < m.softLimit/4*3
	wasFree := m.state == core.MemoryFree || m.estimated
	switch {
	case !isModerate || !hasLargeValues || !dataFits || !wasFree:
		m.surgeStart = time.Time{}
	case !m.isInSurge():
		m.surgeStart = now
	}
}

// delayUploadsInSurge is middleware that leaves the large bodies of clients unread during a surge.
func (e *engine) delayUploadsInSurge(next http.Handler) http.Handler {
	if !e.memory.ejects {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mayBeLarge := r.ContentLength < 0 || r.ContentLength >= minDelayedBytes
		if mayBeLarge && strings.HasPrefix(r.URL.Path, "/key-value-store") {
			e.waitForEndOfSurge(maxSurgeTime)
		}
		next.ServeHTTP(w, r)
	})
}

// waitForEndOfSurge must be called without the mutex.
func (e *engine) waitForEndOfSurge(timeout time.Duration) {
	for ; timeout > 0 && e.inSurge.Load(); timeout -= surgePollInterval {
		select {
		case <-time.After(min(timeout, surgePollInterval)):
		case <-e.ended:
			return
		}
	}
}

const (
	// throttledBytesPerSecond is the rate at which a node receives a peer's writes in a surge, or while its disk
	// is behind.
	throttledBytesPerSecond = 4 << 20
	// maxThrottleTime is how long that lasts without a sync. By then the machine treats the disk as hung, and drops values.
	maxThrottleTime = 3 * time.Second
)

// writeBacklog tracks the records that are not durable, whose values cannot be ejected. Clients and state transfers wait
// for their writes, but replication does not, so the node slows it down. The engine's mutex guards the backlog.
type writeBacklog struct {
	limit  int // bytes; 0: none
	bytes  int
	sizes  outbox.Queue[core.Position, int]
	synced chan struct{} // closed by the next sync; nil if it has no waiters
	since  time.Time     // when synced was made
}

func (b *writeBacklog) add(records []core.Record, position core.Position) {
	if b.limit == 0 {
		return
	}
	size := 0
	for i := range records {
		size += len(records[i].Value)
	}
	b.bytes += size
	b.sizes.Add(position, size)
}

func (b *writeBacklog) release(durable core.Position) {
	b.sizes.Release(durable, func(size *int) bool {
		b.bytes -= *size
		return true
	})
	if b.synced != nil {
		close(b.synced)
		b.synced = nil
	}
}

// throttleReplication delays replicated and forwarded values while the backlog exceeds its limit. The caller holds the
// mutex, which is released meanwhile.
func (e *engine) throttleReplication(messages []*wire.Message) {
	b := &e.backlog
	if b.bytes <= b.limit {
		return
	}
	if b.synced == nil {
		b.synced = make(chan struct{})
		b.since = time.Now()
	}
	delay := min(throttledTime(messages), maxThrottleTime-time.Since(b.since))
	if delay <= 0 || !e.isRunning() {
		return
	}
	e.requestSync(e.position)
	synced := b.synced
	e.mu.Unlock()
	defer e.mu.Lock()
	e.waitUnlessHalted(synced, delay)
}

// throttledTime returns the time that the replicated values and large forwarded writes in messages take at
// throttledBytesPerSecond. Each forwarder limits its writes in flight, but together they can exceed an owner's memory.
// The entries of a shard's log do not count: their leader has few in flight, and a delay could cost it its quorum.
func throttledTime(messages []*wire.Message) time.Duration {
	size := 0
	for _, message := range messages {
		switch body := message.Body.(type) {
		case *wire.Batch:
			for i := range body.Writes {
				size += len(body.Writes[i].Value)
			}
		case *wire.Forward:
			if body.Op.Writes() && len(body.Value) >= minDelayedBytes {
				size += len(body.Value)
			}
		}
	}
	return time.Duration(size) * time.Second / throttledBytesPerSecond
}
