package wire

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// MissingWrite names a write of the recipient for which a request is waiting at the sender (SPEC §7). It lets the
// recipient detect that its disk has lost the write. It has no response.
type MissingWrite struct {
	Dot causal.Dot
}

func (*MissingWrite) kind() kind { return kindMissingWrite }

func (b *MissingWrite) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, uint64(b.Dot.Replica))
	return codec.AppendUint(buf, b.Dot.Seq)
}

func (b *MissingWrite) read(r *codec.Reader) {
	b.Dot.Replica = causal.ReplicaID(r.UintMax(1<<32 - 1))
	b.Dot.Seq = r.Uint()
}
