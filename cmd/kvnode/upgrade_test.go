//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// These tests need the binary of an earlier release in RELEASED, and its number in RELEASED_NUMBER.
// scripts/test-upgrade builds the binaries and runs the tests.

// mixedCluster is a cluster of two shards with nodes of an earlier release and of the current version, and one client
// session. The first half of the nodes serves shard 1.
type mixedCluster struct {
	*cluster
	released   nodeproc.Launcher
	restarting []sync.RWMutex // by node; clients hold a read lock during a request
	token      string
	written    int
	zones      int // if not zero, nodes start in that many zones
}

// newMixedCluster returns a cluster whose nodes are not started yet.
func newMixedCluster(t *testing.T, nodes int) *mixedCluster {
	m := &mixedCluster{released: releasedProgram(t), restarting: make([]sync.RWMutex, nodes)}
	m.cluster = newStoppedCluster(t, t.TempDir(), loopbackAddresses(t, nodes), "SHARD_COUNT=2")
	return m
}

// newOldCluster starts a cluster of the earlier release.
func newOldCluster(t *testing.T, nodes int) *mixedCluster {
	m := newMixedCluster(t, nodes)
	for i := range nodes {
		m.run(t, i, true)
	}
	m.waitServing(t)
	return m
}

// hasShardLogs reports whether the earlier release has shard logs, and so can run commands together with this tree.
func hasShardLogs() bool { return releasedNumber() >= release.V050 }

func skipUnlessLeaseRelease(t *testing.T) {
	if releasedNumber() != release.V040 {
		t.Skip("needs release 0.4.0, whose leases give way to shard logs; make test-releases builds it")
	}
}

// TestNoOutageBesideTheRelease upgrades one node after the other under load, and rolls one back on the way.
// Conditional writes, idempotent writes and transactions must complete while each node is down, with each mix of
// releases, and while the cluster raises its minimum release. So must the calls of a Go client with default settings.
func TestNoOutageBesideTheRelease(t *testing.T) {
	if !hasShardLogs() {
		t.Skip("needs a release from 0.5.0 on; make test-releases builds one")
	}
	m := newOldCluster(t, 6)
	load := newUpgradeLoad(t, m)
	load.startPlainClient()
	load.startQuorumClients()
	load.startDefaultClient()
	addsFeatures := releasedNumber() < release.V070
	for _, step := range []struct {
		node int
		old  bool
	}{{0, false}, {3, false}, {0, true}, {1, false}, {4, false}, {2, false}, {0, false}, {5, false}} {
		if step.node == 5 && addsFeatures {
			m.wantFeaturesRefused(t, 0, 5)
		}
		m.replaceAfter(t, step.node, step.old, load.awaitQuorumClients)
		load.awaitQuorumClients()
		load.awaitProgress(load.plain, load.rounds)
	}
	m.awaitUpgrade(t)
	load.awaitProgress(load.rounds)
	load.awaitQuorumClients()
	m.use(t, true)
	load.finish()
	if addsFeatures {
		m.wantFeaturesServed(t)
	}
	const maxDelay = 10 * time.Second // a change of leader takes about 100 ms, but much longer on a busy machine
	if load.longest > maxDelay {
		t.Errorf("a command took %v, want at most %v", load.longest, maxDelay)
	}
	for i := range m.Addresses {
		m.stop(t, i)
	}
}

