package httpnode

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/klauspost/compress/s2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/recording"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

func TestProblemsAreReported(t *testing.T) {
	m := &fakeMachine{configuration: bootstrapConfig(1, testAddress, "a:1", "b:1"), figures: core.Stats{LeadsShard: true}}
	n := fakeNode(t, m, Config{})
	wantStatus := func(part string) {
		t.Helper()
		if w := do(n.Handler(), "GET", statusPath, ""); !strings.Contains(w.Body.String(), part) {
			t.Errorf("the status has no %s: %s", part, w.Body)
		}
	}
	wantStatus(`"shard-leader":true,"problems":[]`)
	wantMetrics(t, n, `problems{kind="one-way-link"} 0`, `problems{kind="broken-link"} 0`, `problems{kind="lossy-link"} 0`,
		`problems{kind="slow-disk"} 0`, `problems{kind="no-quorum"} 0`, `problems{kind="failing-commands"} 0`, `problems{kind="lag"} 0`, `sync_duration_seconds_count 0`)

	m.problems = []core.Problem{{Kind: core.ProblemLossyLink, Member: "a:1", Text: "a"}, {Kind: core.ProblemLossyLink, Member: "b:1", Text: "b"}}
	wantStatus(`"shard-leader":true,"problems":[{"kind":"lossy-link","member":"a:1","text":"a"},{`)
	wantJSON(t, do(n.Handler(), "GET", readyPath, ""), 200, `{"message":"OK"}`)

	m.problems = append(m.problems, core.Problem{Kind: core.ProblemNoQuorum, Shard: 1, Text: "c"})
	wantStatus(`{"kind":"no-quorum","shard-id":"1","text":"c"}]`)
	wantStatus(`"shard-leader":false`)
	wantJSON(t, do(n.Handler(), "GET", readyPath, ""), 200,
		`{"message":"OK","warning":"This node has no quorum of its shard, and serves only reads and plain writes for it"}`)
	wantJSON(t, do(fakeNode(t, &fakeMachine{configuration: m.configuration, problems: m.problems}, Config{RequireQuorum: true}).Handler(), "GET", readyPath, ""), 200,
		`{"message":"OK","warning":"This node has no quorum of its shard, and rejects reads and writes for it because of --require-quorum"}`)
	wantMetrics(t, n, `problems{kind="lossy-link"} 2`, `problems{kind="no-quorum"} 1`, `problems{kind="slow-disk"} 0`,
		`problem_info{kind="lossy-link",member="b:1",shard=""} 1`, `problem_info{kind="no-quorum",member="",shard="1"} 1`)
}

// faultyNode is a real node whose outgoing links can be cut.
type faultyNode struct {
	*Node
	log logLines
	net *faultnet.Network
}

// cutLinkTo silently kills the node's connections to another node.
func (n *faultyNode) cutLinkTo(other *faultyNode) {
	n.net.SetLink(n.Address(), other.Address(), faultnet.Link{Loses: faultnet.Everything})
}

func isOffer(data []byte) bool { return bytes.Contains(data, []byte("Sequitur-Query: reverse")) }

// loseOffersTo kills only the connections that the node offers to another node, so that no link can be reversed.
func (n *faultyNode) loseOffersTo(other *faultyNode) {
	n.net.SetLink(n.Address(), other.Address(), faultnet.Link{Loses: isOffer})
}

// faultyCluster runs one shard of three nodes, in a bubble of testing/synctest. It returns them with the shard's leader
// first.
func faultyCluster(t *testing.T, configure func(*Config)) (nodes []*faultyNode, stop func()) {
	network := faultnet.InMemory(t)
	cluster := inproc.Start(t, network, 3, func(at inproc.Place) (*faultyNode, error) {
		n := &faultyNode{net: network}
		config := Config{Machine: core.Config{Address: at.Address, ShardCount: 1}, Logger: n.log.logger()}
		if configure != nil {
			configure(&config)
		}
		n.Node = nodeWithFaults(t, at, config)
		return n, nil
	})
	nodes = cluster.Nodes()
	poll.Until(t, "a leader", func() bool {
		nodes[0].command()
		leader := slices.IndexFunc(nodes, func(n *faultyNode) bool { return n.Status().LeadsShard })
		if leader > 0 {
			nodes[0], nodes[leader] = nodes[leader], nodes[0]
		}
		return leader >= 0
	})
	return nodes, cluster.Stop
}

