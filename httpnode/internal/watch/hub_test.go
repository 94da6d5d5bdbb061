package watch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/wire"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// TestTopics checks that a watcher gets every later update for its prefix, or learns that some were dropped, and that
// no other update wakes it.
func TestTopics(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := NewHub(t.Context(), nil, nil, 0)
		h.tryMarkRunning(update{})
		type reader struct {
			topic *topic
			next  int
			more  <-chan struct{}
			due   []string // keys written since its last read
		}
		var readers []*reader
		join := func(prefix string) {
			topic, _ := h.subscribe(prefix)
			next, _, _ := h.streamPosition()
			readers = append(readers, &reader{topic: topic, next: next})
		}
		key := rapid.StringMatching(`[ab]{0,3}`)
		t.Repeat(map[string]func(*rapid.T){
			"join": func(t *rapid.T) { join(key.Draw(t, "prefix")) },
			"leave": func(t *rapid.T) {
				if len(readers) == 0 {
					t.Skip()
				}
				i := rapid.IntRange(0, len(readers)-1).Draw(t, "who")
				h.unsubscribe(readers[i].topic)
				readers = slices.Delete(readers, i, i+1)
			},
			"publish": func(t *rapid.T) {
				m := &update{size: rapid.SampledFrom([]int{1, bufferBytes}).Draw(t, "size")}
				for _, key := range rapid.SliceOfNDistinct(key, 0, 3, rapid.ID[string]).Draw(t, "keys") {
					m.entries = append(m.entries, wire.Entry{Key: []byte(key)})
				}
				h.publish(m)
				for _, r := range readers {
					before := len(r.due)
					for _, e := range m.entries {
						if strings.HasPrefix(string(e.Key), r.topic.prefix) {
							r.due = append(r.due, string(e.Key))
						}
					}
					if r.more != nil {
						select {
						case <-r.more:
							if len(r.due) == 0 {
								t.Fatalf("who watches %q is woken by %v", r.topic.prefix, m.entries)
							}
						default:
							if len(r.due) > before {
								t.Fatalf("who watches %q sleeps on after %v", r.topic.prefix, m.entries)
							}
						}
					}
				}
			},
			"begin anew": func(*rapid.T) {
				h.markStopped()
				h.tryMarkRunning(update{})
				for _, r := range readers {
					r.due = append(r.due, "missed")
				}
			},
			"read": func(t *rapid.T) {
				if len(readers) == 0 {
					t.Skip()
				}
				r := readers[rapid.IntRange(0, len(readers)-1).Draw(t, "who")]
				p, late := h.updatesSince(r.topic, r.next)
				if late {
					if len(r.due) == 0 {
						t.Fatalf("who watches %q has missed nothing", r.topic.prefix)
					}
					r.next, _, _ = h.streamPosition()
					r.due, r.more = nil, nil
					return
				}
				var told []string
				for _, m := range p.updates {
					for _, e := range m.entries {
						if strings.HasPrefix(string(e.Key), r.topic.prefix) {
							told = append(told, string(e.Key))
						}
					}
				}
				if fmt.Sprint(told) != fmt.Sprint(r.due) {
					t.Fatalf("who watches %q is told of %q, want %q", r.topic.prefix, told, r.due)
				}
				r.next, r.more, r.due = p.next, p.more, nil
			},
		})
	})
}

// TestBatchDelay checks that the hub pauses after many writes, but not after a single one.
func TestBatchDelay(t *testing.T) {
	h := NewHub(t.Context(), nil, nil, 1)
	h.subscribe("")
	for entries, want := range map[int]time.Duration{1: 0, 2 * busyEntries: maxBatchDelay + wakeDelay} {
		h.publish(&update{entries: make([]wire.Entry, entries)})
		if got := h.batchDelay(); got != want {
			t.Errorf("after %d writes the hub pauses for %v, want %v", entries, got, want)
		}
	}
}
