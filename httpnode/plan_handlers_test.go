package httpnode

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sequitur-kv/sequitur/internal/planapi"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

func wantResponseText(t *testing.T, n *Node, method, path, body string, status int, text string) {
	t.Helper()
	if w := do(n.Handler(), method, path, body); w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("%s %s %s: got %d %s, want %d and %q", method, path, body, w.Code, w.Body, status, text)
	}
}

func TestInvalidClusterChanges(t *testing.T) {
	n := realNode(t, Config{})
	for _, test := range [][2]string{
		{``, "must be add-members"},
		{`[]`, "not a valid JSON object"},
		{`{"action":7}`, "must be add-members"},
		{`{"action":"remove-members","addresses":[]}`, "missing or empty"},
		{`{"action":"remove-members","addresses":"a:1"}`, "must be an array"},
		{`{"action":"remove-members","addresses":["a:1", 7]}`, "host:port"},
		{`{"action":"remove-members","addresses":["a:1"],"force":"no"}`, "true or false"},
		{`{"action":"remove-members","addresses":["a:1"],"dry-run":true}`, `but not \"dry-run\"`},
		{`{"action":"add-members","addresses":["a:1"],"shard-id":1}`, "must be a string"},
		{`{"action":"set-replica-count","count":null}`, "missing or empty"},
		{`{"action":"set-replica-count","count":16}`, "from 1 to 15; got 16"},
		{`{"action":"set-replica-count","count":1.5}`, "must be an integer"},
		{`{"action":"reshard","count":1}`, "can only be previewed"},
	} {
		wantResponseText(t, n, "POST", planapi.ChangePath, test[0], http.StatusBadRequest, test[1])
	}
}

// startWithTwoReplicas is like startLimited with a replica count of 2, and writes 8 MiB for each shard.
func startWithTwoReplicas(t *testing.T, shards int, limits ...uint64) *testCluster {
	t.Helper()
	cluster := limitedCluster(t, faultnet.InMemory(t), shards, func(_ int, c *Config) { c.Machine.ReplicaCount = 2 }, limits...)
	cluster.Start()
	cluster.WaitReady()
	poll.Until(t, "the replica count", func() bool { return cluster.Nodes()[0].Status().ReplicaCount == 2 })
	fill(t, cluster.Nodes()[0], 8*shards)
	return cluster
}

func TestMergeChecksMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := startWithTwoReplicas(t, 2, limitFor(12), limitFor(12), limitFor(20), limitFor(20)).Nodes()
		merge := func(a, b int) string {
			return fmt.Sprintf(`{"action":"remove-members","addresses":[%q,%q],"merge":true}`, nodes[a].Address(), nodes[b].Address())
		}
		shortage := "Not enough memory, so nothing was changed: " + nodes[0].Address()
		wantResponseText(t, nodes[3], "POST", planapi.PlanPath, merge(1, 2), http.StatusOK, `"refusal":"`+shortage)
		wantResponseText(t, nodes[3], "POST", planapi.ChangePath, merge(1, 2), http.StatusBadRequest, shortage)
		wantResponseText(t, nodes[3], "POST", planapi.ChangePath, merge(0, 1), http.StatusOK, `"kind":"reshard"`)
		poll.Until(t, "the merge", func() bool { return len(nodes[3].Status().Members) == 2 && nodes[3].Status().Keys == 16*16 })
	})
}

// TestSmallSpare checks that only the changes that would give it a shard are refused.
func TestSmallSpare(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithTwoReplicas(t, 1, 0, 0)
		n := cluster.Nodes()[0]
		spare := limitedCluster(t, cluster.Net, 0, func(_ int, c *Config) {
			c.Machine.View = []string{n.Address()}
			c.Doors = n.config.Doors
		}, limitFor(7))
		spare.Start()
		spare.WaitReady()
		const third = `{"action":"set-replica-count","count":3}`
		shortage := spare.Nodes()[0].Address() + " would need 12 MiB"
		poll.Until(t, "the refusal", func() bool {
			return strings.Contains(do(n.Handler(), "POST", planapi.PlanPath, third).Body.String(), shortage)
		})
		wantResponseText(t, n, "POST", planapi.ChangePath, third, http.StatusBadRequest, shortage)
		self := fmt.Sprintf(`{"socket-address":%q}`, n.Address())
		wantResponseText(t, n, "DELETE", "/key-value-store-view", self, http.StatusBadRequest, shortage)
		if status, body := reshard(n, 1); status != http.StatusOK {
			t.Errorf("a reshard that leaves it a spare: %d %s", status, body)
		}
	})
}
