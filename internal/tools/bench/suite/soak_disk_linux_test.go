package suite

import (
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestSyncDelay(t *testing.T) {
	tier.Slow(t)
	const want = 200 * time.Millisecond
	var delay atomic.Int64
	delay.Store(int64(want))
	dd, begin := exec.CommandContext(t.Context(), "dd", "if=/dev/null", "of="+t.TempDir()+"/file", "conv=fsync"), time.Now()
	if err := startWithSyncDelay(dd, &delay); err != nil {
		t.Fatal(err)
	}
	if err := dd.Wait(); err != nil || time.Since(begin) < want {
		t.Errorf("a sync took %v with the error %v, want at least %v", time.Since(begin), err, want)
	}
}
