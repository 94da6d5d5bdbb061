package httpnode

import (
	"context"
	"flag"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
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

// host runs one node of a cluster across restarts.
type host struct {
	address string
	config  Config
	fs      *vfs.MemFS

	log    *powerCutLog
	node   *Node
	server httpServer
	past   *sync.WaitGroup // goroutines of earlier runs, which no longer have any effect
}

// slow makes syncs take as long as on a real disk, so that most power cuts find unsynced data.
func slow(op errorfs.Op) error {
	if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData {
		<-time.After(5 * time.Millisecond)
	}
	return nil
}

// start starts the node on the host's file system.
func (c *host) start(t *testing.T) {
	t.Helper()
	log, err := disk.Open("/data", disk.Options{FS: errorfs.Wrap(c.fs, errorfs.InjectorFunc(slow))})
	if err != nil {
		t.Fatal(err)
	}
	c.log = &powerCutLog{Log: log}
	config := c.config
	config.Machine.Address, config.Log = c.address, c.log
	if c.node, err = New(config); err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", c.address)
	if err != nil {
		t.Fatal(err)
	}
	c.server = c.node.newServer()
	c.past.Go(func() { _ = c.server.Serve(listener) })
	if err := c.node.Start(); err != nil {
		t.Fatalf("%s: %v", c.address, err)
	}
}

// cut cuts the power. The given percentage of unsynced data survives.
func (c *host) cut(t *testing.T, percent int, seed uint64) {
	c.log.off.Store(true)
	// Anything that the node still sends was released before the cut.
	c.node.engine.close()
	c.fs = c.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(seed, 0))})
	c.stop(t)
}

func (c *host) stop(t *testing.T) {
	node, server := c.node, c.server
	server.cancelRequests()
	server.Close()
	c.past.Go(func() {
		if err := node.Close(); err != nil {
			t.Errorf("%s: %v", c.address, err)
		}
	})
}

// serves waits until the node is ready.
func (c *host) serves(t *testing.T) {
	t.Helper()
	select {
	case <-c.node.Ready():
	case <-time.After(20 * time.Second):
		t.Fatalf("%s: %s", c.address, c.node.NotServingReason())
	}
}

func (c *host) identity() (id identity) {
	c.node.engine.inspectMachine(func(m stateMachine) { id = identity{m.Incarnation(), m.Replica()} })
	return id
}

// restartable returns addresses whose ports stay free while their nodes are down. Linux assigns ephemeral ports for
// loopback connections on 127.0.0.1, so it never takes one on 127.0.0.2.
func restartable(t *testing.T, n int) []string {
	t.Helper()
	addresses := make([]string, n)
	for i := range addresses {
		listener, err := net.Listen("tcp", "127.0.0.2:0")
		if err != nil { // other systems have no such address
			listener = listen(t)
		}
		defer listener.Close()
		addresses[i] = listener.Addr().String()
	}
	return addresses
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
	var past sync.WaitGroup
	config := Config{Machine: core.Config{ShardCount: 2}, Logger: slog.New(slog.DiscardHandler)}
	config.Machine.View = restartable(t, nodes)
	computers, urls, identities := make([]*host, nodes), make([]string, nodes), make([]identity, nodes)
	for i, address := range config.Machine.View {
		computers[i] = &host{address: address, fs: vfs.NewCrashableMem(), past: &past}
		urls[i] = "http://" + address
	}
	for _, c := range computers {
		c.config = config
		c.start(t)
	}
	t.Cleanup(func() {
		for _, c := range computers {
			c.stop(t)
		}
		past.Wait()
	})
	for i, c := range computers {
		c.serves(t)
		identities[i] = c.identity()
	}

	patient := new(http.Transport)
	hasty := &http.Transport{ResponseHeaderTimeout: 300 * time.Millisecond} // otherwise clients would mostly wait for nodes that are down
	defer patient.CloseIdleConnections()
	defer hasty.CloseIdleConnections()
	counter, minWrites := &writeCounter{RoundTripper: hasty}, 10**cuts
	ledgers, acknowledged := make([]*apitest.WriteTracker, sessions), make([]int, sessions)
	var running sync.WaitGroup
	stop := make(chan struct{})
	end := sync.OnceFunc(func() {
		close(stop)
		running.Wait()
	})
	defer end()
	for i := range ledgers {
		padding := 0
		if i == 0 {
			padding = 100_000 // so that Pebble has something to compact
		}
		ledgers[i] = apitest.NewWriteTracker(i, padding)
		running.Go(func() {
			var err error
			if acknowledged[i], err = ledgers[i].RunRandomRequests(apitest.NewClient(context.Background(), counter), urls, stop); err != nil {
				t.Error(err)
			}
		})
	}
	done := 0
	// A slow machine needs more rounds for enough writes. The margin is for responses that a cut truncates.
	for begin := time.Now(); done < *cuts || int(counter.writes.Load()) < minWrites+sessions && time.Since(begin) < time.Minute; {
		victims := random.Perm(nodes)[:[]int{1, 1, 1, 2, nodes}[random.IntN(5)]]
		for _, i := range victims {
			computers[i].cut(t, []int{0, 50, 100}[random.IntN(3)], random.Uint64())
			done++
		}
		<-time.After(time.Duration(random.IntN(200)) * time.Millisecond)
		for _, i := range victims {
			computers[i].start(t)
		}
		<-time.After(time.Duration(random.IntN(500)) * time.Millisecond)
	}
	for _, c := range computers {
		c.serves(t)
	}
	end()
	total := 0
	for i, l := range ledgers {
		if err := l.VerifyAllKeys(apitest.NewClient(context.Background(), patient), urls); err != nil {
			t.Error(err)
		}
		total += acknowledged[i]
	}
	t.Logf("%d writes acknowledged, %d cuts", total, done)
	if total < minWrites {
		t.Errorf("only %d writes were acknowledged", total)
	}
	now := make([]identity, nodes)
	for i, c := range computers {
		now[i] = c.identity()
	}
	if !slices.Equal(now, identities) {
		t.Errorf("lives and replica ids were %v, are %v: a restart is no loss of memory", identities, now)
	}
}