// command sends a write that needs a quorum, and reports whether it succeeded.
func (n *faultyNode) command() bool {
	return do(n.Handler(), "PUT", keyPathPrefix+"command?quorum=true", `{"value":"secret"}`).Code/100 == 2
}

// wantProblem waits until the status, the metrics and the log of n all name a problem whose text contains want.Text.
func (n *faultyNode) wantProblem(t *testing.T, want ProblemStatus) {
	t.Helper()
	series := fmt.Sprintf("\nsequitur_problem_info{kind=%q,member=%q,shard=%q} 1\n", want.Kind, want.Member, want.Shard)
	poll.Until(t, fmt.Sprintf("%+v at %s", want, n.Address()), func() bool {
		return slices.ContainsFunc(n.Status().Problems, func(p ProblemStatus) bool {
			return p.Kind == want.Kind && p.Member == want.Member && p.Shard == want.Shard && strings.Contains(p.Text, want.Text)
		}) && strings.Contains(do(n.Handler(), "GET", metricsPath, "").Body.String(), series)
	})
	// A problem is logged once. A link may by then have been only lossy.
	prefix, logged := "", want.Text
	if want.Kind == core.ProblemOneWayLink || want.Kind == core.ProblemBrokenLink {
		prefix, logged = "the link ", want.Member
	}
	poll.Until(t, "a warning with "+logged, func() bool {
		n.log.mu.Lock()
		defer n.log.mu.Unlock()
		return slices.ContainsFunc(strings.Split(n.log.text.String(), "\n"), func(line string) bool {
			_, message, _ := strings.Cut(line, `level=WARN msg="`)
			message, _, _ = strings.Cut(message, `"`)
			return strings.HasPrefix(message, prefix) && strings.Contains(message, logged)
		})
	})
}

func oneWayLink(from, to *faultyNode) string {
	return fmt.Sprintf("the link from %s to %s is down", from.Address(), to.Address())
}

// TestDeafLeader cuts all links to the leader of a shard, whose own messages still arrive. No connection can be
// reversed.
func TestDeafLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := faultyCluster(t, nil)
		deaf, others := nodes[0], nodes[1:]
		for _, n := range others {
			deaf.loseOffersTo(n)
			n.cutLinkTo(deaf)
		}
		for _, n := range others {
			n.wantProblem(t, ProblemStatus{Kind: core.ProblemOneWayLink, Member: deaf.Address(), Text: oneWayLink(n, deaf)})
			poll.Until(t, "a command at "+n.Address(), n.command)
		}
		deaf.wantProblem(t, ProblemStatus{Kind: core.ProblemNoQuorum, Shard: "1", Text: "has no quorum of shard 1"})
		if s := deaf.Status(); s.LeadsShard || !s.Serving || s.Unready != "" {
			t.Errorf("the deaf node must be ready, and not lead: %+v", s)
		}
		for _, n := range others {
			n.net.SetLink(n.Address(), deaf.Address(), faultnet.Link{})
		}
		for _, n := range nodes {
			poll.Until(t, "the recovery of "+n.Address(), func() bool { return len(n.Status().Problems) == 0 })
		}
		poll.Until(t, "a command at the former leader", deaf.command)
	})
}

// TestRelayedLink cuts the link from a follower to the leader, in one direction or in both.
func TestRelayedLink(t *testing.T) {
	t.Parallel()
	for _, kind := range []core.ProblemKind{core.ProblemOneWayLink, core.ProblemBrokenLink} {
		t.Run(string(kind), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				nodes, stop := faultyCluster(t, func(c *Config) { c.Recording = RecordingConfig{Dir: dir, HideValues: true} })
				leader, follower, relay := nodes[0], nodes[1], nodes[2]
				leader.loseOffersTo(follower)
				follower.cutLinkTo(leader)
				if kind == core.ProblemBrokenLink {
					leader.cutLinkTo(follower)
				}
				text := "; messages are relayed by " + relay.Address()
				follower.wantProblem(t, ProblemStatus{Kind: kind, Member: leader.Address(), Text: text})
				leader.wantProblem(t, ProblemStatus{Kind: kind, Member: follower.Address(), Text: text})

				before := relay.engine.snapshotStats()
				poll.Until(t, "a command at the follower", follower.command)
				if w := do(follower.Handler(), "PUT", keyPathPrefix+"plain?w=all", `{"value":"secret"}`); w.Code != http.StatusCreated {
					t.Errorf("a write to all replicas: %d %s", w.Code, w.Body)
				}
				if after := relay.engine.snapshotStats(); after.forwarded != before.forwarded || after.probes[core.ProbeRelayed] == before.probes[core.ProbeRelayed] {
					t.Errorf("the relay's counters went from %+v to %+v", before.engineStats, after.engineStats)
				}
				stop()
				wantRedactedRecordings(t, dir, len(nodes))
			})
		})
	}
}

