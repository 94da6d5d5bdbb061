//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// releasedProgram returns a launcher that starts the last release, whose binary scripts/test-upgrade names in RELEASED.
func releasedProgram(t *testing.T) nodeproc.Launcher {
	t.Helper()
	program := os.Getenv("RELEASED")
	if program == "" {
		t.Skip("RELEASED names no program; make test-releases does")
	}
	return func(command *exec.Cmd) error {
		command.Path, command.Args[0] = program, program
		return command.Start()
	}
}

// mixedCluster is a cluster of two shards with nodes of the last release and of the current version, and one client
// session. The first half of the nodes serves shard 1.
type mixedCluster struct {
	*cluster
	released   nodeproc.Launcher
	restarting []sync.RWMutex // by node; clients hold a read lock during a request
	token      string
	written    int
}

// newMixedCluster returns a cluster whose nodes are not started yet.
func newMixedCluster(t *testing.T, nodes int) *mixedCluster {
	m := &mixedCluster{released: releasedProgram(t), restarting: make([]sync.RWMutex, nodes)}
	m.cluster = newStoppedCluster(t, t.TempDir(), loopbackAddresses(t, nodes), "SHARD_COUNT=2")
	return m
}

// newOldCluster starts a cluster of the last release.
func newOldCluster(t *testing.T, nodes int) *mixedCluster {
	m := newMixedCluster(t, nodes)
	for i := range nodes {
		m.run(t, i, true)
	}
	m.waitServing(t)
	return m
}

// TestNoOutageBesideTheRelease upgrades one node after the other under load, and rolls one back on the way.
// Conditional writes, idempotent writes and transactions must complete while each node is down, and with each mix of
// releases. So must the calls of a Go client with default settings.
func TestNoOutageBesideTheRelease(t *testing.T) {
	m := newOldCluster(t, 6)
	load := newUpgradeLoad(t, m)
	load.startPlainClient()
	load.startQuorumClients()
	load.startDefaultClient()
	for _, step := range []struct {
		node int
		old  bool
	}{{0, false}, {3, false}, {0, true}, {1, false}, {4, false}, {2, false}, {0, false}, {5, false}} {
		m.replace(t, step.node, step.old, load.awaitQuorumClients)
		load.awaitQuorumClients()
		load.awaitProgress(load.plain, load.rounds)
	}
	m.awaitUpgrade(t)
	load.awaitProgress(load.rounds)
	load.awaitQuorumClients()
	m.use(t)
	load.finish()
	const maxDelay = 10 * time.Second // a change of leader takes about 100 ms, but much longer on a busy machine
	if load.longest > maxDelay {
		t.Errorf("a command took %v, want at most %v", load.longest, maxDelay)
	}
	for i := range m.Addresses {
		m.stop(t, i)
	}
}

// TestCrashOfTheRelease kills all nodes under load, which leaves transactions at arbitrary stages, and starts them with
// the current version.
func TestCrashOfTheRelease(t *testing.T) {
	m := newOldCluster(t, 6)
	load := newUpgradeLoad(t, m)
	load.startQuorumClients()
	for _, p := range m.Nodes {
		sendSignal(t, p, syscall.SIGKILL)
	}
	for i, p := range m.Nodes {
		p.Kill()
		m.run(t, i, false)
	}
	m.awaitUpgrade(t)
	load.finish()
}

// TestNoReturnToTheRelease upgrades by stopping all nodes. The last release then refuses a node's directory, and leaves it
// intact.
func TestNoReturnToTheRelease(t *testing.T) {
	m := newOldCluster(t, 4)
	m.use(t)
	m.do(t, 0, "PUT", keysPath+"before?w=all", `"value":1,`, 201, "If-None-Match", "*")
	for i := range m.Addresses {
		m.stop(t, i)
	}
	for i := range m.Addresses {
		m.run(t, i, false)
	}
	m.awaitUpgrade(t)
	m.use(t)
	m.do(t, 0, "PUT", keysPath+"after?w=all", `"value":1,`, 201, "If-None-Match", "*")
	m.wantGuards(t, map[string]bool{"before": false, "after": true})

	life := m.incarnations(t)[3]
	m.stop(t, 3)
	m.run(t, 3, true)
	wantExit(t, m.Nodes[3], exitFailed, "written in format 9, this release reads format 8")
	m.run(t, 3, false)
	m.awaitUpgrade(t)
	m.use(t)
	if got := m.incarnations(t)[3]; got != life {
		t.Errorf("the node has the incarnation %s, want %s", got, life)
	}
}

