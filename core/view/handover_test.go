package view_test

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
)

// founded returns the founding of a one-shard cluster whose members have the incarnations 1, 2 and so on.
func founded(addresses ...string) view.BootstrapProposal {
	f := view.BootstrapProposal{ShardCount: 1}
	for i, address := range addresses {
		f.Founders = append(f.Founders, view.InitialMember{Address: address, Life: view.IncarnationID(i + 1)})
	}
	return f
}

// applied returns c after the entries.
func applied(c *view.Configuration, entries ...view.Entry) *view.Configuration {
	for _, e := range entries {
		c, _ = c.Apply(c.Index+1, e)
	}
	return c
}

// A member that has reported, but without its last write, is not redundant.
func TestLeaverMustSeal(t *testing.T) {
	c := applied(view.InitialConfiguration(founded("a", "b", "c")),
		view.Request{By: 1, Number: 1, Operation: view.Remove{Address: "c"}},
		view.Report{Life: 3, Epoch: 2},
	)
	if c.IsLeavingMemberReplicated(3, nil) {
		t.Error("c may leave although its last write is unknown")
	}
}

// A leaving learner has no last write to report, but other leaving members still wait for its report.
func TestLeaverWaitsForSilentLearner(t *testing.T) {
	c := applied(view.InitialConfiguration(founded("a", "b", "c", "d")),
		view.Enter{Address: "e", Life: 5},
		view.Request{By: 1, Number: 1, Operation: view.AddMember{Address: "e", Shard: 1}},
		view.Request{By: 1, Number: 2, Operation: view.Remove{Address: "e"}},
		view.Request{By: 1, Number: 3, Operation: view.Remove{Address: "d"}},
	)
	if lives := c.NodesDelayingRemoval(4); !slices.Contains(lives, 5) {
		t.Errorf("d waits for %v, and e has not said what it holds", lives)
	}
}

func TestImpossibleConfigurationsAreRejected(t *testing.T) {
	f := founded("a", "b")
	c := view.InitialConfiguration(f)
	c.Ended = []view.IncarnationID{2}
	r := codec.NewReader(view.AppendConfiguration(nil, c))
	if view.ReadConfiguration(&r); r.Close() == nil {
		t.Error("decoded a configuration in which a member's incarnation has ended")
	}
	f.ShardCount = 0
	r = codec.NewReader(view.AppendBootstrapProposal(nil, f))
	if view.ReadBootstrapProposal(&r); r.Close() == nil {
		t.Error("a founding without shards is read")
	}
}
