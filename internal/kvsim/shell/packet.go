// Package shell has the IO that package httpnode does in production, for the nodes of package harness and their
// clients. It checks nothing.
//
// # Reading order
//
//	packet.go      the messages on the simulated network
//	class.go       their classes, at which faults can aim
//	machine.go     starting a core.Machine from a simulated disk
//	page.go        assembling the pages of listings and watches
//	page_parts.go  the requests for the shards' parts of a page
//	snapshot.go    the barriers before a snapshot of the cluster
//	quorum.go      strong reads of several keys, and the barrier before a strong page
//	watcher.go     a client's copy of the keys that it watches
//	records.go     the format of the simulated disk
//	describe.go    descriptions of packets, for traces
//	escape.go      making keys and values printable
//	stats.go       the statistics of a run
package shell

import (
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

// Outbox collects the outputs of a node or client.
type Outbox = netsim.Outbox[Packet]

// Request is a client's request. Its ID must be unique in the run.
type Request struct {
	core.Request
	Query page.Query // for wire.OpList
	Watch *Watch     // for wire.OpList, if it is a watch
	Until int64      // the wall-clock time after which a write is rejected, as the parameter until; zero for none
	// Snapshot makes a new watch read the cluster as kvnode backup --allow-stale does.
	Snapshot bool
}

// Response is the response to a Request.
type Response struct {
	core.Response
	Entries []wire.Entry // the keys of a page
	End     string       // the key at which the page ends
	More    bool         // another page follows
	Torn    bool         // the page is not causally complete
	EventID string       // from which a watch resumes
	Barrier bool         // the snapshot is not stale: it follows a barrier in each shard

	Deletions []wire.Entry // the events of deletions; only Watcher.Apply sets them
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
