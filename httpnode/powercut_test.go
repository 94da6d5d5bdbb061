package httpnode

import (
	"context"
	"flag"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	apitest "github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

var cuts = flag.Int("cuts", 8, "how often TestPowerCuts cuts the power of nodes")

// powerCutLog is a log that reports nothing as durable after its power is cut, since later writes are lost.
type powerCutLog struct {
	*disk.Log
	off atomic.Bool
}

func (p *powerCutLog) Start(advanced func(core.Position, error)) {
	p.Log.Start(func(position core.Position, err error) {
		if !p.off.Load() {
			advanced(position, err)
		}
	})
}

func (p *powerCutLog) Append(forget bool, records []core.Record, position core.Position) core.Position {
	durable := p.Log.Append(forget, records, position)
	if p.off.Load() {
		return 0
	}
	return durable
}

// identity is the state that must survive a power failure.
type identity struct {
	life    view.IncarnationID
	replica causal.ReplicaID
}

// host is the machine of one node.
type host struct {
	fs  *vfs.MemFS
	log *powerCutLog
}

// slow makes syncs take as long as on a real disk, so that most power cuts find unsynced data.
func slow(op errorfs.Op) error {
	if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData {
		<-time.After(5 * time.Millisecond)
	}
	return nil
}

// boot returns a node on the host's file system.
func (h *host) boot(at inproc.Place) (*Node, error) {
	log, err := disk.Open("/data", disk.Options{FS: errorfs.Wrap(h.fs, errorfs.InjectorFunc(slow))})
	if err != nil {
		return nil, err
	}
	h.log = &powerCutLog{Log: log}
	return New(Config{
		Machine:  core.Config{Address: at.Address, View: at.View, ShardCount: 2},
		Listener: at.Port,
		Dialer:   at.Port,
		Log:      h.log,
		Logger:   slog.New(slog.DiscardHandler),
	})
}

// cut cuts the power of the host's node n. The given percentage of unsynced data survives.
func (h *host) cut(n *Node, percent int, seed uint64) {
	h.log.off.Store(true)
	n.engine.close()
	h.fs = h.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(seed, 0))})
}

func identities(nodes []*Node) (all []identity) {
	for _, n := range nodes {
		n.engine.inspectMachine(func(m stateMachine) { all = append(all, identity{m.Incarnation(), m.Replica()}) })
	}
	return all
}

// writeCounter is a transport that counts successful writes.
type writeCounter struct {
	http.RoundTripper
	writes atomic.Int64
}

func (c *writeCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := c.RoundTripper.RoundTrip(r)
	if err == nil && r.Method == http.MethodPut && response.StatusCode < 300 {
		c.writes.Add(1)
	}
	return response, err
}

// TestPowerCuts cuts the power of one node, of several, or of all at once, under load.
func TestPowerCuts(t *testing.T) {
	tier.Slow(t)
	const nodes, sessions = 4, 6
	random := rand.New(rand.NewPCG(3, 2))
	hosts := make([]host, nodes)
	for i := range hosts {
		hosts[i].fs = vfs.NewCrashableMem()
	}
	cluster := inproc.Start(t, faultnet.Loopback(t), nodes, func(at inproc.Place) (*Node, error) { return hosts[at.Index].boot(at) })
	before := identities(cluster.Nodes())
	var urls []string
	for _, address := range cluster.Addresses {
		urls = append(urls, "http://"+address)
	}

	patient := new(http.Transport)
	hasty := &http.Transport{ResponseHeaderTimeout: 300 * time.Millisecond} // otherwise clients would mostly wait for nodes that are down
	defer patient.CloseIdleConnections()
	defer hasty.CloseIdleConnections()
	counter, minWrites := &writeCounter{RoundTripper: hasty}, 10**cuts
	ledgers := make([]*load.Tracker, sessions)
	clients := load.For(t)
	defer clients.Stop()
	for i := range ledgers {
		padding := 0
		if i == 0 {
			padding = 100_000 // so that Pebble has something to compact
		}
		ledgers[i] = load.NewTracker(i, padding)
		ledgers[i].Start(clients, apitest.NewClient(context.Background(), counter), urls)
	}
	done := 0
	// A slow machine needs more rounds for enough writes. The margin is for responses that a cut truncates.
	for begin := time.Now(); done < *cuts || int(counter.writes.Load()) < minWrites+sessions && time.Since(begin) < time.Minute; {
		victims := random.Perm(nodes)[:[]int{1, 1, 1, 2, nodes}[random.IntN(5)]]
		for _, i := range victims {
			cluster.Members[i].Kill(func(n *Node) { hosts[i].cut(n, []int{0, 50, 100}[random.IntN(3)], random.Uint64()) })
			done++
		}
		<-time.After(time.Duration(random.IntN(200)) * time.Millisecond)
		cluster.Start()
		<-time.After(time.Duration(random.IntN(500)) * time.Millisecond)
	}
	cluster.WaitReady()
	clients.Stop()
	total := 0
	for _, l := range ledgers {
		if err := l.VerifyAllKeys(apitest.NewClient(context.Background(), patient), urls); err != nil {
			t.Error(err)
		}
		total += l.Acknowledged()
	}
	t.Logf("%d writes acknowledged, %d cuts", total, done)
	if total < minWrites {
		t.Errorf("only %d writes were acknowledged", total)
	}
	if now := identities(cluster.Nodes()); !slices.Equal(now, before) {
		t.Errorf("lives and replica ids were %v, are %v: a restart is no loss of memory", before, now)
	}
}
