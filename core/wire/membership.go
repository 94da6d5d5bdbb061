package wire

import (
	"bytes"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Hello asks the node at an address to identify itself, during bootstrap or when joining. The reply, a Welcome, echoes
// the challenge, which proves that it was sent after the Hello.
type Hello struct {
	Address    string // of the sender
	Challenge  uint64
	View       []string // the sender's initial view, sorted
	ShardCount int      // the sender's initial shard count; zero if not given
}

func (*Hello) kind() kind { return kindHello }

func (b *Hello) append(buf []byte) []byte {
	buf = codec.AppendString(buf, b.Address)
	buf = codec.AppendFixed64(buf, b.Challenge)
	return appendViewAndShardCount(buf, b.View, b.ShardCount)
}

func (b *Hello) read(r *codec.Reader) {
	b.Address = r.String()
	b.Challenge = r.Fixed64()
	b.View, b.ShardCount = readViewAndShardCount(r)
}

// Welcome is the reply to a Hello. The sender's incarnation is in the message header.
type Welcome struct {
	Address    string
	Challenge  uint64
	Key        view.SecretShare
	View       []string
	ShardCount int
	Formed     bool   // the sender belongs to a cluster
	Store      []byte // its configuration, encoded by view.AppendConfiguration; nil unless Formed
	Decides    bool   // a majority of the voters seems to be up; false if the voters are unknown
	Missing    string // the voters that are down, or ""

	Location  view.Location // of a sender that may bootstrap a cluster
	Restoring bool          // likewise; see view.Member.Restoring
	Host      string        // likewise, but only in response to an even challenge
}

func (*Welcome) kind() kind { return kindWelcome }

func (b *Welcome) append(buf []byte) []byte {
	buf = codec.AppendString(buf, b.Address)
	buf = codec.AppendFixed64(buf, b.Challenge)
	buf = append(buf, b.Key[:]...)
	buf = appendViewAndShardCount(buf, b.View, b.ShardCount)
	buf = codec.AppendBool(buf, b.Formed)
	switch {
	case b.Formed:
		buf = codec.AppendBool(codec.AppendBytes(buf, b.Store), b.Decides)
		buf = codec.AppendString(buf, b.Missing)
	case b.Host != "":
		buf = codec.AppendBool(view.AppendLocation(buf, b.Location), b.Restoring)
		buf = codec.AppendString(buf, b.Host)
	case b.Restoring:
		buf = codec.AppendBool(view.AppendLocation(buf, b.Location), true)
	case b.Location != view.Location{}:
		buf = view.AppendLocation(buf, b.Location)
	}
	return buf
}

func (b *Welcome) read(r *codec.Reader) {
	b.Address = r.String()
	b.Challenge = r.Fixed64()
	copy(b.Key[:], r.Raw(len(b.Key)))
	b.View, b.ShardCount = readViewAndShardCount(r)
	b.Formed = r.Bool()
	if b.Formed {
		b.Store = bytes.Clone(r.Bytes())
		b.Decides = r.Bool()
		b.Missing = r.String()
	} else if r.Remaining() > 0 {
		b.Location = view.ReadLocation(r)
		isLastFieldSet := b.Location != view.Location{}
		if r.Remaining() > 0 {
			b.Restoring = r.Bool()
			isLastFieldSet = b.Restoring
		}
		if r.Remaining() > 0 {
			b.Host = r.String()
			isLastFieldSet = b.Host != ""
		}
		if !isLastFieldSet {
			r.Fail()
		}
	}
}

// BootstrapVote is a vote for a bootstrap proposal. The sender has durably promised to bootstrap the cluster only with
// this list of initial members, unless one of their incarnations ends.
type BootstrapVote struct {
	Founding view.BootstrapProposal
}

func (*BootstrapVote) kind() kind { return kindBootstrapVote }

func (b *BootstrapVote) append(buf []byte) []byte {
	return view.AppendBootstrapProposal(buf, b.Founding)
}

func (b *BootstrapVote) read(r *codec.Reader) { b.Founding = view.ReadBootstrapProposal(r) }

// appendViewAndShardCount appends the bootstrap settings of a node: the initial members and the number of shards.
func appendViewAndShardCount(buf []byte, addresses []string, shardCount int) []byte {
	return codec.AppendUint(codec.AppendStrings(buf, addresses), uint64(shardCount))
}

func readViewAndShardCount(r *codec.Reader) (addresses []string, shardCount int) {
	return r.Strings(), int(r.UintMax(1<<31 - 1))
}

// Enter is a node's request to join the cluster. The member that receives it proposes the sender's admission to the
// Raft configuration log.
type Enter struct {
	Address string
	Instead view.IncarnationID // the incarnation to replace, from the configuration that the sender received; zero for none
}

func (*Enter) kind() kind { return kindEnter }

func (b *Enter) append(buf []byte) []byte {
	return codec.AppendFixed64(codec.AppendString(buf, b.Address), uint64(b.Instead))
}

func (b *Enter) read(r *codec.Reader) {
	b.Address, b.Instead = r.String(), view.IncarnationID(r.Fixed64())
}

// Proxy is like Enter, for a node that may not replace the member at its address; see view.Proxy.
type Proxy struct {
	Address string
	After   view.IncarnationID
}

func (*Proxy) kind() kind { return kindProxy }

func (b *Proxy) append(buf []byte) []byte {
	return codec.AppendFixed64(codec.AppendString(buf, b.Address), uint64(b.After))
}

func (b *Proxy) read(r *codec.Reader) {
	b.Address = r.String()
	b.After = view.IncarnationID(r.Fixed64())
}

// Configuration sends a configuration to a member that has an older one.
type Configuration struct {
	Encoded []byte // as view.AppendConfiguration writes it
}

func (*Configuration) kind() kind { return kindConfiguration }

func (b *Configuration) append(buf []byte) []byte { return codec.AppendBytes(buf, b.Encoded) }

func (b *Configuration) read(r *codec.Reader) { b.Encoded = bytes.Clone(r.Bytes()) }

// Raft carries a message of the configuration log.
type Raft struct {
	Payload []byte // as package consensus writes it
}

func (*Raft) kind() kind { return kindRaft }

func (b *Raft) append(buf []byte) []byte { return codec.AppendBytes(buf, b.Payload) }

func (b *Raft) read(r *codec.Reader) { b.Payload = bytes.Clone(r.Bytes()) }

// Propose is a request to a member to propose an entry for the configuration log. It is sent by a node that does not
// know the leader, because it is not yet or no longer part of the log.
type Propose struct {
	Entry []byte // as view.AppendEntry writes it
}

func (*Propose) kind() kind { return kindPropose }

func (b *Propose) append(buf []byte) []byte { return codec.AppendBytes(buf, b.Entry) }

func (b *Propose) read(r *codec.Reader) { b.Entry = bytes.Clone(r.Bytes()) }

// Ping requests a Heartbeat from a member that does not send them regularly.
type Ping struct {
	RollCall bool // a neighbor of the sender has gone down, so the receiver should ping all members
}

func (*Ping) kind() kind { return kindPing }

func (b *Ping) append(buf []byte) []byte { return codec.AppendBool(buf, b.RollCall) }

func (b *Ping) read(r *codec.Reader) { b.RollCall = r.Bool() }
