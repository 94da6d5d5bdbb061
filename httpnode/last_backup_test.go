package httpnode

import (
	"net/http"
	"regexp"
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

func TestBackupAgeMetric(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	wantStatusAndText(t, do(h, "GET", "/metrics", ""), http.StatusOK, "sequitur_backup_age_seconds NaN")
	wantStatusAndText(t, do(h, "POST", backupPath, `{"time":"1999-01-01T00:00:00Z"}`), http.StatusOK, "")
	if !regexp.MustCompile(`sequitur_backup_age_seconds [1-9]`).Match(do(h, "GET", "/metrics", "").Body.Bytes()) {
		t.Error("the metrics have no age of the backup")
	}
}
