package antientropy

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

var (
	pair = view.InitialConfiguration(view.BootstrapProposal{
		ShardCount: 1,
		Founders:   []view.InitialMember{{Address: "a", Life: 1}, {Address: "b", Life: 2}},
	})
	allSlots = pair.Layout.SlotsOf(1)
)

// upTo returns the context of the nth write of replica 1, which is made after n milliseconds.
func upTo(n int) causal.Context {
	return causal.Context{Epoch: 1, Clock: hlc.At(int64(n)), Vector: causal.Vector{{Replica: 1, Seq: uint64(n)}}}
}

// write returns the nth write of replica 1. It is a deletion if value is "".
func write(n int, key, value string) *store.Version {
	v := &store.Version{Key: key, Dot: upTo(n).Vector[0], Context: causal.Pack(upTo(n)), Deleted: value == ""}
	if !v.Deleted {
		v.Value = []byte(value)
	}
	return v
}

// writes returns the first n writes of replica 1, each of another key.
func writes(n int) (versions []*store.Version) {
	for i := range n {
		versions = append(versions, write(i+1, fmt.Sprint("k", i), "1"))
	}
	return versions
}

// newReplica returns a replica that claims to have applied that many writes, and holds the versions that are not nil.
func newReplica(applied int, versions ...*store.Version) *Replica {
	r := &Replica{Store: store.New(), Configuration: pair}
	r.Store.AddSlots(&allSlots)
	r.Store.MarkReceived(&allSlots, 0, upTo(applied).Vector[0])
	for _, v := range versions {
		if v != nil {
			r.Store.PutIfNewer(v, 1)
		}
	}
	return r
}

func slotOf(key string) (slots shard.Set) {
	slots.Add(shard.SlotOf(key))
	return slots
}
