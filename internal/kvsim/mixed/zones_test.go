package mixed

import (
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/scripted"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// scriptedRequest is a request with its earliest time and, for a GET, the expected value.
type scriptedRequest struct {
	at netsim.Time
	core.Request
	want string
}

// scriptedSession sends its requests to one node in order, and retries each until it succeeds.
type scriptedSession struct {
	t      *testing.T
	node   netsim.NodeID
	script []scriptedRequest
	id     core.RequestID
	token  string
}

func (s *scriptedSession) Start(now netsim.Clock, out *shell.Outbox) {
	if len(s.script) > 0 {
		out.WakeAt(max(s.script[0].at, now.Mono+50*netsim.Millisecond))
	}
}

func (s *scriptedSession) Wake(_ netsim.Clock, out *shell.Outbox) {
	r := s.script[0].Request
	s.id++
	r.ID, r.Tokens = s.id, s.token
	out.Send(s.node, shell.Packet{Request: &shell.Request{Request: r}}, 0)
}

func (s *scriptedSession) Receive(now netsim.Clock, _ netsim.NodeID, p shell.Packet, out *shell.Outbox) {
	if r, sent := p.Response, s.script[0]; r.Status.Succeeded() || sent.Op == wire.OpReshard { // a reshard may be rolled back
		if sent.Op == wire.OpGet && string(r.Value) != sent.want {
			s.t.Errorf("%s is %q at %v, want %q", sent.Key, r.Value, now.Mono, sent.want)
		}
		s.token, s.script = string(r.Token), s.script[1:]
	}
	s.Start(now, out)
}

// keyScript writes a key at the start of the run. At each of the given times, it then reads the key, and overwrites it
// with and without a condition.
func keyScript(key string, times ...netsim.Time) []scriptedRequest {
	put := func(value string) scriptedRequest {
		return scriptedRequest{at: second, Request: core.Request{Op: wire.OpPut, Key: key, Value: []byte(value), Copies: core.CopiesMajority}}
	}
	script := []scriptedRequest{put("0")}
	for i, at := range times {
		old, get := fmt.Sprint(i), core.Request{Op: wire.OpGet, Key: key}
		swap := wire.Write{ID: key + "-" + old, Changes: []wire.Change{{Key: key, Action: wire.Put, Value: []byte("true"), If: wire.ValueCondition([]byte(old))}}}
		script = append(script, scriptedRequest{at: at, Request: get, want: old},
			scriptedRequest{Request: core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &swap)}},
			scriptedRequest{Request: get, want: "true"}, put(fmt.Sprint(i+1)))
	}
	return script
}

// loseZone runs twelve nodes in three zones with the default timeouts, and reshards them unless from equals to. It
// kills one zone a delay after that request, and returns the newest configuration at that moment.
func loseZone(t *testing.T, zone, from, to int, delay netsim.Time) (atLoss *view.Configuration) {
	const keys, reshardAt, recovery = 40, 4 * second, 15 * second
	s, lostAt := Scenario{Nodes: 12, Regions: 3}, reshardAt+delay
	names, sessions := s.Cast().Names[:s.Nodes], make([]scriptedSession, keys+1)
	for i := range sessions {
		names = append(names, fmt.Sprint("k", i))
		survivor := netsim.NodeID((4*(zone+1) + i%8) % s.Nodes)
		sessions[i] = scriptedSession{t: t, node: survivor, id: core.RequestID(i) << 20, script: keyScript(names[s.Nodes+i], 2*second, lostAt, lostAt+recovery-second)}
	}
	if from != to {
		sessions[keys].script = []scriptedRequest{{at: reshardAt, Request: core.Request{Op: wire.OpReshard, Count: to}}}
	}
	latency := netsim.Range{Min: netsim.Millisecond, Max: 3 * netsim.Millisecond}
	cluster := harness.Cluster{
		Servers: s.Nodes, Shards: from, Phases: lab.Phases{End: lostAt + recovery}, Network: netsim.Network{Latency: latency}, Disk: netsim.DiskModel{Sync: latency},
	}
	for node := range s.Nodes {
		cluster.Locations = append(cluster.Locations, view.Location{Zone: fmt.Sprint(s.regionOf(node))})
	}
	r, err := scripted.Start(scripted.Setup{
		Cluster: cluster, Seed: netsim.Seed(delay), Names: names, Schedule: netsim.Schedule{{Kind: netsim.Kill, At: lostAt, Nodes: s.regions()[zone]}},
		Client: func(r *harness.Run, i int) netsim.Node[shell.Packet] {
			r.AddKey(names[s.Nodes+i])
			return &sessions[i]
		},
	})
	if err == nil {
		err = r.RunUntil(lostAt)
	}
	if err == nil {
		atLoss = r.Known.Newest
		err = r.RunUntil(cluster.End)
	}
	if err != nil {
		t.Fatal(err)
	}
	for i, session := range sessions[:keys] {
		if left := session.script; len(left) > 0 {
			t.Errorf("%d to %d shards, zone %d lost after %v: %d requests for k%d have not succeeded %v later", from, to, zone, delay, len(left), i, recovery)
			break
		}
	}
	return atLoss
}

// TestAnyZoneMayBeLost loses each zone permanently, in a stable cluster and in each phase of a reshard.
func TestAnyZoneMayBeLost(t *testing.T) {
	tier.Long(t)
	for zone := range 3 {
		loseZone(t, zone, 4, 4, 0)
		for _, shards := range [][2]int{{2, 4}, {4, 2}} {
			phases := make(map[view.Phase]int)
			for delay := 10 * netsim.Millisecond; delay < second/5; delay += delay / 2 {
				c := loseZone(t, zone, shards[0], shards[1], delay)
				phases[c.Reshard.Phase]++
			}
			if phases[view.Copying] == 0 || phases[view.Switched] == 0 {
				t.Errorf("zone %d, shards %v: the losses missed a phase of the reshard: %v", zone, shards, phases)
			}
		}
	}
}
