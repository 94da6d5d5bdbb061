//go:build linux

package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// tryCommand runs a command in the environment of node i, and checks its exit code and its output. In line and want,
// $0 stands for the address of node 0, and so on.
func (c *cluster) tryCommand(t *testing.T, i int, line string, code int, want ...string) (output string, err error) {
	var pairs []string
	for k, address := range c.Addresses {
		pairs = append(pairs, fmt.Sprint("$", k), address)
	}
	expand := strings.NewReplacer(pairs...).Replace
	got, stdout, stderr := execute(t.Context(), []string{"SOCKET_ADDRESS=" + c.Addresses[i]}, strings.Fields(expand(line))...)
	output = stdout + stderr
	if got != code || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(output, expand(text)) }) {
		err = fmt.Errorf("kvnode %s: exit code %d, want %d and %q in:\n%s", line, got, code, want, output)
	}
	return output, err
}

// command is like tryCommand, but fails the test. On a busy machine, nodes may briefly seem down, so it repeats a
// command that has changed nothing, as long as its result is wrong.
func (c *cluster) command(t *testing.T, i int, line string, code int, want ...string) {
	t.Helper()
	poll.UntilNil(t, line, func() error {
		output, err := c.tryCommand(t, i, line, code, want...)
		t.Logf("kvnode %s\n%s", line, output)
		if err != nil && strings.Contains(output, "afterwards:") && !strings.Contains(line, "--dry-run") {
			t.Fatal(err)
		}
		return err
	})
}

// wantMembers checks the number of members in each state at once, so that a command cannot pass by returning early.
func (c *cluster) wantMembers(t *testing.T, i int, want string) {
	t.Helper()
	states := map[string]int{}
	for _, m := range statusOf(t, c.request(t, i, http.MethodGet, "/sequitur/status", "")).Members {
		states[memberRole(m.State, m.Draining)]++
	}
	if got := fmt.Sprint(states); got != "map["+want+"]" {
		t.Fatalf("the members are %s, want %s", got, want)
	}
}

// startThreeOf starts and fills a cluster of three nodes, with addresses for more.
func startThreeOf(t *testing.T, nodes int, variables ...string) (c *cluster, token string) {
	all := loopbackAddresses(t, nodes)
	c = newStoppedCluster(t, t.TempDir(), all[:3], variables...)
	c.startAll(t)
	token = c.fill(t)
	c.Addresses = all
	return c, token
}

func TestGrowAndShrinkWithCommands(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	recordings := t.TempDir()
	c, token := startThreeOf(t, 6, "SHARD_REPLICAS=3", "RECORD="+recordings)
	wantStatus(t, c.Addresses[0], exitOK, "1 shard of 3 replicas")
	if got := c.metrics(t, 0)["sequitur_replica_count"]; got != 3 {
		t.Errorf("replica_count is %v, want 3", got)
	}
	c.command(t, 0, "member remove $2", exitFailed, "refused: ")
	c.want(t, 0, http.MethodDelete, viewPath, c.member(2), http.StatusConflict, api.ErrorBody("*", "DELETE"))
	c.command(t, 0, "shard reshard 2 --timeout 1ms", exitFailed, adviceNotBegun)

	for i := 3; i < 6; i++ {
		c.start(t, i)
	}
	c.command(t, 0, "shard reshard 2", exitOK, "shard 2: $3, $4, $5")
	c.wantMembers(t, 0, "serving:6")
	c.command(t, 0, "member remove $0 $1 $2", exitFailed, "refused: ", "--merge")
	c.command(t, 0, "member remove --merge $0 $1 mistyped", exitUsage, "no member matches mistyped", "remove $0 $1 --merge")
	c.command(t, 0, "member remove --merge --dry-run $0 $1 $2", exitOK, "shard 1: $3, $4, $5")
	c.wantMembers(t, 0, "serving:6")

	c.command(t, 0, "member remove --merge $0 $1 $2", exitOK) // at one of the nodes that it removes
	c.stop(1, 2)
	c.command(t, 3, "shard list", exitOK, "1      3 of 3   $3, $4, $5\n")
	c.wantKeys(t, 3, token)
	c.command(t, 0, "member remove --merge $0 $1 $2 --endpoints $0,$1,$3", exitNotMet, "nothing to remove")

	c.command(t, 3, "member add $0", exitOK, "add $0")
	c.wantMembers(t, 3, "serving:3 spare:1")
	c.command(t, 3, "member remove $5", exitOK)
	c.wantMembers(t, 3, "serving:3")
	c.command(t, 3, "shard replicas 2", exitOK, "warning: with fewer than 3 replicas")
	c.wantMembers(t, 3, "serving:2 spare:1")
	wantStatus(t, c.Addresses[3], exitOK, "1 shard of 2 replicas", "spare", "--shard-replicas 3 has no effect")
	c.wantKeys(t, 3, token)

	terminate(t, c.Nodes[0])
	if _, digests, err := replayFile(c.recordings(t, recordings)[0]); err != nil || digests == 0 {
		t.Errorf("the replay checked %d digests: %v", digests, err)
	}
}

func TestCommandsWithoutReplicaCount(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, token := startThreeOf(t, 5)
	c.command(t, 0, "member remove $1", exitFailed, "refused: ", "--force")
	c.stop(2)
	c.command(t, 0, "member list", exitOK, "$2  1      serving, down")
	c.command(t, 0, "member remove $1", exitFailed, "refused: ", "quorum")
	c.command(t, 0, "shard replicas 2 --dry-run", exitOK, "warning: shard 1 keeps 3 replicas")

	c.start(t, 3)
	c.start(t, 4)
	c.command(t, 0, "member add $3 --shard 2", exitUsage, "from 1 to 1")
	for range 2 {
		c.command(t, 0, "member add $3 127.0.1.5 --shard 1", exitOK)
		c.wantMembers(t, 0, "serving:5")
	}
	c.command(t, 0, "member remove $0 $2", exitOK)
	c.stop(0)
	c.command(t, 1, "member remove $4 --force", exitOK)
	c.wantMembers(t, 1, "serving:2")
	c.wantKeys(t, 3, token)
}

// TestReshardWaitsForLocations reshards while the new nodes are starting. One of them never reports a host.
func TestReshardWaitsForLocations(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 2, "SHARD_REPLICAS=2", "PHYSICAL_HOST=a")
	c.Addresses = append(c.Addresses, loopbackAddresses(t, 2)...)
	c.start(t, 2, "PHYSICAL_HOST=b")
	c.start(t, 3, "PHYSICAL_HOST=")
	c.command(t, 0, "shard reshard 2", exitOK, "has not reported its zone or host")
	c.wantMembers(t, 0, "serving:4")
}

func TestResolveMembers(t *testing.T) {
	var members []httpnode.MemberStatus
	for _, address := range []string{"kv-1.kv.svc:8085", "kv-10.kv.svc:8085", "db.east:1", "db.west:1", "10.0.0.1:1"} {
		members = append(members, httpnode.MemberStatus{Address: address})
	}
	for names, want := range map[string]string{
		"kv-1 KV-1 kv-1.kv.svc:8085": "[kv-1.kv.svc:8085] [] <nil>",
		"db.west 10.0.0.1":           "[db.west:1 10.0.0.1:1] [] <nil>",
		"kv 10 db.west:2 kv":         "[] [kv 10 db.west:2] <nil>",
		"kv-1 db":                    "[] [] db matches db.east:1 and db.west:1; use a full address",
	} {
		if got := fmt.Sprint(resolveMembers(members, strings.Fields(names))); got != want {
			t.Errorf("%s: got %s, want %s", names, got, want)
		}
	}
}
