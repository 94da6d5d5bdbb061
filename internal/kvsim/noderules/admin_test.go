package noderules

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// TestAdminMatching checks that two requests explain two decisions in any order, but no third one.
func TestAdminMatching(t *testing.T) {
	remove := &harness.Call{Request: new(shell.Request)}
	remove.Member = "n2"
	remove.Request.Op = wire.OpRemove
	drain := &harness.Call{Request: new(shell.Request)}
	drain.Request.Op = wire.OpReconfigure
	drain.Request.Value = view.AppendChange(nil, remove.Change())
	fitsBoth := view.Reconfigure{Change: remove.Change()}
	fitsRemove := view.Remove{Address: "n2"}

	for name, operations := range map[string][]view.Operation{
		"ambiguous first":  {fitsBoth, fitsRemove, fitsBoth},
		"ambiguous second": {fitsRemove, fitsBoth, fitsBoth},
		"decided twice":    {fitsRemove, fitsRemove},
	} {
		matching := adminMatching{}
		for i, operation := range operations {
			d := &harness.AdminDecision{}
			d.Operation = operation
			d.Index = uint64(i + 1)
			got := matching.assign(d, []*harness.Call{remove, drain}, map[*harness.Call]bool{})
			want := i < len(operations)-1
			if got != want {
				t.Errorf("%s: decision %d has a request: %v, want %v", name, d.Index, got, want)
			}
		}
	}
}
