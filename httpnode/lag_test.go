package httpnode

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

func TestProgressIsReported(t *testing.T) {
	m := &fakeMachine{configuration: bootstrapConfig(1, testAddress, "a:1", "b:1"), figures: core.Stats{
		Lag: 1500 * time.Millisecond, RestoreLeft: time.Minute, Transfer: core.TransferProgress{Slots: 1024, SlotsDone: 256, Bytes: 99, Left: 3 * time.Second},
	}}
	n := fakeNode(t, m, Config{})
	for _, part := range []string{`"lag-seconds":1.5,"transfer":{"slots":1024,"slots-done":256,"bytes":99,"seconds-left":3}`, `"restore-seconds-left":60`} {
		if w := do(n.Handler(), "GET", statusPath, ""); !strings.Contains(w.Body.String(), part) {
			t.Errorf("the status has no %s: %s", part, w.Body)
		}
	}
	wantMetrics(t, n, "lag_seconds 1.5", "transfer_slots 1024", "transfer_slots_done 256", "transfer_bytes 99", "transfer_left_seconds 3", "restore_left_seconds 60")
}

// TestLastingLag lets a node drop replicated values, as if its memory were full.
func TestLastingLag(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := faultyCluster(t, nil)
		writer, behind := nodes[0], nodes[2]
		setMemory := func(state core.MemoryPressure) {
			behind.engine.mu.Lock()
			defer behind.engine.mu.Unlock()
			behind.engine.memory.state = state
		}
		isMarked := func(n *faultyNode, path string) bool {
			return do(n.Handler(), "GET", path, "").Header().Get(laggingHeader) == "true"
		}
		setMemory(core.MemoryFull)
		if w := do(writer.Handler(), "PUT", keyPathPrefix+"k", `{"value":1}`); w.Code != http.StatusCreated {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
		behind.wantProblem(t, ProblemStatus{Kind: core.ProblemLag, Member: behind.Address(), Text: "so its reads may be stale"})
		for _, path := range []string{keyPathPrefix + "k", nodesPath} {
			if !isMarked(behind, path) || isMarked(writer, path) {
				t.Errorf("%s: only the node that lags must set %s", path, laggingHeader)
			}
		}
		setMemory(core.MemoryFree)
		poll.Until(t, "the end of the lag", func() bool { return behind.Status().Lag == 0 && !isMarked(behind, nodesPath) })
	})
}