// TestRollingUpgradeFromTheRelease replaces one node after the other under load, and rolls one back on the way. The
// first node of each shard comes last: it holds the lease of release 0.4.0, and loses its quorum during transactions.
func TestRollingUpgradeFromTheRelease(t *testing.T) {
	skipUnlessLeaseRelease(t)
	m := newOldCluster(t, 6)
	m.zones = 3 // release 0.4.0 cannot decode them, so they must stay hidden until the upgrade is complete
	load := newUpgradeLoad(t, m)
	load.startPlainClient()
	load.startQuorumClients()
	for _, step := range []struct {
		node int
		old  bool
	}{{2, false}, {5, false}, {2, true}, {2, false}, {1, false}, {4, false}, {0, false}} {
		m.replace(t, step.node, step.old)
		m.use(t, true)
		load.awaitProgress(load.plain)
	}
	m.awaitStatus(t, 0, func(s httpnode.Status) bool {
		return s.MinRelease == "0.4.0" && slices.Equal(s.UpgradeWaitsFor, m.Addresses[3:4])
	})
	m.replace(t, 3, false)
	m.awaitUpgrade(t)
	m.awaitStatus(t, 0, func(s httpnode.Status) bool {
		return !slices.ContainsFunc(s.Members, func(member httpnode.MemberStatus) bool { return member.Zone == "" })
	})
	load.finish()
	m.use(t, true)
	for i := range m.Addresses {
		m.stop(t, i)
	}
}

// TestUndoFromBackupOfTheRelease takes a backup with the release, and upgrades the cluster. It then deletes a prefix and
// brings it back, first with all nodes, and then with one down.
func TestUndoFromBackupOfTheRelease(t *testing.T) {
	m := newOldCluster(t, 6)
	keys := []string{"config", "config/deleted-before", "revoked"}
	want := []string{`{"key":"config","value":2}`}
	for i := range 10 {
		keys = append(keys, fmt.Sprint("config/", i))
		want = append(want, fmt.Sprintf(`{"key":"config/%d","value":"config/%[1]d"}`, i))
	}
	for _, key := range keys {
		m.do(t, 0, "PUT", keysPath+key, fmt.Sprintf(`"value":%q,`, key), 201)
	}
	m.do(t, 0, "DELETE", keysPath+keys[1], "", 200)
	for i := range m.Nodes { // the session makes each node wait for all writes
		for _, key := range keys[2:] {
			m.do(t, i, "GET", keysPath+key, "", 200)
		}
	}
	files := m.backUpWithRelease(t)
	for _, p := range m.Nodes {
		p.Kill()
	}
	for i := range m.Nodes {
		m.run(t, i, false)
	}
	m.awaitUpgrade(t)

	m.write(t, 0, "PUT", keysPath+"config?quorum=true", `{"value":2}`)
	undo := func() {
		for _, key := range keys[2:] {
			m.write(t, 0, "DELETE", keysPath+key+"?quorum=true", "")
		}
		left, _ := command(t, exitOK, "export", m.url(0))
		wantLines(t, left, want[0])
		lines, _ := command(t, exitOK, append([]string{"export", "--prefix", "config/"}, files...)...)
		pipeInto(t, lines, exitOK, "10 lines imported", "import", "--skip-existing", m.url(0), "-")
		all, _ := command(t, exitOK, "export", m.url(0))
		wantLines(t, all, want...)
	}
	undo()
	terminate(t, m.Nodes[5])
	undo()
}

// backUpWithRelease returns the backup of the cluster or, if the release cannot take one, a backup of each shard.
func (m *mixedCluster) backUpWithRelease(t *testing.T) (files []string) {
	commands := [][]string{{"backup", m.Addresses[0]}, {"backup", m.Addresses[3]}}
	if hasShardLogs() {
		commands = [][]string{{"backup", "--cluster", m.Addresses[0]}}
	}
	for _, args := range commands {
		file := filepath.Join(t.TempDir(), "backup")
		if output, err := exec.CommandContext(t.Context(), os.Getenv("RELEASED"), append(args, file)...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, output)
		}
		files = append(files, file)
	}
	return files
}