// TestCanaryBesideTheRelease checks that nodes of both releases form a healthy cluster, in which even the node that has
// never run the last release can be rolled back.
func TestCanaryBesideTheRelease(t *testing.T) {
	m := newMixedCluster(t, 2)
	m.Env = append(m.Env, "SHARD_COUNT=1")
	m.run(t, 0, true)
	m.run(t, 1, false)
	m.waitReady(t)
	m.waitServing(t)
	m.use(t)
	m.do(t, 0, "PUT", keysPath+"once", `"value":1,`, 201, "If-None-Match", "*") // its quorum is both nodes
	m.do(t, 1, "PUT", keysPath+"once", `"value":2,`, 412, "If-None-Match", "*")
	for i, address := range m.Addresses {
		m.want(t, i, "GET", "/readyz", "", 200, `{"message":"OK"}`)
		wantStatus(t, address, exitOK, "warning: the upgrade is incomplete; start "+m.Addresses[0]+" with release "+release.Current.String())
	}

	m.replace(t, 1, true, func() {})
	m.do(t, 1, "PUT", keysPath+"once", `"value":2,`, 412, "If-None-Match", "*")
	m.use(t)
	for i := range m.Addresses {
		m.replace(t, i, false, func() {})
	}
	m.awaitUpgrade(t)
}

func (m *mixedCluster) run(t *testing.T, i int, old bool) {
	t.Helper()
	if m.launch = nil; old {
		m.launch = m.released
	}
	m.start(t, i, fmt.Sprint("PHYSICAL_HOST=h", i))
}

// stop stops a node, and checks that no peer rejected its messages.
func (m *mixedCluster) stop(t *testing.T, i int) {
	t.Helper()
	terminate(t, m.Nodes[i])
	if log := m.Nodes[i].Log(); strings.Contains(log, "refuses the messages") || strings.Contains(log, "rejects this node's messages") {
		t.Errorf("node %d:\n%s", i+1, log)
	}
}

// replace stops a node, calls whileDown, starts the node with the last release or this tree, and waits until it is ready.
func (m *mixedCluster) replace(t *testing.T, i int, old bool, whileDown func()) {
	t.Helper()
	m.restarting[i].Lock()
	defer m.restarting[i].Unlock()
	m.stop(t, i)
	whileDown()
	m.run(t, i, old)
	m.waitReady(t, i)
}

// awaitUpgrade waits until all nodes are ready, see each other, and run this tree with its formats.
func (m *mixedCluster) awaitUpgrade(t *testing.T) {
	t.Helper()
	isMissing := func(member httpnode.MemberStatus) bool {
		return !member.Up || member.Release != release.Current.String()
	}
	for i := range m.Addresses {
		m.until(t, i, "/sequitur/status", func(a api.Response) bool {
			s := statusOf(t, a)
			return s.MinRelease == release.Formats.String() && s.Unready == "" && len(s.UpgradeWaitsFor) == 0 && !slices.ContainsFunc(s.Members, isMissing)
		})
	}
}

// do sends a request in the session, and checks the status.
func (m *mixedCluster) do(t *testing.T, i int, method, path, members string, status int, header ...string) api.Response {
	t.Helper()
	a := m.request(t, i, method, path, fmt.Sprintf(`{%s"causal-metadata":%q}`, members, m.token), header...)
	if a.Status != status {
		t.Fatalf("%s %s at node %d: %v", method, path, i+1, a)
	}
	m.token = a.Token()
	return a
}

// use writes a key at each node, and reads all earlier ones. It also uses listings, times to live and sets.
func (m *mixedCluster) use(t *testing.T) {
	t.Helper()
	for i := range m.Addresses {
		m.do(t, i, "PUT", fmt.Sprint(keysPath, "k", m.written), fmt.Sprintf(`"value":%d,`, m.written), 201)
		m.written++
	}
	for n := range m.written {
		if a := m.do(t, (n+1)%len(m.Addresses), "GET", fmt.Sprint(keysPath, "k", n), "", 200); a.Members["value"] != float64(n) {
			t.Fatalf("k%d: %v", n, a)
		}
	}
	for i := range m.Addresses {
		other, key := (i+1)%len(m.Addresses), fmt.Sprint(keysPath, m.written, "-", i)
		if keys, _ := m.do(t, i, "GET", "/key-value-store-keys?prefix=k", "", 200).Members["keys"].([]any); len(keys) != m.written {
			t.Errorf("node %d lists %v, want %d keys", i+1, keys, m.written)
		}
		expires := m.do(t, i, "PUT", key, `"value":1,"ttl":600,`, 201).Members["expires"]
		if a := m.do(t, other, "GET", key, "", 200); expires == nil || a.Members["expires"] != expires {
			t.Errorf("a key expires at %v, but node %d returns %v", expires, other+1, a)
		}
		m.do(t, i, "POST", key+"-set", `"insert":[1],`, 201)
		if a := m.do(t, other, "GET", key+"-set", "", 200); fmt.Sprint(a.Members["value"]) != "[1]" {
			t.Errorf("set at node %d: %v", other+1, a)
		}
	}
}
