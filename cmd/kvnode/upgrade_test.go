//go:build linux

package main

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/api"
)

// mixedCluster is a cluster with nodes of an earlier release and of the current version, and one client session.
type mixedCluster struct {
	*cluster
	released func(*exec.Cmd) error
	isOld    [4]bool // by node
	token    string
	written  int
	added    int // number of additions by useTransactions
}

// TestBesideTheRelease bootstraps a cluster from nodes of a release and of the current version, and upgrades them one
// by one. RELEASED is the released binary, which scripts/test-upgrade builds. RELEASED_NUMBER is its release.
func TestBesideTheRelease(t *testing.T) {
	m := &mixedCluster{released: releasedProgram(t)}
	m.cluster = &cluster{owner: t, addresses: loopbackAddresses(t, 4), processes: make([]*process, 4), data: t.TempDir(), client: newClient(t)}
	m.variables = []string{"VIEW=" + strings.Join(m.addresses, ","), "SHARD_COUNT=2"}
	for i := range m.addresses {
		m.run(t, i, i%2 == 0)
	}
	m.waitServing(t)
	m.use(t)
	for i, count := range []int{1, 2} { // sent to a new node, then to an old one
		if a := m.request(t, 1-i, "PUT", shardsPath+"reshard", fmt.Sprintf(`{"shard-count":%d}`, count)); a.Status != 200 {
			t.Fatalf("reshard to %d: %v", count, a)
		}
		m.use(t)
	}
	m.replace(t, 0, false)
	m.forgetDeletions(t)
	m.replace(t, 0, true) // downgrade
	m.replace(t, 0, false)
	m.replace(t, 2, false)
	for i := range m.addresses {
		m.stop(t, i)
	}
}

func (m *mixedCluster) run(t *testing.T, i int, old bool) {
	t.Helper()
	if m.launch, m.isOld[i] = nil, old; old {
		m.launch = m.released
	}
	m.start(t, i)
}

// stop stops a node, and checks that no peer rejected its messages.
func (m *mixedCluster) stop(t *testing.T, i int) {
	t.Helper()
	m.processes[i].terminate(t)
	if log := m.processes[i].stderr.String(); strings.Contains(log, "refuses the messages") || strings.Contains(log, "rejects this node's messages") {
		t.Errorf("node %d:\n%s", i+1, log)
	}
}

func (m *mixedCluster) replace(t *testing.T, i int, old bool) {
	t.Helper()
	m.stop(t, i)
	m.run(t, i, old)
	m.until(t, time.Minute, i, "/readyz", func(a api.Response) bool { return a.Status == 200 })
	m.use(t)
}

// do sends a request in the session, and checks the status. A conditional write, which has a header, is retried after
// a 503, because a replica that has just started cannot vote yet.
func (m *mixedCluster) do(t *testing.T, i int, method, path, members string, status int, header ...string) (a api.Response) {
	t.Helper()
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		a = m.request(t, i, method, path, fmt.Sprintf(`{%s"causal-metadata":%q}`, members, m.token), header...)
		if len(header) == 0 || a.Status != 503 || time.Now().After(deadline) {
			break
		}
	}
	if a.Status != status {
		t.Fatalf("%s %s at node %d: %v", method, path, i+1, a)
	}
	m.token, _ = a.Members["causal-metadata"].(string)
	return a
}

// use exercises, at each node, every feature that the oldest running release supports.
func (m *mixedCluster) use(t *testing.T) {
	t.Helper()
	least := release.Current
	if slices.Contains(m.isOld[:], true) {
		least = releasedNumber()
	}
	for i := range m.addresses {
		m.do(t, i, "PUT", fmt.Sprint(keysPath, "k", m.written), fmt.Sprintf(`"value":%d,`, m.written), 201)
		m.written++
	}
	for i := range m.addresses {
		for n := range m.written {
			if a := m.do(t, i, "GET", fmt.Sprint(keysPath, "k", n), "", 200); a.Members["value"] != float64(n) {
				t.Fatalf("k%d at node %d: %v", n, i+1, a)
			}
		}
		if least >= release.V020 {
			m.listAndExpire(t, i)
		}
		if least >= release.V030 {
			key := fmt.Sprint(keysPath, "once", m.written, "-", i)
			m.do(t, i, "PUT", key, `"value":1,`, 201, "If-None-Match", "*")
			m.do(t, (i+1)%4, "PUT", key, `"value":2,`, 412, "If-None-Match", "*")
		}
		if least >= release.V040 {
			m.useTransactions(t, i)
		}
		if !m.isOld[i] {
			m.wantReleases(t, i)
		}
	}
}

