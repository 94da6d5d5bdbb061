package view_test

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Each entry was safe when it was proposed. Stored entries of release 0.7.0 must keep their effect all the same.
func TestLogRefusesRemovalAfterAnother(t *testing.T) {
	remove := func(number uint64, address string, down ...view.IncarnationID) view.Entry {
		return view.Request{By: 3, Number: number, Operation: view.Remove{Address: address, Down: down}}
	}
	const log, replicaOfA = 4, 1
	for name, entries := range map[string][]view.Entry{
		"concurrent deletions": {remove(1, "a", 1), remove(2, "b", 2)},
		"late expulsion":       {remove(1, "b"), remove(2, "a", 1), view.Expel{Life: 2}},
		"the first has sealed the log, and has no plain writes": {
			remove(1, "a"),
			view.Seal{Final: causal.Dot{Replica: log, Seq: 5}},
			view.Report{Life: 1, Epoch: 2, Sealed: []causal.Dot{{Replica: replicaOfA}}},
			view.Expel{Life: 1},
			remove(2, "b", 2),
		},
	} {
		for minimum, wantEnded := range map[release.Number]bool{release.V070: true, release.V080: false} {
			founders := []view.InitialMember{{Address: "a", Life: 1}, {Address: "b", Life: 2}, {Address: "c", Life: 3}}
			c := view.InitialConfiguration(view.BootstrapProposal{MinRelease: minimum, ShardCount: 1, Founders: founders})
			c = applyAll(c, entries...)
			if !c.HasEnded(1) || c.HasEnded(2) != wantEnded || c.Log(log).Dead != wantEnded {
				t.Errorf("%s, release %v: %v have ended, and the log is dead: %v", name, minimum, c.Ended, c.Log(log).Dead)
			}
		}
	}
}
