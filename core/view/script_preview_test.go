package view_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// preview prints the plan for each line, in a cluster of its own. The arguments are the locations of the initial members
// and of the spares, and the numbers of shards and replicas: "preview owners=(x,y,eu/z) spares=x shards=1 replicas=3".
// The lines are:
//
//	nothing | remove bc [merge=yes] [force=yes] | add d shard=1 | reshard 2 | replicas 5
//
// Each may have observations: down=, overdue=, full=, importing= and nonvoters=, with incarnations such as b1,c1.
func preview(t *testing.T, d *datadriven.TestData) string {
	c := clusterForPreview(t, d)
	var out strings.Builder
	for line := range strings.Lines(d.Input) {
		words := strings.Fields(line)
		named := arguments(words)
		down := lives(cmp.Or(named["down"], named["overdue"]))
		plan := c.Preview(parseChange(t, words), view.Observations{
			Unavailable:  down,
			Silent:       down,
			Overdue:      lives(named["overdue"]),
			Full:         lives(named["full"]),
			Importing:    lives(named["importing"]),
			NonVoters:    lives(named["nonvoters"]),
			ReplaceAfter: time.Minute,
		})
		if plan.Result != view.Done {
			fmt.Fprintf(&out, "%s: refused\n  %s\n", strings.TrimSpace(line), plan.Refusal)
			continue
		}
		fmt.Fprintf(&out, "%s: shards %v, spares %v\n", strings.TrimSpace(line), plan.Shards, plan.Spares)
		for _, step := range plan.Steps {
			fmt.Fprintf(&out, "  %s\n", step)
		}
		for _, o := range plan.Obstacles {
			fmt.Fprintf(&out, "  %s: %s\n", o.Kind, o.Text)
		}
	}
	return out.String()
}

func clusterForPreview(t *testing.T, d *datadriven.TestData) *view.Configuration {
	proposal := view.BootstrapProposal{MinRelease: release.V070, ShardCount: 1}
	var count view.Declare
	d.MaybeScanArgs(t, "shards", &proposal.ShardCount)
	d.MaybeScanArgs(t, "replicas", &count.ReplicaCount)
	owners, _ := d.Arg("owners")
	spares, _ := d.Arg("spares")
	entries := []view.Entry{count}
	for i, word := range append(owners.Vals, spares.Vals...) {
		address := string(rune('a' + i))
		m := view.InitialMember{Address: address, Life: life(address + "1"), Location: locate(word), Restoring: d.HasArg("restoring")}
		if i < len(owners.Vals) {
			proposal.Founders = append(proposal.Founders, m)
		} else {
			entries = append(entries, view.Enter{Address: address, Life: m.Life}, view.Locate{Life: m.Life, Location: m.Location})
		}
	}
	if d.HasArg("proxy") {
		entries = append(entries, view.Proxy{Address: "a", Life: life("a2"), After: life("a1")})
	}
	return applyAll(view.InitialConfiguration(proposal), entries...)
}

func parseChange(t *testing.T, words []string) view.Change {
	named := arguments(words)
	change := view.Change{Merge: named["merge"] != "", Force: named["force"] != ""}
	switch words[0] {
	case "nothing":
	case "remove":
		change.Kind = view.RemoveMembers
		change.Addresses = strings.Split(words[1], "")
	case "add":
		change.Kind = view.AddMembers
		change.Addresses = strings.Split(words[1], "")
		change.Shard = shard.ID(number(t, named["shard"]))
	case "reshard":
		change.Kind = view.ChangeShardCount
		change.Count = int(number(t, words[1]))
	case "replicas":
		change.Kind = view.ChangeReplicaCount
		change.Count = int(number(t, words[1]))
	default:
		t.Fatalf("unknown change %q", words)
	}
	return change
}
