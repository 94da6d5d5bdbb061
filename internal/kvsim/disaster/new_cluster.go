package disaster

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/scripted"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The new cluster has the default settings, and no faults.
const (
	importTime  = 8 * netsim.Second // to bootstrap, import the entries and settle
	requestTime = 2 * netsim.Second // for all requests of the client
)

// runNewCluster starts a cluster whose first node has the recovered entries, and returns an error unless it serves
// them. It has three nodes in each of one or two shards, regardless of the old cluster's size.
func runNewCluster(old *harness.Run, entries []core.BackupEntry) error {
	const milli = netsim.Millisecond
	shards := 1 + int(old.Seed.Draw("recovered shards")%2)
	begin := old.World.Now()
	c := &client{due: begin + importTime, keys: old.Keys, entries: entries, nodes: 3 * shards}
	setup := scripted.Setup{
		Cluster: harness.Cluster{
			Servers:          c.nodes,
			Shards:           shards,
			Network:          netsim.Network{Latency: netsim.Range{Min: milli / 5, Max: 2 * milli}, Jitter: milli},
			Disk:             netsim.DiskModel{Sync: netsim.Range{Min: milli / 5, Max: 2 * milli}},
			RestoresSnapshot: true,
			IsRecovered:      true,
		},
		Seed:    old.Seed.Key("recovered"),
		Begin:   begin,
		Keys:    slices.Clone(old.Keys),
		Backups: make([][]harness.Import, c.nodes),
		Client: func(r *harness.Run, _ int) netsim.Node[shell.Packet] {
			c.run = r
			return c
		},
	}
	setup.End = c.due + requestTime
	for i := range c.nodes {
		setup.Names = append(setup.Names, fmt.Sprintf("n%d", i+1))
	}
	setup.Names = append(setup.Names, "c1")
	for i, e := range entries {
		setup.Backups[0] = append(setup.Backups[0], harness.Import{BackupEntry: e, Number: i + 1})
	}
	run, err := scripted.Start(setup)
	if err == nil {
		err = run.RunUntil(setup.End)
	}
	if err == nil {
		err = c.verdict()
	}
	if err != nil {
		return fmt.Errorf("in the recovered cluster: %w", err)
	}
	return nil
}

// client reads each key once the cluster has settled, and then replaces its value with a conditional write.
type client struct {
	run     *harness.Run
	due     netsim.Time
	nodes   int
	keys    []string
	entries []core.BackupEntry

	answered int
	err      error // of the first wrong response
}

// Start implements netsim.Node.
func (c *client) Start(_ netsim.Clock, out *shell.Outbox) { out.WakeAt(c.due) }

// Wake implements netsim.Node. The read of key i has the ID 2i+1, and its write the next one.
func (c *client) Wake(_ netsim.Clock, out *shell.Outbox) {
	c.run.Settle()
	for i, key := range c.keys {
		c.send(core.Request{ID: core.RequestID(2*i + 1), Op: wire.OpGet, Key: key}, out)
	}
}

func (c *client) send(request core.Request, out *shell.Outbox) {
	node := netsim.NodeID(int(request.ID) / 2 % c.nodes)
	out.Send(node, shell.Packet{Request: &shell.Request{Request: request}}, 0)
}

// Receive implements netsim.Node.
func (c *client) Receive(_ netsim.Clock, _ netsim.NodeID, p shell.Packet, out *shell.Outbox) {
	c.answered++
	response := p.Response
	key := c.keys[(response.ID-1)/2]
	var want core.BackupEntry
	if at := slices.IndexFunc(c.entries, func(e core.BackupEntry) bool { return e.Key == key }); at >= 0 {
		want = c.entries[at]
	}
	isRead := response.ID%2 == 1
	hasExpired := want.TTL != 0 && (response.Status == wire.StatusNotFound || response.Status == wire.StatusUnmet)
	switch {
	case c.err != nil || hasExpired:
	case !response.Status.Succeeded():
		c.err = fmt.Errorf("a request for %s got the response %q", key, response.Status)
	case isRead && string(response.Value) != string(want.Value):
		c.err = fmt.Errorf("%s has the value %q, but %q was recovered", key, response.Value, want.Value)
	}
	if isRead {
		condition := wire.Condition{Asked: true, Not: response.Status != wire.StatusFound}
		c.send(core.Request{ID: response.ID + 1, Op: wire.OpPut, Key: key, Value: []byte(`"recovered"`), If: condition}, out)
	}
}

// verdict returns an error unless all requests got the right responses.
func (c *client) verdict() error {
	if c.err == nil && c.answered < 2*len(c.keys) {
		return fmt.Errorf("only %d of %d requests got a response within %v", c.answered, 2*len(c.keys), requestTime)
	}
	return c.err
}