func (m *mixedCluster) listAndExpire(t *testing.T, i int) {
	t.Helper()
	if keys, _ := m.do(t, i, "GET", "/key-value-store-keys?prefix=k", "", 200).Members["keys"].([]any); len(keys) != m.written {
		t.Errorf("node %d lists %v, want %d keys", i+1, keys, m.written)
	}
	key := fmt.Sprint(keysPath, "passing", m.written, "-", i)
	expires := m.do(t, i, "PUT", key, `"value":1,"ttl":600,`, 201).Members["expires"]
	for other := range m.addresses {
		if a := m.do(t, other, "GET", key, "", 200); expires == nil || a.Members["expires"] != expires {
			t.Errorf("a key expires at %v, and node %d answers %v", expires, other+1, a)
		}
	}
}

// useTransactions adds to a counter and a set in one transaction with an idempotency key. It then retries the very
// first transaction, whose record another release may have written, and checks that each one was applied once.
func (m *mixedCluster) useTransactions(t *testing.T, i int) {
	t.Helper()
	send := func(node, n int) api.Response {
		changes := fmt.Sprintf(`"changes":[{"key":"total","add":1},{"key":"members","insert":[%d]}],`, n)
		return m.do(t, node, "POST", "/key-value-store-keys", changes, 200, "Idempotency-Key", fmt.Sprint("add-", n))
	}
	send(i, m.added)
	m.added++
	other := (i + 1) % len(m.addresses)
	if a := send(other, 0); a.Header.Get("Idempotent-Replayed") != "true" {
		t.Errorf("node %d did not recognize a retried transaction: %v", other+1, a)
	}
	if a := m.do(t, other, "GET", keysPath+"total", "", 200); a.Members["value"] != float64(m.added) {
		t.Errorf("counter at node %d: %v, want %d", other+1, a, m.added)
	}
	if set, _ := m.do(t, other, "GET", keysPath+"members", "", 200).Members["value"].([]any); len(set) != m.added {
		t.Errorf("set at node %d: %v, want %d elements", other+1, set, m.added)
	}
}

// wantReleases waits until a node shows the release of each member.
func (m *mixedCluster) wantReleases(t *testing.T, i int) {
	t.Helper()
	m.until(t, 10*time.Second, i, "/sequitur/status", func(a api.Response) bool {
		members := statusOf(t, a).Members
		return len(members) == 4 && !slices.ContainsFunc(members, func(member httpnode.MemberStatus) bool {
			switch {
			case !m.isOld[slices.Index(m.addresses, member.Address)]:
				return member.Release != release.Current.String()
			case releasedNumber() < release.V040:
				return member.Release != "earlier"
			default:
				return member.Release != releasedNumber().String()
			}
		})
	})
}

// forgetDeletions checks that tombstones are dropped, unless a member runs 0.1.0.
func (m *mixedCluster) forgetDeletions(t *testing.T) {
	t.Helper()
	for n := range 8 { // some in each shard
		m.do(t, 0, "PUT", fmt.Sprint(keysPath, "gone", n), `"value":1,`, 201)
		m.do(t, 0, "DELETE", fmt.Sprint(keysPath, "gone", n), "", 200)
	}
	m.until(t, time.Minute, 0, "/sequitur/status", func(a api.Response) bool {
		s := statusOf(t, a)
		if releasedNumber() == release.V010 {
			return s.Tombstones > 0 && s.KeptWhy == "runs an earlier release"
		}
		return s.Tombstones == 0
	})
}
