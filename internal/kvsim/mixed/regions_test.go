package mixed

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/scripted"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// regionalSession sends requests to the three nodes of its region, one after another.
type regionalSession struct {
	t         *testing.T
	region    int
	draw      netsim.Stream
	next      func(draw *netsim.Stream) core.Request
	latencies *[]netsim.Time

	id     core.RequestID
	sentAt netsim.Time
	token  string
}

func (s *regionalSession) Start(_ netsim.Clock, out *shell.Outbox) { out.WakeAt(5 * second) }

func (s *regionalSession) Wake(now netsim.Clock, out *shell.Outbox) {
	r := s.next(&s.draw)
	s.id++
	r.ID, r.Tokens, s.sentAt = s.id, s.token, now.Mono
	out.Send(netsim.NodeID(3*s.region+int(s.draw.Below(3))), shell.Packet{Request: &shell.Request{Request: r}}, 0)
}

func (s *regionalSession) Receive(now netsim.Clock, _ netsim.NodeID, p shell.Packet, out *shell.Outbox) {
	if r := p.Response; !r.Status.Succeeded() {
		s.t.Errorf("a request in region %d failed: %v %s", s.region, r.Status, r.Reason)
	}
	s.token, *s.latencies = string(p.Response.Token), append(*s.latencies, now.Mono-s.sentAt)
	out.WakeAt(now.Mono + 5*netsim.Millisecond)
}

// keysPerPrefix bounds the numbers in the keys of the sessions.
const keysPerPrefix = 100

// runRegions runs a session in each of three regions, with the default timeouts, and returns the sorted latencies in
// simulated time. distance is the time that a message takes between two regions.
func runRegions(t *testing.T, distance, length netsim.Time, next func(*netsim.Stream) core.Request) (latencies []netsim.Time) {
	s := Scenario{Nodes: 9, Shards: 3, Regions: 3}
	names, fast := s.Cast().Names[:s.Nodes+s.Regions], netsim.Range{Min: netsim.Millisecond / 2, Max: netsim.Millisecond / 2}
	cluster := harness.Cluster{
		Servers: s.Nodes, Shards: s.Shards, Phases: lab.Phases{End: 5*second + length}, Links: s.links(distance), Locations: s.locations(1),
		Network: netsim.Network{Latency: fast, Jitter: fast.Min / 2}, Disk: netsim.DiskModel{Sync: fast},
	}
	r, err := scripted.Start(scripted.Setup{
		Cluster: cluster, Seed: 1, Names: names,
		Client: func(r *harness.Run, region int) netsim.Node[shell.Packet] {
			for i := range keysPerPrefix {
				for _, prefix := range []string{"k", "from", "to"} {
					r.AddKey(fmt.Sprint(prefix, i))
				}
			}
			return &regionalSession{t: t, region: region, id: core.RequestID(region) << 20, draw: r.Seed.Stream("session", uint64(region)), next: next, latencies: &latencies}
		},
	})
	if err == nil {
		err = r.RunUntil(cluster.End)
	}
	if err != nil || len(latencies) < 20 {
		t.Fatalf("%d responses, error %v", len(latencies), err)
	}
	slices.Sort(latencies)
	t.Logf("%v apart: %d requests, median %v, maximum %v", distance, len(latencies), latencies[len(latencies)/2], slices.Max(latencies))
	return latencies
}

// All sessions read and write the same keys, so their tokens depend on the writes of other regions.
func TestPlainRequestsStayInTheirRegion(t *testing.T) {
	plain := func(draw *netsim.Stream) core.Request {
		key := fmt.Sprint("k", draw.Below(20))
		return []core.Request{
			{Op: wire.OpGet, Key: key}, {Op: wire.OpGet, Key: key}, {Op: wire.OpDelete, Key: key},
			{Op: wire.OpPut, Key: key, Value: []byte("1")}, {Op: wire.OpPut, Key: key, Value: []byte("2"), Copies: core.CopiesLocal},
		}[draw.Below(5)]
	}
	const distance = 80 * netsim.Millisecond
	near, far := runRegions(t, netsim.Millisecond/2, 10*second, plain), runRegions(t, distance, 10*second, plain)
	if slices.Max(far) > distance/10 || far[len(far)/2] > near[len(near)/2]*11/10 {
		t.Error("requests wait for another region")
	}
}

func TestTransactionsAcrossDistantRegions(t *testing.T) {
	runRegions(t, 150*netsim.Millisecond, 120*second, func(draw *netsim.Stream) core.Request {
		w := wire.Write{ID: fmt.Sprint(draw.Below(1 << 60)), Changes: []wire.Change{
			{Key: fmt.Sprint("from", draw.Below(keysPerPrefix)), Action: wire.Add, Amount: -1}, {Key: fmt.Sprint("to", draw.Below(keysPerPrefix)), Action: wire.Add, Amount: 1},
		}}
		return core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w)}
	})
}
