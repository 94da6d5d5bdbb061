package suite

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
)

// Performance targets for a cluster whose nodes record their inputs for replay (kvnode --record).
const (
	minRecordingThroughput = 0.85 // relative throughput
	minReplaySpeed         = 10   // relative to real time
)

// benchRecordingOverhead measures how much throughput a cluster loses when its nodes record their inputs (kvnode
// --record). It then measures how fast one node's recording can be replayed.
func benchRecordingOverhead(o options, w io.Writer) error {
	recorded := o
	recorded.record = filepath.Join(o.scratch, "recordings")
	p := clusterComparison{
		description: "records its inputs",
		names:       [2]string{"unrecorded", "recorded"},
		targets:     [2]float64{minRecordingThroughput, minRecordingThroughput},
	}
	return p.withClusters(o, recorded, func() error {
		missed, err := p.compareWorkloads(o, w)
		if err = cmp.Or(err, p.clusters[1].Nodes[0].Stop(syscall.SIGTERM)); err != nil {
			return err
		}
		slow, err := measureReplaySpeed(o.ctx, filepath.Join(recorded.record, "0"), w)
		return cmp.Or(err, errIfTargetMissed(slow || missed))
	})
}

// measureReplaySpeed replays the recording of a node, prints how fast that was, and reports whether it was slower than
// minReplaySpeed.
func measureReplaySpeed(ctx context.Context, dir string, w io.Writer) (tooSlow bool, err error) {
	text, err := commandOutput(newInterruptibleCommand(ctx, "go", "run", "github.com/sequitur-kv/sequitur/cmd/simulate", "replay-node", "--json", dir))
	if err != nil {
		return false, err
	}
	var summary struct {
		File     string
		Inputs   uint64
		Recorded float64 `json:"recorded-seconds"`
		Replayed float64 `json:"replayed-seconds"`
		End      string
	}
	if err := json.Unmarshal(text, &summary); err != nil {
		return false, err
	}
	info, err := os.Stat(summary.File)
	if err != nil {
		return false, err
	}
	speed := summary.Recorded / summary.Replayed
	fmt.Fprintf(w, "\na node recorded %d inputs in %.0f s (%.0f bytes each on disk); replaying them took %.1f s, %.0f times as fast as real time (target: at least %d); end of recording: %s\n",
		summary.Inputs, summary.Recorded, float64(info.Size())/float64(summary.Inputs), summary.Replayed, speed, minReplaySpeed, summary.End)
	return speed < minReplaySpeed, nil
}
