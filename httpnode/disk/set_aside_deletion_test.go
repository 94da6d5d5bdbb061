package disk

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
)

// withReports returns the configuration that follows c once the given members have reported that they have no writes.
func withReports(c *view.Configuration, lives ...view.IncarnationID) *view.Configuration {
	epoch := c.Epoch
	for _, life := range lives {
		c, _ = c.Apply(c.Index+1, view.Report{Life: life, Epoch: epoch, Sealed: []causal.Dot{{Replica: causal.ReplicaID(life)}}})
	}
	return c
}

func configurationRecord(c *view.Configuration) core.Record {
	return core.Record{Key: core.ConfigurationRecordKey(), Value: view.AppendConfiguration(nil, c)}
}

// TestCopyOfDeletedNode deletes a node with the key k, which its next incarnation does not have.
func TestCopyOfDeletedNode(t *testing.T) {
	apply := func(c *view.Configuration, e view.Entry) *view.Configuration {
		next, _ := c.Apply(c.Index+1, e)
		return next
	}
	first := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "m", Life: 1}, {Address: "n", Life: 2}, {Address: "o", Life: 3}}})
	leaving := apply(first, view.Request{By: 2, Number: 1, Operation: view.Remove{Address: "m"}})
	left := apply(withReports(leaving, 1, 2, 3), view.VoterRemoved{Life: 1})
	expelled := withReports(apply(first, view.Request{By: 2, Number: 1, Operation: view.Remove{Address: "m", Down: []view.IncarnationID{1}}}), 2, 3)
	interrupted := withReports(apply(leaving, view.Expel{Life: 1}), 2, 3)
	emptied := apply(apply(left, view.Enter{Address: "n", Life: 4, Instead: 2}), view.Enter{Address: "o", Life: 5, Instead: 3})
	emptied = withReports(emptied, 4, 5)
	emptied = apply(emptied, view.Report{Life: 4, Epoch: emptied.Epoch, Ready: []causal.ReplicaID{emptied.Members[0].Replica}})
	if len(emptied.Shards[0].Serving) == 0 {
		t.Fatal("the empty shard has no owner")
	}

	type history = []*view.Configuration
	for name, test := range map[string]struct {
		stored  history // the configurations that the old incarnation persists
		current *view.Configuration
		kept    bool
	}{
		"handed over":                   {history{first, leaving, left, left}, left, false},
		"down":                          {history{first, expelled}, expelled, true},
		"down while leaving":            {history{first, leaving, interrupted}, interrupted, true},
		"deleted by an earlier release": {history{expelled}, expelled, true},
		"the shard has lost its data":   {history{first, leaving, left, emptied}, emptied, true},
	} {
		if last := test.stored[len(test.stored)-1]; last.MemberOf(1) >= 0 || !last.Retired(1, last.Epoch) {
			t.Fatalf("%s: the node is not deleted, or its replica id has not retired", name)
		}
		for _, sameShard := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, same shard %t", name, sameShard), func(t *testing.T) {
				fs := vfs.NewMem()
				log, _, _ := open(t, fs)
				must(t, log.startOver(append(replica(true, "k"), configurationRecord(test.stored[0]))))
				for _, c := range test.stored[1:] {
					position := log.reached() + 1
					log.Append(false, []core.Record{configurationRecord(c)}, position)
					must(t, log.wait(position))
				}
				mustClose(t, log)
				log, _, _ = open(t, fs)
				defer mustClose(t, log)
				must(t, log.startOver(slices.Concat(replica(sameShard), []core.Record{
					configurationRecord(test.current), {Key: core.IncarnationRecordKey(), Value: codec.AppendFixed64(nil, 9)}, watermarkRecord(test.current.Epoch, 6),
				})))
				log.becomeReady(true)
				if aside := keysAside(t, log.Log); (aside != "[]") != test.kept {
					t.Errorf("the keys %s are set aside; want kept = %t", aside, test.kept)
				}
			})
		}
	}
}
