package httpnode

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core/view"
)

func TestReshardOutgrowsCookie(t *testing.T) {
	for _, test := range []struct {
		nodes, closedLayouts int
		want                 bool
	}{{100, 0, false}, {100, 1, true}, {400, 0, false}, {6, 40, false}, {6, 41, true}} {
		c := &view.Configuration{
			Members: make([]view.Member, test.nodes), Logs: make([]view.ShardLog, test.nodes/2*(1+test.closedLayouts)),
			Assignments: append(slices.Repeat([]view.Assignment{{Stage: view.Closed}}, test.nodes*test.closedLayouts),
				slices.Repeat([]view.Assignment{{Stage: view.Serving}}, test.nodes)...),
		}
		if got := reshardOutgrowsCookie(c, test.nodes/2); got != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
