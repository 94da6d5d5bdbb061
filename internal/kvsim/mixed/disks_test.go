package mixed

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
)

// TestCommandNeedsHalfOfTheDisks checks that a command may be lost only with more than half of the voters of its log,
// and only if no survivor has applied it. The command is sent at 1 s, and one disk is destroyed in each later second.
func TestCommandNeedsHalfOfTheDisks(t *testing.T) {
	for _, test := range []struct {
		name           string
		owners         int // of each of two shards
		losses, others int // destroyed disks of the command's shard, and before them of the other shard
		applied        bool
		want           netsim.Time
	}{
		{name: "the only disk", owners: 1, losses: 1, want: 2 * second},
		{name: "one of two", owners: 2, losses: 1},
		{name: "both", owners: 2, losses: 2, want: 3 * second},
		{name: "one of three, and two of another shard", owners: 3, losses: 1, others: 2},
		{name: "two of three", owners: 3, losses: 2, want: 3 * second},
		{name: "two of three, but the third has applied it", owners: 3, losses: 2, applied: true},
		{name: "two of four", owners: 4, losses: 2},
		{name: "two of five", owners: 5, losses: 2},
		{name: "three of five", owners: 5, losses: 3, want: 4 * second},
	} {
		proposal := view.BootstrapProposal{MinRelease: release.V050, ShardCount: 2}
		for i := range 2 * test.owners {
			proposal.Founders = append(proposal.Founders, view.InitialMember{Address: string(rune('a' + i)), Life: view.IncarnationID(i + 1)})
		}
		c := view.InitialConfiguration(proposal)
		call := oracle.Call{Changes: []oracle.Change{{Key: "n0", Action: oracle.Delete}}, RequireQuorum: true, Status: oracle.OK, Invoked: second.Duration()}
		own, other := &c.Logs[0], &c.Logs[1]
		if !writesToSlots(&call, &own.Slots) {
			own, other = other, own
		}
		written := causal.Context{Vector: causal.Vector{{Replica: own.Replica, Seq: 1}}}
		response := &shell.Response{}
		response.Token, _ = c.Tokens.Append(nil, nil, written)
		r := &run{Scenario: Scenario{Nodes: 2 * test.owners}, layouts: []timedConfiguration{{Configuration: c}}}
		r.log.Calls, r.log.Attempts = []oracle.Call{call}, []workload.Attempt{{Request: &shell.Request{}, Response: response}}
		for i, voter := range slices.Concat(other.Voters[:test.others], own.Voters[:test.losses]) {
			loss := diskLoss{at: netsim.Time(2+i) * second, incarnation: voter, replicas: []causal.ReplicaID{causal.ReplicaID(voter)}}
			if test.applied {
				have, _ := causal.Coverage{}.AddSlots(&own.Slots).Raise(&own.Slots, 0, written.Vector[0])
				loss.survivors = []causal.Coverage{have}
			}
			r.losses = append(r.losses, loss)
		}
		if got := r.lostAt(0); got != test.want {
			t.Errorf("%s: the command may be lost at %v, want %v", test.name, got, test.want)
		}
	}
}
