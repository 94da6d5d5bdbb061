package faults

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

func TestOnlyMajorityErrorOutlastsItsCorrection(t *testing.T) {
	for _, test := range []struct {
		name        string
		wrongClocks int // of six
		cutPeers    int
		cutAt       netsim.Time
		want        time.Duration
	}{
		{"majority", 4, 3, netsim.Second, 5750 * time.Millisecond},
		{"half", 3, 3, netsim.Second, 2 * time.Second},
		{"cut from a minority", 4, 2, netsim.Second, 2 * time.Second},
		{"cut after the correction", 4, 3, 3 * netsim.Second, 2 * time.Second},
	} {
		skew := netsim.Fault{Kind: netsim.Skew, Nodes: netsim.FirstNodes(test.wrongClocks), Amount: netsim.Second}
		cut := netsim.Fault{Kind: netsim.Isolate, Nodes: netsim.Nodes(5), Peers: netsim.FirstNodes(test.cutPeers)}
		harmless := netsim.Fault{Kind: netsim.Block, Nodes: netsim.Nodes(3), Peers: netsim.Nodes(4)}
		got := ClockErrors([]netsim.FaultReport{
			{Effect: skew, Ended: 2 * netsim.Second, Touched: 1},
			{Effect: harmless, Ended: 9 * netsim.Second, Touched: 1},
			{Effect: cut, Began: test.cutAt, Ended: 5 * netsim.Second, Touched: 1},
		}, 6)
		if len(got) != 1 || got[0].To != test.want {
			t.Errorf("%s: got %+v, want one error until %v", test.name, got, test.want)
		}
	}
}
