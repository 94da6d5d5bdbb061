package view

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// Result is the result of a log entry.
type Result uint8

// The possible results of applying a log entry. Only Done changes the membership or the shard assignments.
const (
	Ignored    Result = iota // no effect: the entry is out of date
	Done                     // took effect; its consequences may take a while
	Exists                   // Invite: already a member
	NotFound                 // Remove, AddMember: not a member
	NoShard                  // AddMember: unknown shard
	NotSeen                  // AddMember: the member has never joined
	Down                     // AddMember: the member is unreachable
	LastMember               // Remove: the only member of its shard, or its only reachable owner
	Already                  // AddMember: already in that shard
	Elsewhere                // AddMember: in another shard
	Leaving                  // AddMember: the member is leaving
	Busy                     // Remove, AddMember, StartReshard: a reshard is Copying
	TooFew                   // StartReshard: a shard would have fewer than two nodes, or than the replica count
	Over                     // Abort: that reshard is no longer Copying
	Refused                  // Enter: the incarnation has ended, or is a member at another address
	Unsafe                   // the change risks a quorum or a copy; Configuration.Preview or Remove.Refusal gives the reason
	resultCount
)

// String returns the message that explains the result to the client.
func (r Result) String() string {
	switch r {
	case Done:
		return "Done"
	case Exists:
		return "Socket address already exists in the view"
	case NotFound:
		return "Socket address does not exist in the view"
	case NoShard:
		return "Shard ID does not exist"
	case NotSeen:
		return "The node has not been reached since it was added to the view; try again when it is up"
	case Down:
		return "Node is down; start it first"
	case LastMember:
		return "The node is the last one that holds the data of its shard"
	case Already:
		return "The node is a member of the shard already"
	case Elsewhere:
		return "The node is a member of another shard; reshard, or delete it from the view first"
	case Leaving:
		return "The node is being deleted from the view"
	case Busy:
		return "A reshard is in progress; try again when it is done"
	case TooFew:
		return "Not enough nodes to provide fault-tolerance with the given shard count!"
	case Over:
		return "The reshard is over"
	case Refused:
		return "This incarnation of the node has ended; the node can rejoin without its data"
	case Unsafe:
		return "The change would cost a quorum or a copy; kvnode status shows the state of the cluster"
	case Ignored, resultCount:
	}
	return "The request was overtaken by a later one"
}

// Outcome is the effect of a log entry. The zero value means no effect.
type Outcome struct {
	Result  Result
	Index   uint64           // index of the entry, unless Ignored; identifies a reshard (Reshard.Started)
	Epoch   uint64           // epoch after the entry; every node in that epoch knows of the change
	Replica causal.ReplicaID // AddMember: the replica id that will serve; also set for Already
}

func appendOutcome(buf []byte, o Outcome) []byte {
	buf = append(buf, byte(o.Result))
	buf = codec.AppendUint(buf, o.Index)
	buf = codec.AppendUint(buf, o.Epoch)
	return codec.AppendUint(buf, uint64(o.Replica))
}

func readOutcome(r *codec.Reader) Outcome {
	o := Outcome{Result: Result(r.Byte()), Index: r.Uint(), Epoch: r.Uint(), Replica: readReplica(r)}
	if o.Result >= resultCount {
		r.Fail()
	}
	return o
}
