// Package shell runs a core.Machine as a node of the simulator. It does the IO that package httpnode does in
// production, and checks nothing.
//
//	node.go     the node and its packets
//	page.go     assembling pages of keys
//	records.go  the format of the simulated disk
package shell

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Packet is a message on the simulated network. Exactly one field is set.
type Packet struct {
	Frame    []byte // between nodes, encoded by wire.Append
	Request  *Request
	Response *Response
	Cancel   core.RequestID // the client has closed the connection of this request
}

// Request is a client's request. Its ID must be unique in the run.
type Request struct {
	core.Request
	Query page.Query // for wire.OpList
	Until int64      // the wall-clock time after which a write is rejected, as the parameter until; zero for none

	// received is set when the request first reaches the node, so that duplicates are ignored. A real request has its
	// own connection, so the network cannot duplicate it.
	received bool
}

// Response is the response to a Request.
type Response struct {
	core.Response
	Entries []wire.Entry // the keys of a page
	Torn    bool
}

// AppendPacket appends an encoding of p to buf. The simulator includes it in the hash that identifies a run.
func AppendPacket(buf []byte, p Packet) []byte {
	switch {
	case p.Request != nil:
		r := p.Request
		buf = codec.AppendUint(append(buf, 'Q', byte(r.Op)), uint64(r.ID))
		return codec.AppendString(codec.AppendBytes(codec.AppendString(buf, r.Key), r.Value), r.Tokens)
	case p.Response != nil:
		r := p.Response
		buf = codec.AppendUint(append(buf, 'A', byte(r.Status)), uint64(r.ID))
		for _, e := range r.Entries {
			buf = codec.AppendBytes(codec.AppendBytes(buf, e.Key), e.Value)
		}
		return codec.AppendBytes(codec.AppendBytes(buf, r.Value), r.Token)
	case p.Cancel != 0:
		return codec.AppendUint(append(buf, 'C'), uint64(p.Cancel))
	default:
		return append(buf, p.Frame...)
	}
}

// Node is a store node in the simulator, from one start of its process until that process ends.
type Node struct {
	Machine *core.Machine

	names    []string
	observe  func(n *Node)
	clients  map[core.RequestID]netsim.NodeID // of the pending requests
	durable  core.Position
	output   core.Output
	scratch  []byte
	stopping bool

	pages     []*pendingListing
	parts     core.RequestID // number of parts requested so far
	advancing bool           // advanceListings is running
}

// Boot creates a Node from the contents of its simulated disk. It sets config.Address and config.Entropy. observe is
// called after each input that the node's state machine handles.
func Boot(boot netsim.Boot[Packet], config core.Config, observe func(n *Node)) *Node {
	config.Address = boot.Names[boot.ID]
	for i := range 4 {
		binary.BigEndian.PutUint64(config.Entropy[8*i:], netsim.Seed(boot.Random).At(uint64(i)))
	}
	var records []core.Record
	for _, step := range boot.Records {
		records = ReadRecords(step, records)
	}
	machine, err := core.New(config, records, core.Position(boot.Position))
	if err != nil {
		panic(fmt.Errorf("core.New: %w", err))
	}
	return &Node{
		Machine: machine, names: boot.Names, observe: observe, durable: core.Position(boot.Position),
		clients: make(map[core.RequestID]netsim.NodeID),
	}
}

// IsSynced reports whether all records that the node's state machine has written are durable.
func (n *Node) IsSynced() bool { return n.durable >= n.output.Position }

// Start implements netsim.Node.
func (n *Node) Start(now netsim.Clock, out *netsim.Outbox[Packet]) { n.Wake(now, out) }

// Wake implements netsim.Node.
func (n *Node) Wake(now netsim.Clock, out *netsim.Outbox[Packet]) {
	n.step(now, core.Input{Kind: core.InputWake}, out)
}

// Synced implements netsim.Syncer.
func (n *Node) Synced(now netsim.Clock, upTo netsim.Position, out *netsim.Outbox[Packet]) {
	n.durable = core.Position(upTo)
	n.Wake(now, out)
}

