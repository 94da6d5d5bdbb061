package core

import (
	"testing"

	"pgregory.net/rapid"

	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// The window holds exactly the counters that were marked and are not too old, in any order of arrival.
func TestExecutedIsASet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		window := rapid.SampledFrom([]int{1, 3, 64, 100, 1 << 16}).Draw(t, "window")
		e, executedWindow := newDedupWindow(0, window), uint64(window)
		taken := map[uint64]bool{}
		highest := uint64(0)
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			counter := rapid.OneOf(
				rapid.Uint64Range(1, 200),
				rapid.Uint64Range(max(executedWindow, 4)-3, executedWindow+200),
				rapid.Uint64Range(1, 5*executedWindow),
			).Draw(t, "counter")
			tooOld := highest >= executedWindow && counter <= highest-executedWindow
			if e.isTooOld(counter) != tooOld {
				t.Fatalf("%d is too old below %d: %t", counter, highest, !tooOld)
			}
			if !tooOld && e.wasAccepted(counter) != taken[counter] {
				t.Fatalf("%d was taken: %t", counter, !taken[counter])
			}
			e.markAccepted(counter)
			if !tooOld {
				taken[counter] = true
				highest = max(highest, counter)
			}
		}
		for counter := range taken {
			if !e.isTooOld(counter) && !e.wasAccepted(counter) {
				t.Fatalf("%d is forgotten", counter)
			}
		}
	})
}
