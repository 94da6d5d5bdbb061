package mixed

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestCommandNeedsHalfOfTheDisks checks that a command may be lost only with more than half of the voters of its log.
func TestCommandNeedsHalfOfTheDisks(t *testing.T) {
	for _, test := range []struct {
		name           string
		owners         int // of each of two shards
		losses, others int // destroyed disks of the command's shard, and before them of the other shard
		want           bool
	}{
		{name: "the only disk", owners: 1, losses: 1, want: true},
		{name: "one of two", owners: 2, losses: 1},
		{name: "both", owners: 2, losses: 2, want: true},
		{name: "one of three, and two of another shard", owners: 3, losses: 1, others: 2},
		{name: "two of three", owners: 3, losses: 2, want: true},
		{name: "two of four", owners: 4, losses: 2},
		{name: "two of five", owners: 5, losses: 2},
		{name: "three of five", owners: 5, losses: 3, want: true},
	} {
		proposal := view.BootstrapProposal{MinRelease: release.V050, ShardCount: 2}
		for i := range 2 * test.owners {
			proposal.Founders = append(proposal.Founders, view.InitialMember{Address: string(rune('a' + i)), Life: view.IncarnationID(i + 1)})
		}
		c := view.InitialConfiguration(proposal)
		call := oracle.Call{Changes: []oracle.Change{{Key: "n0", Action: oracle.Delete}}, RequireQuorum: true, Status: oracle.OK}
		own, other := &c.Logs[0], &c.Logs[1]
		if !writesToSlots(&call, &own.Slots) {
			own, other = other, own
		}
		var losses []harness.Loss
		for _, voter := range slices.Concat(other.Voters[:test.others], own.Voters[:test.losses]) {
			losses = append(losses, harness.Loss{Life: voter})
		}
		if got := destroysLogMajority(c, losses, &call); got != test.want {
			t.Errorf("%s: the command may be lost: %t", test.name, got)
		}
	}
}

// TestLostCommandExemption checks that a command which a survivor has applied is not exempt, although most of its
// voters are gone.
func TestLostCommandExemption(t *testing.T) {
	const losses, command = "at 4s for 1s wipe n1,n2", "at 3s A-0 n1 write n0 add 1 within 900ms id=A-0"
	for faults, want := range map[string]uint64{losses: 0, "at 1s for 4s isolate n3 from n1,n2\n" + losses: 1} {
		if r := replay(t, faults, command); r.Verdict != lab.Holds || shell.StatsOf(&r).Writes != 1 || shell.StatsOf(&r).Lost != want {
			t.Errorf("%q: got %v %+v and %+v, want %d lost", faults, r.Verdict, r.Failure, r.Details, want)
		}
	}
}
