package volume

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var stepRule = Rule{
	Name: "volume.step_is_bounded",
	Description: "The records and messages of one step are bounded by the node's limits and the size of one slot, however many keys " +
		"it copies, imports, expires or gives up.",
}

// stepBounds returns the most keys that one step may write or delete, and the most bytes that it may write or send to
// one peer. A step may finish one part and one slot of a transfer, apply the streams that were waiting for it, and do
// one batch of each kind of background work.
func (r *run) stepBounds() (keys, bytes int) {
	s, limits := &r.scale, &r.scale.config.Limits
	background := limits.Expired + limits.Tombstones + limits.Dropped + 2*limits.ImportBatch + 2*r.keys.fullest
	keys = limits.Scanned + r.keys.fullest + (r.Nodes-1)*s.config.MaxBuffered + background
	bytes = limits.PartBytes + (r.keys.fullest+limits.ImportBatch)*s.valueBytes*3/2 + (r.Nodes-1)*s.streamBytes()
	return keys, bytes
}

// checkStep returns an error if the output of the latest step exceeds stepBounds.
func (n *node) checkStep(out *core.Output) error {
	maxKeys, maxBytes := n.run.stepBounds()
	keys, written := 0, 0
	for _, record := range out.Records {
		written += len(record.Key) + len(record.Value)
		if record.Key[0] == harness.RecordVersion || record.Key[0] == harness.RecordImport {
			keys++
		}
	}
	if keys > maxKeys || written > maxBytes {
		return fmt.Errorf("wrote or deleted %d keys and %s of records in one step, want at most %d keys and %s",
			keys, kib(written), maxKeys, kib(maxBytes))
	}
	for peer, to := range n.run.names[:n.run.Nodes] {
		sent := 0
		for _, frame := range n.Sent {
			if int(frame.To) == peer {
				sent += frame.Bytes
			}
		}
		if sent > maxBytes {
			return fmt.Errorf("sent %s to %s in one step, want at most %s", kib(sent), to, kib(maxBytes))
		}
	}
	return nil
}
