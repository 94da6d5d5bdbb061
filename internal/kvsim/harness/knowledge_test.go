package harness

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
)

func TestKnowledgeRejectsDots(t *testing.T) {
	var g Knowledge
	g.reset(6, 2)
	last := &Call{Write: causal.Dot{Replica: 2, Seq: 3}}
	for seq := uint64(1); seq <= 3; seq++ {
		g.addWrite(causal.Dot{Replica: 2, Seq: seq}, Write{Call: last}, 0)
	}
	for _, dot := range []causal.Dot{{Replica: 2, Seq: 3}, {Replica: 2, Seq: 5}, {Replica: 0, Seq: 1}, {Replica: 2, Seq: 0}} {
		if g.CheckNextDot(dot) == nil {
			t.Errorf("dot %s is accepted", dot)
		}
	}
	g.dropWritesAfter(2, 2)
	if g.LookupWrite(causal.Dot{Replica: 2, Seq: 3}) != nil || last.Write != (causal.Dot{}) || len(g.ByKey[0]) != 2 {
		t.Error("what a crash took is remembered")
	}
	if err := g.CheckNextDot(causal.Dot{Replica: 2, Seq: 3}); err != nil {
		t.Errorf("a dot that nobody saw cannot be used again: %v", err)
	}
}

func TestOnlyFalseSyncUndoesRevealedWrite(t *testing.T) {
	dot := causal.Dot{Replica: 2, Seq: 1}
	for name, test := range map[string]struct {
		diskLied, isRevealed bool
		want                 causal.Dot
	}{
		"after a false sync":    {diskLied: true, isRevealed: true, want: dot},
		"before any false sync": {isRevealed: true},
		"never revealed":        {diskLied: true},
	} {
		t.Run(name, func(t *testing.T) {
			var r Run
			r.Known.reset(6, 2)
			r.Impact.DiskLied = test.diskLied
			call := &Call{Write: dot}
			r.Known.addWrite(dot, Write{Call: call, Told: test.isRevealed}, 0)

			r.undoWritesAfter(dot.Replica, 0)
			if call.Undone.Dot != test.want {
				t.Errorf("the undone write is %s, want %s", call.Undone.Dot, test.want)
			}
			if r.Known.LookupWrite(dot) != nil {
				t.Error("the write is still known")
			}
		})
	}
}
