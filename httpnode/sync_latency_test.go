package httpnode

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowestRecentSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := syncStats{origin: time.Now()}
		for i, step := range []struct{ after, took, want time.Duration }{
			{0, 0, 0},
			{0, 7, 7},
			{0, 3, 7},
			{time.Second, 5, 7},
			{8 * time.Second, 0, 7},
			{time.Second, 2, 5}, // reuses the slot of the slowest one
			{time.Second, 0, 2},
			{time.Hour, 0, 0},
		} {
			if time.Sleep(step.after); step.took > 0 {
				s.observe(step.took)
			}
			if got := s.slowestRecent(); got != step.want {
				t.Errorf("step %d: got %v, want %v", i, got, step.want)
			}
		}
	})
}
