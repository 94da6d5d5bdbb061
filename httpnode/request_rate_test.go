package httpnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestDirectWritesEndUnderLoad checks that only occasional requests write their messages themselves.
func TestDirectWritesEndUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var config Config
		config.setDefaults()
		e := newEngine(memoryLog{}, config.Logger, func(string, *wire.Message) {})
		direct := 0
		e.flushDirectly = func() { direct++ }
		e.start(&fakeMachine{onStep: func(core.Input, *core.Output) {}}, 0)
		defer e.close()
		for _, test := range []struct {
			interval time.Duration
			want     int
		}{{busyPeriod / 100, busyRequests}, {busyPeriod / 2, 20}} {
			time.Sleep(busyPeriod)
			direct = 0
			for range 20 {
				e.submitWithTimeout(t.Context(), core.Request{Op: wire.OpGet}, test.interval, false)
			}
			if direct != test.want {
				t.Errorf("%d direct writes with a request every %v, want %d", direct, test.interval, test.want)
			}
		}
	})
}
