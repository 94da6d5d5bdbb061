package httpnode

import (
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/sequitur-kv/sequitur/core"
)

// gatedLog is a log whose reads wait for their results.
type gatedLog struct {
	memoryLog
	begun   atomic.Int64
	results chan error
}

func (l *gatedLog) Read([]core.Record) error {
	l.begun.Add(1)
	return <-l.results
}

// TestReaders checks that the readers are bounded and reused, and that a failed or hung read stops nothing else.
func TestReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const perWake = 2 * maxReaders
		log := &gatedLog{results: make(chan error)}
		defer close(log.results)
		var lastID uint64
		loaded := map[uint64]bool{}
		e := newEngine(log, slog.New(slog.DiscardHandler), new(sent).send)
		e.start(&fakeMachine{onStep: func(input core.Input, out *core.Output) {
			if input.Kind == core.InputLoaded {
				loaded[input.Load.ID] = true
				return
			}
			for range perWake {
				lastID++
				out.Loads = append(out.Loads, core.Load{ID: lastID})
			}
		}}, 0)
		defer e.close()
		for range perWake - 1 {
			log.results <- io.ErrUnexpectedEOF
		}
		synctest.Wait()
		e.onTimer()
		synctest.Wait()
		running := int(log.begun.Load()) - len(loaded)
		failed := e.snapshotStats().failedLoads
		if running != maxReaders || len(loaded) != perWake-1 || failed != perWake-1 {
			t.Errorf("%d loads are running, %d have ended, and %d have failed", running, len(loaded), failed)
		}
	})
}
