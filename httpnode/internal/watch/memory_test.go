package watch

import (
	"slices"
	"strings"
	"testing"
)

const sceneValue = 1_000_000 // bytes

// TestStalledUpdates checks that an update that has left the hub's buffer is charged once for all its watchers, and
// that they are disconnected if it does not fit.
func TestStalledUpdates(t *testing.T) {
	withScene(t, func(s *scene) {
		const fit = 2 * minCatchUpMemory / sceneValue
		const updates = fit + 2 + bufferBytes/sceneValue
		reader := s.watch(Query{Values: true}, false)
		var stalled [updates][2]*testClient
		for i := range updates {
			q := Query{Prefix: string(rune('a' + i)), Values: true}
			stalled[i] = [2]*testClient{s.watch(q, true), s.watch(q, true)}
			s.put(q.Prefix, `"`+strings.Repeat("x", sceneValue)+`"`)
			s.settle()
		}
		if got := len(slices.Concat(reader.batches()...)); got != updates || reader.ended.Load() {
			s.t.Errorf("the reader has %d entries, want %d; ended: %t", got, updates, reader.ended.Load())
		}
		for i, pair := range stalled {
			if first, second, want := pair[0].ended.Load(), pair[1].ended.Load(), i == fit || i == fit+1; first != want || second != want {
				s.t.Errorf("watchers of update %d ended: %t and %t, want %t", i, first, second, want)
			}
		}
	})
}
