package httpnode

import (
	"net/http"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// laggingHeader is set on every response of a node with lasting lag, so that clients prefer other nodes. They see it
// end when they next request the list of nodes.
const laggingHeader = "Sequitur-Lagging"

var laggingValue = []string{"true"}

// setLagging records whether this node has lasting lag. It runs in every step, so it avoids a needless atomic store.
func (e *engine) setLagging(lagging bool) {
	if lagging != e.lagging.Load() {
		e.lagging.Store(lagging)
	}
}

// markIfLagging sets laggingHeader if this node has lasting lag.
func (e *engine) markIfLagging(w http.ResponseWriter) {
	if e.lagging.Load() {
		w.Header()[laggingHeader] = laggingValue
	}
}

// TransferStatus is the progress of the long state transfers that a node is receiving.
type TransferStatus struct {
	Slots     int     `json:"slots"`
	SlotsDone int     `json:"slots-done"`
	Bytes     uint64  `json:"bytes"`        // received so far
	Left      float64 `json:"seconds-left"` // estimated; 0 if unknown
}

// transferStatusOf returns nil if no long transfer is in progress.
func transferStatusOf(p core.TransferProgress) *TransferStatus {
	if p.Slots == 0 {
		return nil
	}
	return &TransferStatus{Slots: p.Slots, SlotsDone: p.SlotsDone, Bytes: p.Bytes, Left: roundedSeconds(p.Left)}
}

func roundedSeconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }

func collectLagMetrics(out metricSink, s *core.Stats) {
	sendGauge(out, "lag_seconds", roundedSeconds(s.Lag), "How long this node has been missing a write that a replica has reported, or has been copying its shard.")
	sendGauge(out, "transfer_slots", s.Transfer.Slots, "Slots of the long state transfers that this node is receiving; 0 if there are none.")
	sendGauge(out, "transfer_slots_done", s.Transfer.SlotsDone, "Slots that these transfers have completed.")
	sendGauge(out, "transfer_bytes", s.Transfer.Bytes, "Data that these transfers have received.")
	sendGauge(out, "transfer_left_seconds", roundedSeconds(s.Transfer.Left), "Estimated time until these transfers end; 0 if unknown.")
	sendGauge(out, "restore_left_seconds", roundedSeconds(s.RestoreLeft), "Estimated time until the running restore ends; 0 if unknown.")
}
