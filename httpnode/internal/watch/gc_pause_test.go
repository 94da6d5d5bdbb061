package watch

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestCollectionPauseEnds checks that a watcher which is still reading its first event does not keep tombstones for
// longer than maxCollectionPause, and resumes their collection only once.
func TestCollectionPauseEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := new(machineNode)
		pause := collectionPause{node: node}
		pause.begin()
		for _, want := range []int32{1, 0} {
			time.Sleep(maxCollectionPause * 3 / 4)
			if got := node.pauses.Load(); got != want {
				t.Errorf("after %v there are %d pauses, want %d", time.Since(pause.since), got, want)
			}
		}
		if pause.end(); node.pauses.Load() != 0 {
			t.Errorf("at the end there are %d pauses", node.pauses.Load())
		}
	})
}