// Stop implements netsim.Stopper.
func (n *Node) Stop(now netsim.Clock, out *netsim.Outbox[Packet]) {
	n.stopping = true
	n.step(now, core.Input{Kind: core.InputStop}, out)
}

// Receive implements netsim.Node.
func (n *Node) Receive(now netsim.Clock, from netsim.NodeID, p Packet, out *netsim.Outbox[Packet]) {
	switch {
	case p.Request != nil:
		n.receiveRequest(now, from, p.Request, out)
	case p.Cancel != 0:
		if _, pending := n.clients[p.Cancel]; pending && !n.cancelListing(now, p.Cancel, out) {
			n.cancelRequest(now, p.Cancel, out)
		}
	default:
		message, err := wire.Decode(p.Frame)
		if err != nil {
			panic(fmt.Errorf("decoding a message from %s: %w", n.names[from], err))
		}
		n.step(now, core.Input{Kind: core.InputMessage, Message: message}, out)
	}
}

func (n *Node) receiveRequest(now netsim.Clock, from netsim.NodeID, r *Request, out *netsim.Outbox[Packet]) {
	if r.received {
		return
	}
	r.received, n.clients[r.ID] = true, from
	switch {
	case r.Until != 0 && now.Wall > r.Until:
		n.respond(&Response{Response: core.Response{ID: r.ID, Status: wire.StatusRefused, Reason: "the deadline has passed"}}, out)
	case r.Op == wire.OpList:
		n.startListing(now, r, out)
	default:
		n.step(now, core.Input{Kind: core.InputRequest, Request: r.Request}, out)
	}
}

func (n *Node) cancelRequest(now netsim.Clock, id core.RequestID, out *netsim.Outbox[Packet]) {
	n.step(now, core.Input{Kind: core.InputCancel, Request: core.Request{ID: id}}, out)
}

// step passes one input to the node's state machine, and performs the disk writes and sends that it requests.
func (n *Node) step(now netsim.Clock, input core.Input, out *netsim.Outbox[Packet]) {
	input.Wall, input.Mono = now.Wall/int64(netsim.Millisecond), now.Mono.Duration()
	input.Durable, input.Full, input.Memory = n.durable, out.DiskFull(), MemoryOf(out)
	o := &n.output
	n.Machine.Step(input, o)
	if len(o.Records) > 0 {
		n.scratch = AppendRecords(n.scratch[:0], o)
		out.Append(n.scratch)
	}
	for _, send := range o.Sends {
		n.scratch = wire.Append(n.scratch[:0], send.Message)
		out.Send(netsim.NodeID(slices.Index(n.names, send.To)), Packet{Frame: slices.Clone(n.scratch)}, netsim.Position(send.After))
	}
	for _, reply := range o.Replies {
		if reply.Token = slices.Clone(reply.Token); reply.ID >= firstShardRequestID {
			n.handleShardResponse(&reply)
		} else {
			n.respond(&Response{Response: reply}, out)
		}
	}
	for _, probe := range o.Probes {
		out.Probe(string(probe))
	}
	n.observe(n)
	n.advanceListings(now, out)
	if n.stopping && len(n.pages) == 0 && n.Machine.CanExit() {
		out.Exit()
	}
}

// respond sends a response once the records that it depends on are durable.
func (n *Node) respond(r *Response, out *netsim.Outbox[Packet]) {
	client, pending := n.clients[r.ID]
	if !pending {
		panic(fmt.Errorf("the node produced a response with status %q for request %d, which is not pending", r.Status, r.ID))
	}
	delete(n.clients, r.ID)
	out.Send(client, Packet{Response: r}, netsim.Position(r.After))
}

// MemoryOf returns the memory pressure to report to a machine.
func MemoryOf[M any](out *netsim.Outbox[M]) core.MemoryPressure {
	switch {
	case out.MemoryFull():
		return core.MemoryFull
	case out.MemoryShort():
		return core.MemoryShort
	default:
		return core.MemoryFree
	}
}