// wantRedactedRecordings checks that the recordings in dir replay, and do not contain the value "secret".
func wantRedactedRecordings(t *testing.T, dir string, count int) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "*"+recording.Extension))
	if len(paths) != count {
		t.Errorf("%d recordings, want %d", len(paths), count)
	}
	for _, path := range paths {
		file, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		_, compressed, _ := bytes.Cut(file, []byte("\n"))
		if text, err := io.ReadAll(s2.NewReader(bytes.NewReader(compressed))); err != nil || bytes.Contains(text, []byte("secret")) {
			t.Errorf("%s is unreadable or has a value: %v", path, err)
		}
		if err := replays(file); !errors.Is(err, io.EOF) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

// TestSlowDisk delays the syncs of a shard's leader.
func TestSlowDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const delay = 150 * time.Millisecond
		delays := map[string]*atomic.Int64{}
		nodes, _ := faultyCluster(t, func(c *Config) {
			own := new(atomic.Int64)
			log, err := disk.Open("/data", disk.Options{FS: errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData {
					time.Sleep(time.Duration(own.Load()))
				}
				return nil
			}))})
			if err != nil {
				t.Fatal(err)
			}
			c.Log, delays[c.Machine.Address] = log, own
		})
		slow := nodes[0]
		delays[slow.Address()].Store(int64(delay))
		defer delays[slow.Address()].Store(0)
		poll.Until(t, "another leader", func() bool {
			return nodes[1].command() && (nodes[1].Status().LeadsShard || nodes[2].Status().LeadsShard)
		})
		for _, n := range nodes {
			n.wantProblem(t, ProblemStatus{Kind: core.ProblemSlowDisk, Member: slow.Address(), Text: "the disk of " + slow.Address() + " is slow"})
		}
		poll.Until(t, "a slow sync in the status", func() bool { return slow.Status().SlowestSync >= delay.Seconds() })
		var fast, all int
		for line := range strings.Lines(wantMetrics(t, slow.Node)) {
			_, _ = fmt.Sscanf(line, `sequitur_sync_duration_seconds_bucket{le="0.1"} %d`, &fast)
			_, _ = fmt.Sscanf(line, `sequitur_sync_duration_seconds_count %d`, &all)
		}
		if fast == 0 || all <= fast {
			t.Errorf("the histogram has %d syncs, %d of them fast; want fast and slow ones", all, fast)
		}
	})
}

// TestShardWithoutQuorum cuts all links.
func TestShardWithoutQuorum(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := faultyCluster(t, nil)
		for _, from := range nodes {
			for _, to := range nodes {
				from.cutLinkTo(to)
			}
		}
		for _, n := range nodes {
			n.wantProblem(t, ProblemStatus{Kind: core.ProblemNoQuorum, Shard: "1", Text: n.Address() + " has no quorum of shard 1"})
			if w := do(n.Handler(), "GET", readyPath, ""); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "no quorum") || n.Status().LeadsShard {
				t.Errorf("readiness: %d %s; status: %+v", w.Code, w.Body, n.Status())
			}
			if w := do(n.Handler(), "PUT", keyPathPrefix+"plain", `{"value":1}`); w.Code != http.StatusCreated {
				t.Errorf("a plain write: %d %s", w.Code, w.Body)
			}
		}
		poll.Until(t, "failing commands", func() bool {
			if nodes[0].command() {
				t.Fatal("a command succeeded without a quorum")
			}
			return len(nodes[0].Status().Problems) > 1
		})
		nodes[0].wantProblem(t, ProblemStatus{Kind: core.ProblemFailingCommands, Shard: "1", Text: "commands for shard 1 have failed"})
	})
}
