package shardlog

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestFirstResponseToBarrierCounts(t *testing.T) {
	var v voterState
	for _, step := range []struct{ barrier, seq, want uint64 }{{1, 5, 5}, {1, 9, 5}, {1, 3, 3}, {2, 9, 9}, {1, 4, 9}} {
		have := causal.Coverage{{Slots: shard.All(), Vector: causal.Vector{{Replica: 1, Seq: step.seq}}}}
		v.record(&wire.LogAck{Barrier: step.barrier, Have: have})
		if got := v.have.At(0).Get(1); got != step.want {
			t.Errorf("after a response to barrier %d with write %d, the leader waits for write %d, want %d", step.barrier, step.seq, got, step.want)
		}
	}
}
