package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestBudgetChangesNoResponse sends the same requests to a cluster that ejects every value, and to one that ejects none.
func TestBudgetChangesNoResponse(t *testing.T) {
	tier.Slow(t)
	loads := 0
	rapid.Check(t, func(r *rapid.T) {
		resident := newCluster(t, 4, 2, nil)
		cold := newCluster(t, 4, 2, func(c *core.Config) {
			c.StoreBytes = 1
			c.Limits.MinColdBytes = 1
			c.Limits.LoadBytes = 1
		})
		for _, c := range []*cluster{resident, cold} {
			c.advance(3 * time.Second)
			c.putDocuments(comparedKeys...)
		}
		for i := range 30 {
			node := rapid.SampledFrom(cold.names).Draw(r, "node")
			request := drawComparedRequest(r, cold, fmt.Sprint("id", i))
			for range rapid.IntRange(1, 2).Draw(r, "copies") {
				got := cold.describeResponse(node, request)
				want := resident.describeResponse(node, request)
				if got != want {
					r.Fatalf("with a budget: %s\nwithout: %s", got, want)
				}
			}
		}
		cold.wantNoLoadWaits()
		loads += len(cold.takeLoads())
	})
	if loads == 0 {
		t.Error("no value was loaded")
	}
}

var (
	comparedKeys   = []string{"a", "b", "c", "d"}
	comparedValues = []string{documentOf("a"), documentOf("b"), `"short"`, `{"n":1}`, "7", "[1]", string(wire.LeaseValue(5, []byte(`"ada"`)))}
)

func drawComparedRequest(r *rapid.T, c *cluster, id string) core.Request {
	keys := rapid.SliceOfNDistinct(rapid.SampledFrom(comparedKeys), 1, 3, rapid.ID).Draw(r, "keys")
	query := wire.Listing{Values: true, Limit: 1 << 12}
	switch rapid.SampledFrom([]string{"change", "get", "put", "change", "read", "list", "watch"}).Draw(r, "request") {
	case "get":
		return core.Request{Op: wire.OpGet, Key: keys[0], Quorum: rapid.Bool().Draw(r, "quorum")}
	case "put":
		return core.Request{Op: wire.OpPut, Key: keys[0], Value: drawComparedValue(r), If: drawComparedCondition(r)}
	case "read":
		query.Keys = slices.Sorted(slices.Values(keys))
		return core.Request{Op: wire.OpList, Quorum: true, Value: wire.AppendListing(nil, &query)}
	case "change":
		w := wire.Write{ID: rapid.SampledFrom([]string{"", id}).Draw(r, "id")}
		for _, key := range keys {
			w.Changes = append(w.Changes, drawComparedChange(r, key))
		}
		w.Alone = !w.NeedsQuorum() && rapid.Bool().Draw(r, "alone")
		return changeRequest(w)
	case "watch":
		query.Since = &wire.ChangesSince{}
	}
	request := c.listRequest(query)
	request.Shard = shard.InitialLayout(2).Owner(shard.SlotOf(keys[0]))
	return request
}

func drawComparedValue(r *rapid.T) []byte {
	return []byte(rapid.SampledFrom(comparedValues).Draw(r, "value"))
}

func drawComparedCondition(r *rapid.T) (c core.Condition) {
	switch rapid.SampledFrom([]string{"none", "value", "none", "existence"}).Draw(r, "condition") {
	case "value":
		c = wire.ValueCondition(drawComparedValue(r))
	case "existence":
		c.Asked = true
	}
	c.Not = c.Asked && rapid.Bool().Draw(r, "not")
	return c
}

func drawComparedChange(r *rapid.T, key string) wire.Change {
	change := rapid.SampledFrom([]wire.Change{
		{Action: wire.Touch, TTL: 600},
		{Action: wire.Put, Previous: true},
		{Action: wire.Put},
		{Action: wire.Put, KeepTTL: true},
		{Action: wire.Put, Lease: 5, TTL: 600},
		{Action: wire.Put, Revision: 1},
		{Action: wire.Delete, Previous: true},
		{Action: wire.Check},
		{Action: wire.Add, Amount: 1},
		{Action: wire.Amend, Insert: [][]byte{[]byte("2")}},
	}).Draw(r, "change")
	change.Key = key
	change.If = drawComparedCondition(r)
	if change.Action == wire.Put {
		change.Value = drawComparedValue(r)
	}
	return change
}

// describeResponse runs a request, and returns its response without timestamps, which depend on the order of messages.
func (c *cluster) describeResponse(node string, request core.Request) string {
	id := c.do(node, request)
	c.advance(10 * time.Millisecond)
	r := c.awaitResponse(id)
	text := fmt.Sprint(r.Status, " ", r.Reason)
	switch request.Op {
	case wire.OpChange:
		outcome, _ := wire.ReadOutcome(r.Value)
		text += fmt.Sprint(outcome.Failed, outcome.Repeated)
		for _, e := range outcome.Effects {
			text += fmt.Sprintf(", %v %s %t", e.Status, e.Value, e.Expires != 0)
		}
	case wire.OpList:
		part, _ := wire.ReadPart(r.Value)
		for e, ok := part.Next(); ok; e, ok = part.Next() {
			text += fmt.Sprintf(", %s=%s %t", e.Key, e.Value, e.Expires != 0)
		}
	default:
		text += string(r.Value)
	}
	return text
}
