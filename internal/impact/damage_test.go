package impact

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestTolerable compares the search with a trial of all sets, for all patterns of broken links between four nodes.
func TestTolerable(t *testing.T) {
	links := [][2]netsim.NodeID{{0, 1}, {2, 0}, {0, 3}, {1, 2}, {3, 1}, {2, 3}}
	for pattern := range 1 << len(links) {
		var reports []netsim.FaultReport
		for i, l := range links {
			if pattern>>i&1 != 0 {
				reports = append(reports, netsim.FaultReport{Effect: netsim.Fault{Kind: netsim.Block, Nodes: netsim.Nodes(l[0]), Peers: netsim.Nodes(l[1])}, Ended: 2, Touched: 1})
			}
		}
		for intact := range netsim.NodeSet(16) {
			want := true
			for _, f := range reports {
				want = want && (f.Effect.Nodes|f.Effect.Peers)&^intact != 0
			}
			if got := DamageDuring(reports, 4, 1, 2).Tolerable(func(broken netsim.NodeSet) bool { return broken&intact == 0 }); got != want {
				t.Errorf("pattern %06b: the nodes %04b are connected: got %t, want %t", pattern, intact, got, want)
			}
		}
	}
}

func TestSpares(t *testing.T) {
	damage := DamageDuring([]netsim.FaultReport{
		{Effect: netsim.Fault{Kind: netsim.Block, Nodes: netsim.Nodes(0), Peers: netsim.Nodes(1)}, Ended: 2, Touched: 1},
		{Effect: netsim.Fault{Kind: netsim.Pause, Nodes: netsim.Nodes(3)}, Ended: 2, Touched: 1},
	}, 4, 1, 2)
	for pair, want := range map[[2]netsim.NodeID]bool{{0, 2}: true, {0, 1}: false, {1, 0}: false, {2, 3}: false, {3, 2}: false} {
		if got := damage.Spares(pair[0], pair[1]); got != want {
			t.Errorf("Spares(%d, %d) = %t, want %t", pair[0], pair[1], got, want)
		}
	}
}

func TestUndetected(t *testing.T) {
	var reports []netsim.FaultReport
	for _, p := range [][2]netsim.Time{{95, 200}, {0, 100}, {30, 33}, {50, 100}, {55, 100}} {
		reports = append(reports, netsim.FaultReport{Effect: netsim.Fault{Kind: netsim.Pause, Nodes: 1}, Began: p[0], Ended: p[1], Touched: 1})
	}
	if got, want := DamageDuring(reports, 3, 0, 100).Undetected(4, 100, 10), netsim.Time(6+3+15+5); got != want {
		t.Errorf("got %d, want %d", got, want)
	}
}

func TestFaultsOnSomeMessagesAreSurprising(t *testing.T) {
	const second = netsim.Second
	for _, tt := range []struct {
		fault netsim.Fault
		ended netsim.Time
		want  bool
	}{
		{netsim.Fault{Kind: netsim.Isolate, Nodes: 1}, 9 * second, false},
		{netsim.Fault{Kind: netsim.Isolate, Nodes: 1, Class: "vote"}, 9 * second, true},
		{netsim.Fault{Kind: netsim.Lag, Nodes: 1, Amount: 2 * second}, 4 * second, true}, // a message may still arrive
		{netsim.Fault{Kind: netsim.Lag, Nodes: 1, Amount: 2 * second}, 2 * second, false},
	} {
		reports := []netsim.FaultReport{{Effect: tt.fault, Ended: tt.ended, Touched: 1}}
		if got := DamageDuring(reports, 3, 5*second, 8*second).Surprising; got != tt.want {
			t.Errorf("%v of class %q until %v: got %t, want %t", tt.fault.Kind, tt.fault.Class, tt.ended, got, tt.want)
		}
	}
}