// TestCrashOfTheRelease kills all nodes under load, which leaves transactions at arbitrary stages, and starts them with
// the current version.
func TestCrashOfTheRelease(t *testing.T) {
	if releasedNumber() < release.V040 {
		t.Skip("needs a release with transactions; make test-releases builds one")
	}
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

// TestOpenIntentOfTheRelease kills the coordinator of a transfer that has locked its key in shard 2. The decision
// belongs to shard 1, where the earlier release has lost its quorum, so the intent stays open until the upgrade.
func TestOpenIntentOfTheRelease(t *testing.T) {
	skipUnlessLeaseRelease(t)
	m := newOldCluster(t, 6)
	load := newUpgradeLoad(t, m)
	from, to := load.pairs[0].keys[0], load.pairs[0].keys[1]
	transfer := fmt.Sprintf(`{"changes":[{"key":%q,"add":-5},{"key":%q,"add":5}]}`, from, to)
	if a := load.retry("POST", transactionsPath, transfer, "Idempotency-Key", "before"); a.Status != 200 {
		t.Fatalf("transfer: %v", a)
	}
	m.replace(t, 0, false)
	m.replace(t, 1, false)
	writes := func(s httpnode.Status) (sum uint64) {
		for _, count := range s.Have {
			sum += count
		}
		return sum
	}
	before := writes(statusOf(t, m.request(t, 4, "GET", "/sequitur/status", "")))
	paused := time.Now()
	for _, p := range m.Nodes[:3] {
		sendSignal(t, p, syscall.SIGSTOP)
	}
	load.clients.Go(func(context.Context) {
		_, _ = m.try(3, "POST", transactionsPath, transfer, "Idempotency-Key", "open") // ends with its node
	})
	m.awaitStatus(t, 4, func(s httpnode.Status) bool { return writes(s) > before })
	m.Nodes[3].Kill()
	inTime := time.Since(paused) < time.Second // later, the coordinator may have suspected shard 1 and aborted
	m.run(t, 3, false)
	for _, p := range m.Nodes[:3] {
		sendSignal(t, p, syscall.SIGCONT)
	}
	for _, i := range []int{2, 4, 5} {
		m.replace(t, i, false)
	}
	m.awaitUpgrade(t)
	for _, id := range []string{"open", "before"} {
		a := load.retry("POST", transactionsPath, transfer, "Idempotency-Key", id)
		if replayed := a.Header.Get("Idempotent-Replayed") == "true"; a.Status != 200 || replayed != (id == "before") {
			t.Errorf("retry of %q: %v, replayed: %t", id, a, replayed)
		}
		if id == "open" {
			m.token = a.Token()
		}
	}
	for key, want := range map[string]float64{from: -10, to: 10} {
		if a := m.do(t, 0, "GET", keysPath+key, "", 200); a.Members["value"] != want {
			t.Errorf("%s: %v, want %v", key, a, want)
		}
	}
	hasRecovered := func(i int) bool {
		return m.metrics(t, i)[fmt.Sprintf("sequitur_situations_total{name=%q}", core.ProbeJointRecovered)] > 0
	}
	if inTime && !slices.ContainsFunc([]int{3, 4, 5}, hasRecovered) {
		t.Error("no node of shard 2 has recovered an intent")
	}
}

// TestRestartAfterTheRelease upgrades from any release by stopping all nodes. Afterwards a node of that release can
// neither open its data directory nor join with an empty one, unless it has the current formats.
func TestRestartAfterTheRelease(t *testing.T) {
	m := newOldCluster(t, 4)
	m.use(t, false)
	for i := range m.Addresses {
		m.stop(t, i)
	}
	for i := range m.Addresses {
		m.run(t, i, false)
	}
	m.awaitUpgrade(t)
	m.use(t, true)
	m.do(t, 0, "PUT", keysPath+"once", `"value":1,`, 201, "If-None-Match", "*")

	m.stop(t, 3)
	if releasedNumber() >= release.Formats {
		m.run(t, 3, true)
		m.waitServing(t)
		m.use(t, true)
		m.do(t, 3, "PUT", keysPath+"once", `"value":2,`, 412, "If-None-Match", "*")
		m.stop(t, 3)
	} else {
		m.launch = m.released
		m.wantStartFailure(t, 3, exitFailed, "written in format 8")
		m.start(t, 3, "DATA_DIR="+t.TempDir())
		m.wantRejected(t, 3, 0)
		m.run(t, 0, false)
	}
	m.run(t, 3, false)
	m.awaitUpgrade(t)
	m.use(t, true)
}

// TestBootstrapBesideTheRelease checks that nodes of different releases form a cluster if both have shard logs,
// and otherwise only once all are upgraded.
func TestBootstrapBesideTheRelease(t *testing.T) {
	m := newMixedCluster(t, 2)
	m.Env = append(m.Env, "SHARD_COUNT=1")
	m.run(t, 0, false)
	m.run(t, 1, true)
	switch {
	case hasShardLogs():
		m.waitServing(t)
		m.use(t, true)
		m.do(t, 0, "PUT", keysPath+"once", `"value":1,`, 201, "If-None-Match", "*") // its quorum is both nodes
		m.do(t, 1, "PUT", keysPath+"once", `"value":2,`, 412, "If-None-Match", "*")
		m.stop(t, 1)
	case releasedNumber() < release.V040:
		m.wantRejected(t, 1, 0)
		m.run(t, 0, false)
	default:
		m.awaitStatus(t, 0, func(s httpnode.Status) bool {
			return strings.Contains(s.Obstacle, m.Addresses[1]+" runs a release before 0.5.0")
		})
		m.Nodes[1].Kill()
	}
	m.run(t, 1, false)
	m.awaitUpgrade(t)
}

// wantRejected waits until the node current logs upgrade instructions for the node old. It then kills both.
func (m *mixedCluster) wantRejected(t *testing.T, old, current int) {
	t.Helper()
	advice := fmt.Sprintf("start it with %v or later", release.Formats)
	if releasedNumber() < release.V040 {
		advice = "stop all nodes"
	}
	m.Nodes[current].Kill()
	m.launch = nil
	m.start(t, current)
	poll.Until(t, "the node logs "+advice, func() bool { return strings.Contains(m.Nodes[current].Log(), advice) })
	m.Nodes[current].Kill()
	m.Nodes[old].Kill()
}

func (m *mixedCluster) run(t *testing.T, i int, old bool) {
	t.Helper()
	if m.launch = nil; old {
		m.launch = m.released
	}
	settings := []string{fmt.Sprint("PHYSICAL_HOST=h", i)} // it must stay hidden from releases before 0.7.0
	if m.zones > 0 {
		settings = append(settings, fmt.Sprint("ZONE=", i%m.zones))
	}
	m.start(t, i, settings...)
}

// stop stops a node, and checks that no peer rejected its messages.
func (m *mixedCluster) stop(t *testing.T, i int) {
	t.Helper()
	terminate(t, m.Nodes[i])
	if log := m.Nodes[i].Log(); strings.Contains(log, "refuses the messages") || strings.Contains(log, "rejects this node's messages") {
		t.Errorf("node %d:\n%s", i+1, log)
	}
}

// replace restarts a node with the earlier release or the current version, and waits until it is ready.
func (m *mixedCluster) replace(t *testing.T, i int, old bool) {
	t.Helper()
	m.replaceAfter(t, i, old, func() {})
}

// replaceAfter is like replace, but calls whileDown before it starts the node again.
func (m *mixedCluster) replaceAfter(t *testing.T, i int, old bool, whileDown func()) {
	t.Helper()
	m.restarting[i].Lock()
	defer m.restarting[i].Unlock()
	m.stop(t, i)
	whileDown()
	m.run(t, i, old)
	m.waitReady(t, i)
}

func (m *mixedCluster) awaitStatus(t *testing.T, i int, ok func(httpnode.Status) bool) {
	t.Helper()
	m.until(t, i, "/sequitur/status", func(a api.Response) bool { return ok(statusOf(t, a)) })
}

// awaitUpgrade waits until all nodes are ready, see each other, and report the new minimum release.
func (m *mixedCluster) awaitUpgrade(t *testing.T) {
	t.Helper()
	isMissing := func(member httpnode.MemberStatus) bool {
		return !member.Up || member.Release != release.Current.String()
	}
	for i := range m.Addresses {
		m.awaitStatus(t, i, func(s httpnode.Status) bool {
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

// use writes a key at each node, and reads all earlier ones. If recent is set, it also uses the features that came
// after 0.1.0 and need no quorum.
func (m *mixedCluster) use(t *testing.T, recent bool) {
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
	for i := 0; recent && i < len(m.Addresses); i++ {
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
