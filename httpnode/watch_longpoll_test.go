package httpnode

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/sequitur-kv/sequitur/core"
)

// stallingLog is a Log that is durable at once, except while it is stalled.
type stallingLog struct {
	manualLog
	stalled  atomic.Bool
	position atomic.Uint64 // of the last Append
}

func (l *stallingLog) Append(_ bool, _ []core.Record, position core.Position) core.Position {
	if l.position.Store(uint64(position)); l.stalled.Load() {
		return 0
	}
	return position
}

// TestWatchWaitsForSync checks that a write reaches a watcher as soon as it is durable, and no earlier.
func TestWatchWaitsForSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, hangUp := context.WithCancel(t.Context())
		log := new(stallingLog)
		s := &watchScene{t: t, node: realNode(t, Config{Log: log}), ctx: ctx}
		s.put("other", 1)
		watcher := s.watch("w", true)

		log.stalled.Store(true)
		s.clients.Go(func() { do(s.node.Handler(), "PUT", keyPathPrefix+"w", `{"value":1}`) })
		synctest.Wait()
		s.wantKeys(watcher, 0)

		log.stalled.Store(false)
		log.advanced(core.Position(log.position.Load()), nil)
		synctest.Wait()
		s.wantKeys(watcher, 1)
		hangUp()
		s.clients.Wait()
	})
}
