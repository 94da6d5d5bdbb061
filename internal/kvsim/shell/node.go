// Package shell runs a core.Machine as a node of the simulator. It does the IO that package httpnode does in
// production, and checks nothing. Package harness has its own node, which shares the other files.
//
// # Reading order
//
//	node.go      the node and its packets
//	page.go      assembling the pages of listings and watches
//	snapshot.go  the barriers before a snapshot of the cluster
//	quorum.go    strong reads of several keys, and the barrier before a strong page
//	watcher.go   a client's copy of the keys that it watches
//	records.go   the format of the simulated disk
//	describe.go  descriptions of packets, for traces
//	escape.go    making keys and values printable
//	stats.go     the statistics of a run
package shell

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Packet is a message on the simulated network. Exactly one field is set.
type Packet struct {
	Frame    []byte // between nodes, encoded by wire.Append
	Request  *Request
	Response *Response
	Cancel   core.RequestID // the client has closed the connection of this request
}

// Outbox collects the outputs of a node or client.
type Outbox = netsim.Outbox[Packet]

// Request is a client's request. Its ID must be unique in the run.
type Request struct {
	core.Request
	Query page.Query // for wire.OpList
	Watch *Watch     // for wire.OpList, if it is a watch
	Until int64      // the wall-clock time after which a write is rejected, as the parameter until; zero for none
	// Snapshot makes a new watch read the cluster as kvnode backup --cluster --allow-stale does.
	Snapshot bool

	// received is set when the request first reaches the node, so that duplicates are ignored. A real request has its
	// own connection, so the network cannot duplicate it.
	received bool
}

// Response is the response to a Request.
type Response struct {
	core.Response
	Entries []wire.Entry // the keys of a page
	End     string       // the key at which the page ends
	More    bool         // another page follows
	Torn    bool         // the page is not causally complete
	Barrier bool         // the snapshot is not stale: it follows a barrier in each shard
}

// AppendPacket appends an encoding of p to buf. The simulator includes it in the hash that identifies a run.
func AppendPacket(buf []byte, p Packet) []byte {
	switch {
	case p.Request != nil:
		r := p.Request
		buf = codec.AppendUint(append(buf, 'Q', byte(r.Op)), uint64(r.ID))
		buf = codec.AppendString(codec.AppendBytes(codec.AppendString(buf, r.Key), r.Value), r.Tokens)
		return codec.AppendUint(codec.AppendUint(codec.AppendString(buf, r.Member), uint64(r.Count)), uint64(r.Shard))
	case p.Response != nil:
		r := p.Response
		buf = codec.AppendUint(append(buf, 'A', byte(r.Status)), uint64(r.ID))
		buf = codec.AppendBytes(codec.AppendBytes(buf, r.Value), r.Token)
		for _, n := range [...]uint64{uint64(r.Shard), uint64(r.Dot.Replica), r.Dot.Seq, uint64(r.Clock), r.Count, uint64(r.Outcome.Result), r.Outcome.Index} {
			buf = codec.AppendUint(buf, n)
		}
		for _, member := range r.Members {
			buf = codec.AppendString(buf, member)
		}
		for _, e := range r.Entries {
			buf = codec.AppendBytes(codec.AppendBytes(buf, e.Key), e.Value)
		}
		return buf
	case p.Cancel != 0:
		return codec.AppendUint(append(buf, 'C'), uint64(p.Cancel))
	default:
		return append(buf, p.Frame...)
	}
}

// Node is a store node in the simulator, from one start of its process until that process ends.
type Node struct {
	Machine *core.Machine
	Config  core.Config // of Machine
	OnEnd   func()      // if not nil, is called when the process ends

	names    []string
	observe  func(n *Node)
	clients  map[core.RequestID]netsim.NodeID // of the pending requests
	durable  core.Position
	received *wire.Message // in the latest step, or nil
	output   core.Output
	sizes    []int // of the frames of output.Sends
	scratch  []byte
	stopping bool
	pages    Pages
}

