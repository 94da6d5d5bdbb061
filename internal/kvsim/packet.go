package kvsim

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Packet is a message on the simulated network: a frame between servers, a client request, a response, or a
// connection close. Packets are immutable. The zero value is never sent.
type Packet struct {
	frame    []byte // encoded by wire.Append
	request  *clientRequest
	response *clientResponse
	// cancelled is the ID of a request whose client has disconnected.
	cancelled core.RequestID
}

// clientRequest is a request in flight to a server.
type clientRequest struct {
	request core.Request
}

// clientResponse is a response in flight to a client. Its token is a copy.
type clientResponse struct {
	response core.Response
	// own is set if the response shows data that the responding incarnation itself holds.
	own   bool
	full  bool // the node's disk was full
	life  view.IncarnationID
	epoch uint64
}

// encodePacket appends the content of a packet, for the run's digest.
func encodePacket(buf []byte, p Packet) []byte {
	if p.frame != nil {
		return append(buf, p.frame...)
	}
	return encodeClientPacket(buf, &p)
}

// encodeClientPacket is encodePacket for packets to or from a client.
func encodeClientPacket(buf []byte, p *Packet) []byte {
	switch {
	case p.request != nil:
		r := &p.request.request
		buf = append(buf, 'Q', byte(r.Op))
		buf = codec.AppendUint(buf, uint64(r.ID))
		buf = codec.AppendString(buf, r.Key)
		buf = codec.AppendBytes(buf, r.Value)
		buf = codec.AppendString(buf, r.Tokens)
		buf = codec.AppendString(buf, r.Member)
		buf = codec.AppendUint(buf, uint64(r.Count))
		return codec.AppendUint(buf, uint64(r.Shard))
	case p.response != nil:
		r := &p.response.response
		buf = append(buf, 'A', byte(r.Status))
		buf = codec.AppendUint(buf, uint64(r.ID))
		buf = codec.AppendBytes(buf, r.Value)
		buf = codec.AppendBytes(buf, r.Token)
		buf = codec.AppendUint(buf, uint64(r.Shard))
		buf = codec.AppendUint(buf, uint64(r.Dot.Replica))
		buf = codec.AppendUint(buf, r.Dot.Seq)
		buf = codec.AppendUint(buf, uint64(r.Clock))
		buf = codec.AppendUint(buf, r.Count)
		buf = append(buf, byte(r.Outcome.Result))
		buf = codec.AppendUint(buf, r.Outcome.Index)
		for _, m := range r.Members {
			buf = codec.AppendString(buf, m)
		}
		return buf
	default:
		return codec.AppendUint(append(buf, 'C'), uint64(p.cancelled))
	}
}

// describePacket describes a packet, for traces.
func describePacket(p Packet) string {
	switch {
	case p.request != nil:
		r := &p.request.request
		if r.Op == wire.OpChange {
			return fmt.Sprintf("request %d: %s", r.ID, describeTxnRequest(r.Value))
		}
		if r.Op.IsAdministrative() {
			return fmt.Sprintf("request %d: %s %s shard %s count %d", r.ID, r.Op, r.Member, r.Shard, r.Count)
		}
		return fmt.Sprintf("request %d: %s %s %s", r.ID, r.Op, escapeUnprintable(r.Key), compressPadding(string(r.Value)))
	case p.response != nil:
		r := &p.response.response
		if r.Outcome != (view.Outcome{}) {
			return fmt.Sprintf("response %d: %s, %s %s", r.ID, r.Status, r.Outcome.Result, r.Reason)
		}
		return fmt.Sprintf("response %d: %s %s, dot %s at %s %s", r.ID, r.Status, escapeUnprintable(compressPadding(string(r.Value))), r.Dot, r.Clock, r.Reason)
	}
	if p.cancelled != 0 {
		return fmt.Sprintf("request %d cancelled: the client disconnected", p.cancelled)
	}
	m, err := wire.Decode(p.frame)
	if err != nil {
		return err.Error()
	}
	return escapeUnprintable(describeMessage(m))
}

