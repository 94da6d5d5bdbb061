package httpnode

import (
	"net/http"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestBackupReportsArePaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var proposals []core.Request
		handler := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusAnswered}, &proposals), Config{}).Handler()
		var clients sync.WaitGroup
		for range 20 {
			clients.Go(func() {
				w := do(handler, "POST", backupPath, `{"time":"1999-01-01T00:00:00Z"}`)
				if w.Code != http.StatusServiceUnavailable {
					t.Errorf("a report that is never committed got %d: %s", w.Code, w.Body)
				}
			})
		}
		clients.Wait()
		limit := int(backupReportTimeout/backupReportInterval) + 1
		if len(proposals) == 0 || len(proposals) > limit {
			t.Errorf("got %d proposals, want 1 to %d", len(proposals), limit)
		}
	})
}