// Probes returns the coverage probes of the machine's latest step.
func (n *Node) Probes() []core.Probe { return n.output.Probes }

// LastStep returns the message that the machine has received in its latest step, if any, and that step's output.
func (n *Node) LastStep() (*wire.Message, *core.Output) { return n.received, &n.output }

// SentSizes returns the encoded size of each message that the machine has sent in its latest step.
func (n *Node) SentSizes() []int { return n.sizes }

// completionTimeout is Pages.CompletionTimeout for a Node. It is shorter than in production, like the other timeouts of
// nodes and clients.
const completionTimeout = netsim.Second

// Boot creates a Node from the contents of its simulated disk. observe is called after each input that the node's state
// machine handles.
func Boot(boot netsim.Boot[Packet], config core.Config, observe func(n *Node)) *Node {
	n := &Node{
		Machine: NewMachine(boot, &config), names: boot.Names, observe: observe, durable: core.Position(boot.Position),
		clients: make(map[core.RequestID]netsim.NodeID),
	}
	n.Config = config // as NewMachine has completed it
	n.pages = Pages{Machine: n.Machine, Step: n.step, Respond: n.respond, CompletionTimeout: completionTimeout}
	return n
}

// NewMachine creates a state machine from the contents of a simulated disk. It sets config.Address and config.Entropy.
func NewMachine(boot netsim.Boot[Packet], config *core.Config) *core.Machine {
	config.Address = boot.Names[boot.ID]
	for i := range 4 {
		binary.BigEndian.PutUint64(config.Entropy[8*i:], netsim.Seed(boot.Random).At(uint64(i)))
	}
	var records []core.Record
	for _, step := range boot.Records {
		records = ReadRecords(step, records)
	}
	machine, err := core.New(*config, records, core.Position(boot.Position))
	if err != nil {
		panic(fmt.Errorf("core.New: %w", err))
	}
	return machine
}

// IsSynced reports whether all records that the node's state machine has written are durable.
func (n *Node) IsSynced() bool { return n.durable >= n.output.Position }

// Start implements netsim.Node.
func (n *Node) Start(now netsim.Clock, out *Outbox) { n.Wake(now, out) }

// Wake implements netsim.Node.
func (n *Node) Wake(now netsim.Clock, out *Outbox) {
	n.step(now, core.Input{Kind: core.InputWake}, out)
}

// Synced implements netsim.Syncer.
func (n *Node) Synced(now netsim.Clock, upTo netsim.Position, out *Outbox) {
	n.durable = core.Position(upTo)
	n.Wake(now, out)
}

// Stop implements netsim.Stopper.
func (n *Node) Stop(now netsim.Clock, out *Outbox) {
	n.stopping = true
	n.step(now, core.Input{Kind: core.InputStop}, out)
}

// End implements netsim.ProcessEndHandler.
func (n *Node) End() {
	if n.OnEnd != nil {
		n.OnEnd()
	}
}

// Receive implements netsim.Node.
func (n *Node) Receive(now netsim.Clock, from netsim.NodeID, p Packet, out *Outbox) {
	switch {
	case p.Request != nil:
		n.receiveRequest(now, from, p.Request, out)
	case p.Cancel != 0:
		if n.pages.Cancel(now, p.Cancel, out) {
			delete(n.clients, p.Cancel)
		} else if _, pending := n.clients[p.Cancel]; pending {
			n.step(now, core.Input{Kind: core.InputCancel, Request: core.Request{ID: p.Cancel}}, out)
		}
	default:
		message, err := wire.Decode(p.Frame)
		if err != nil {
			panic(fmt.Errorf("decoding a message from %s: %w", n.names[from], err))
		}
		n.step(now, core.Input{Kind: core.InputMessage, Message: message}, out)
	}
}