// describeMessage describes a peer message, for traces.
func describeMessage(m *wire.Message) string {
	switch b := m.Body.(type) {
	case *wire.Heartbeat:
		return "heartbeat, applied " + b.Have.String()
	case *wire.DurabilityReport:
		return fmt.Sprintf("durability report, applied %s, next write after %s, ready to collect %t, has tombstones %t, watermark %s in epoch %d over %s", b.Have, b.Promise, b.Ready, b.Wanted, b.Watermark.Clock, b.Watermark.Epoch, b.Watermark.Vector)
	case *wire.LogAppend:
		if e := b.Entry; e != nil {
			return fmt.Sprintf("%sentry %d of log %d after %d, term %d, commit %d", describeFirstWrite(e.Versions), e.ID, b.Log, e.Prev, b.Term, b.Commit)
		}
		return fmt.Sprintf("leader of log %d, term %d, commit %d, barrier %d", b.Log, b.Term, b.Commit, b.Barrier)
	case *wire.LogAck:
		return fmt.Sprintf("follower of log %d, term %d, match %d, barrier %d, applied %s", b.Log, b.Term, b.Match, b.Barrier, b.Have)
	case *wire.LogVote:
		if b.Response {
			return fmt.Sprintf("vote in log %d, term %d, last entry %d, granted %t", b.Log, b.Term, b.Last, b.Granted)
		}
		return fmt.Sprintf("vote request in log %d, term %d, last entry %d", b.Log, b.Term, b.Last)
	case *wire.Batch:
		return fmt.Sprintf("%sbatch of replica %d, (%d, %d], %d writes for %d slots", describeFirstWrite(b.Writes), b.Replica, b.From, b.To, len(b.Writes), b.Slots.Len())
	case *wire.Pull:
		return fmt.Sprintf("pull %d of %d slots from %d, full %t, applied %s", b.Transfer, b.Slots.Len(), b.Cursor, b.Full, b.Have)
	case *wire.State:
		return fmt.Sprintf("state for pull %d, %d versions, up to %s, last %t", b.Transfer, len(b.Versions), b.To, b.Last)
	case *wire.Forward:
		if b.Op == wire.OpStep {
			return fmt.Sprintf("forwarded request %d: %s", b.Counter, describeTxnPhase(b))
		}
		return fmt.Sprintf("forwarded request %d (client request %d): %s %s", b.Counter, b.Request, b.Op, b.Key)
	case *wire.Reply:
		return fmt.Sprintf("reply to forwarded request %d: %s, dot %s", b.Counter, b.Status, b.Dot)
	case *wire.Hello:
		return "hello"
	case *wire.Welcome:
		return fmt.Sprintf("welcome, bootstrapped %t", b.Formed)
	case *wire.Enter:
		return fmt.Sprintf("join request of %s, replacing incarnation %s", b.Address, b.Instead)
	case *wire.Configuration:
		return fmt.Sprintf("configuration, %d bytes", len(b.Encoded))
	case *wire.Raft:
		return fmt.Sprintf("raft, %d bytes", len(b.Payload))
	case *wire.Propose:
		return fmt.Sprintf("proposal for the configuration log, %d bytes", len(b.Entry))
	case *wire.Notice:
		return fmt.Sprintf("notice, clock %d ms, wants reply %t, stopping %t, acknowledges shutdown %t", b.Wall, b.Asked, b.Stopping, b.Parted)
	case *wire.Release:
		return fmt.Sprintf("release %d, wants reply %t", b.Number, b.Asked)
	case *wire.BootstrapVote:
		return fmt.Sprintf("bootstrap vote for %d initial members", len(b.Founding.Founders))
	}
	return fmt.Sprintf("%T", m.Body)
}

// describeFirstWrite describes the first of writes, followed by a comma.
func describeFirstWrite(writes []store.Version) string {
	if len(writes) == 0 {
		return ""
	}
	if shard.IsSystemKey(writes[0].Key) {
		return describeSystemVersion(&writes[0]) + ", "
	}
	if writes[0].Deleted {
		return writes[0].Key + " deleted, "
	}
	return fmt.Sprintf("%s = %s, ", writes[0].Key, writes[0].Value)
}

// messagePurpose classifies a request or unsolicited message, for checking message rates.
type messagePurpose struct {
	what string // "" if the message is not counted
	of   uint64 // distinguishes concurrent instances
	most int    // limit per link, heartbeat interval and epoch; 2 to 3 times the usual rate under faults
}

// classifyMessage returns the purpose of a message and the rate limit that applies to it.
func classifyMessage(m *wire.Message, c *view.Configuration) messagePurpose {
	switch b := m.Body.(type) {
	case *wire.Hello:
		return messagePurpose{what: "for its identity", most: 8}
	case *wire.Enter:
		return messagePurpose{what: "for admission", most: 40} // every Welcome gets a reply, and many may have been delayed
	case *wire.BootstrapVote:
		return messagePurpose{what: "to bootstrap the cluster", most: 40}
	case *wire.Heartbeat:
		return messagePurpose{what: "for a heartbeat", most: 20}
	case *wire.Propose:
		return messagePurpose{what: "to propose an entry", most: 8}
	case *wire.Forward:
		return messagePurpose{what: "to run a request", of: b.Request, most: 10}
	case *wire.Pull:
		switch {
		case b.Boot == 0 && b.Full:
			return messagePurpose{what: "for a full state transfer", most: 16}
		case b.Boot == 0:
			return messagePurpose{what: "for missing writes", most: 16}
		}
		return messagePurpose{what: "for a part of a state transfer", of: b.Transfer<<32 ^ b.Cursor, most: 8}
	case *wire.DurabilityReport:
		if b.Asked {
			return messagePurpose{what: "for a durability report", most: 20}
		}
	case *wire.Notice:
		if b.Asked {
			return messagePurpose{what: "for its clock", most: 40}
		}
	case *wire.Configuration:
		if c != nil && c.MemberOf(m.To) >= 0 {
			return messagePurpose{what: "to adopt a configuration", most: 12}
		}
	default:
	}
	return messagePurpose{}
}
