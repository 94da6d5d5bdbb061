package httpnode

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// boundedLog is a log whose free space is set by the test.
type boundedLog struct {
	memoryLog
	free atomic.Uint64
}

func (l *boundedLog) Space() (free, least uint64, err error) { return l.free.Load(), 4000, nil }

// TestDiskSpace exhausts and frees the log's space. The machine must learn of it at boot, at the next check, and
// immediately if appends use up the space between checks. The state must not flap.
func TestDiskSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var level diskLevel
		m := &fakeMachine{}
		m.onStep = func(input core.Input, out *core.Output) {
			if level = diskLevel(input.Disk); input.Full {
				level = diskExhausted
			}
			if input.Kind == core.InputRequest {
				out.Position++
				out.Records = append(out.Records, core.Record{Key: []byte("k"), Value: make([]byte, 1000)})
				out.Replies = append(out.Replies, core.Response{ID: input.Request.ID, Status: wire.StatusCreated})
			}
		}
		log, config := new(boundedLog), Config{}
		config.setDefaults()
		e := newEngine(log, config.Logger, new(sent).send)
		e.start(m, 0)
		defer e.close()
		expect := func(when string, want diskLevel) {
			t.Helper()
			synctest.Wait()
			e.mu.Lock()
			defer e.mu.Unlock()
			if level != want {
				t.Errorf("%s, with %d bytes free: the level is %d, want %d", when, log.free.Load(), level, want)
			}
		}
		expect("at the start", diskExhausted)
		for _, step := range []struct {
			free  uint64
			level diskLevel
		}{
			{1200, diskExhausted}, {1250, diskScarce}, {2400, diskScarce}, {4500, diskShort}, {5000, diskFree}, {4500, diskFree}, {4000, diskFree},
			{3999, diskShort}, {2000, diskShort}, {1999, diskScarce}, {1000, diskScarce}, {999, diskExhausted}, {6000, diskFree},
		} {
			log.free.Store(step.free)
			time.Sleep(checkInterval)
			expect("after a look", step.level)
		}
		for range 3 {
			e.submitWithMetrics(t.Context(), core.Request{Op: wire.OpPut}).release()
		}
		expect("when 2,000 bytes were left and 3,000 are appended", diskShort)
		time.Sleep(checkInterval)
		expect("when they turn out to take less", diskFree)
	})
}