func (n *Node) receiveRequest(now netsim.Clock, from netsim.NodeID, r *Request, out *Outbox) {
	if r.received {
		return
	}
	r.received, n.clients[r.ID] = true, from
	switch {
	case r.Until != 0 && now.Wall > r.Until:
		n.respond(&Response{Response: core.Response{ID: r.ID, Status: wire.StatusRefused, Reason: "the deadline has passed"}}, out)
	case r.Op == wire.OpList:
		n.pages.Start(now, r, out)
		n.advancePages(now, out)
	default:
		n.step(now, core.Input{Kind: core.InputRequest, Request: r.Request}, out)
	}
}

// step passes one input to the node's state machine, and performs the disk writes and sends that it requests.
func (n *Node) step(now netsim.Clock, input core.Input, out *Outbox) {
	input.Wall, input.Mono = now.Wall/int64(netsim.Millisecond), now.Mono.Duration()
	input.Durable, input.Full, input.Memory = n.durable, out.DiskFull(), MemoryOf(out)
	input.Snapshotting = n.pages.PausesCollection(now)
	o := &n.output
	n.received = input.Message
	n.Machine.Step(input, o)
	if len(o.Records) > 0 {
		n.scratch = AppendRecords(n.scratch[:0], o)
		out.Append(n.scratch)
	}
	n.sizes = n.sizes[:0]
	for _, send := range o.Sends {
		n.scratch = wire.Append(n.scratch[:0], send.Message)
		n.sizes = append(n.sizes, len(n.scratch))
		out.Send(netsim.NodeID(slices.Index(n.names, send.To)), Packet{Frame: slices.Clone(n.scratch)}, netsim.Position(send.After))
	}
	for _, reply := range o.Replies {
		if reply.Token = slices.Clone(reply.Token); reply.ID >= FirstPartID {
			n.pages.HandlePart(now, reply)
		} else {
			n.respond(&Response{Response: reply}, out)
		}
	}
	for _, probe := range o.Probes {
		out.Probe(string(probe))
	}
	n.observe(n)
	n.advancePages(now, out)
	if n.stopping && n.pages.Len() == 0 && n.Machine.CanExit() {
		out.Exit()
	}
}

// advancePages continues the pending pages, and sets the node's timer.
func (n *Node) advancePages(now netsim.Clock, out *Outbox) {
	n.pages.Advance(now, n.durable, out)
	out.WakeAt(n.pages.WakeAt(netsim.Time(n.output.WakeAt)))
}

// respond sends a response once the records that it depends on are durable.
func (n *Node) respond(r *Response, out *Outbox) {
	client, pending := n.clients[r.ID]
	if !pending {
		panic(fmt.Errorf("the node produced a response with status %q for request %d, which is not pending", r.Status, r.ID))
	}
	delete(n.clients, r.ID)
	out.Send(client, Packet{Response: r}, netsim.Position(r.After))
}

// MemoryOf returns the memory pressure to report to a machine.
func MemoryOf(out *Outbox) core.MemoryPressure {
	switch {
	case out.MemoryFull():
		return core.MemoryFull
	case out.MemoryShort():
		return core.MemoryShort
	default:
		return core.MemoryFree
	}
}

// Inside implements lab.Inspectable.
func (n *Node) Inside() []string { return DescribeMachine(n.Machine) }

// DescribeMachine describes the role of a node and the amount of its data.
func DescribeMachine(m *core.Machine) []string {
	serves := "serves no shard"
	if why := m.NotServingReason(); why != "" {
		serves = "not serving: " + why
	} else if m.Shard() != 0 {
		serves = fmt.Sprintf("serves shard %s as replica %d", m.Shard(), m.Replica())
	}
	stats := m.Stats()
	all := []string{fmt.Sprintf("%s; holds %s and %s; has applied writes up to %s", serves,
		words.Counted(stats.Keys, "key"), words.Counted(stats.Tombstones, "tombstone"), m.Applied())}
	if stats.VotersUp < stats.Voters {
		all = append(all, fmt.Sprintf("considers %d of %d voters up", stats.VotersUp, stats.Voters))
	}
	return all
}
