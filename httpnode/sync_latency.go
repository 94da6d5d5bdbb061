package httpnode

import (
	"sync"
	"time"
)

// timedLog is a Log that measures its syncs.
type timedLog interface {
	// ObserveSyncs is called once, before Start. The log then passes the duration of each sync to observe.
	ObserveSyncs(observe func(time.Duration))
}

// recentSyncSeconds is for how many seconds a sync counts as recent.
const recentSyncSeconds = 10

// syncStats holds the latencies of the log's syncs. It is safe for concurrent use.
type syncStats struct {
	histogram durationHistogram
	origin    time.Time

	mu     sync.Mutex
	recent [recentSyncSeconds]slowestSync // indexed by second, modulo the length
}

// slowestSync is the longest of the syncs that ended in one second.
type slowestSync struct {
	second int64 // since syncStats.origin
	took   time.Duration
}

func (s *syncStats) currentSecond() int64 { return int64(time.Since(s.origin) / time.Second) }

// observe records a sync that has just ended.
func (s *syncStats) observe(took time.Duration) {
	s.histogram.observe(took)
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.currentSecond()
	if slot := &s.recent[now%recentSyncSeconds]; slot.second != now || took > slot.took {
		*slot = slowestSync{now, took}
	}
}

// slowestRecent returns the duration of the longest recent sync, or zero if there was none.
func (s *syncStats) slowestRecent() (took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.currentSecond()
	for _, slot := range s.recent {
		if now-slot.second < recentSyncSeconds {
			took = max(took, slot.took)
		}
	}
	return took
}
