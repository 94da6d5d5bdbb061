package core

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

func TestRepeatsReport(t *testing.T) {
	earlier := view.AppendEntry(nil, view.Report{Life: 1, Epoch: 2})
	all := shard.All()
	have, _ := causal.Coverage(nil).AddSlots(&all).Raise(&all, 0, causal.Dot{Replica: 1, Seq: 5})
	for _, test := range []struct {
		name  string
		entry view.Entry
		want  bool
	}{
		{"more writes", view.Report{Life: 1, Epoch: 2, Have: have}, true},
		{"another node", view.Report{Life: 2, Epoch: 2}, false},
		{"a later epoch", view.Report{Life: 1, Epoch: 3}, false},
		{"a final write", view.Report{Life: 1, Epoch: 2, Sealed: []causal.Dot{{Replica: 1, Seq: 5}}}, false},
		{"a finished transfer", view.Report{Life: 1, Epoch: 2, Ready: []causal.ReplicaID{4}}, false},
		{"another kind of entry", view.Expel{Life: 1}, false},
	} {
		encoded := view.AppendEntry(nil, test.entry)
		if repeatsReport(encoded, earlier) != test.want || repeatsReport(earlier, encoded) != test.want {
			t.Errorf("%s: repeatsReport is not %t in both directions", test.name, test.want)
		}
	}
}
