package wire

import (
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Deferral makes a writer leave Slots out of its batches for a short while, because a state transfer will bring their
// writes later (SPEC §8). It replaces the sender's earlier deferral.
type Deferral struct {
	Slots shard.Set
}

func (*Deferral) kind() kind { return kindDeferral }

func (b *Deferral) append(buf []byte) []byte { return shard.AppendSet(buf, &b.Slots) }

func (b *Deferral) read(r *codec.Reader) { b.Slots = shard.ReadSet(r) }
