package wire

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Holdings is what a node holds, and promises, so that tombstones can be dropped and writes confirmed.
type Holdings struct {
	Have      causal.Coverage // what the sender holds durably
	Promise   hlc.Time        // writes of the sender that Have does not cover will have a later time; zero: it promises nothing
	Ready     bool            // the sender lets tombstones be dropped, and makes no write under an old time any more
	Wanted    bool            // the sender has tombstones
	Asked     bool            // the receiver is to tell its own, as soon as all that it has now is durable
	Watermark causal.Context  // the highest one that the sender has on record; zero for none
}

func (*Holdings) kind() kind { return kindHoldings }

func (b *Holdings) append(buf []byte) []byte {
	buf = causal.AppendCoverage(buf, b.Have)
	buf = codec.AppendUint(buf, uint64(b.Promise))
	buf = codec.AppendBool(buf, b.Ready)
	buf = codec.AppendBool(buf, b.Wanted)
	buf = codec.AppendBool(buf, b.Asked)
	return causal.AppendContext(buf, b.Watermark)
}

func (b *Holdings) read(r *codec.Reader) {
	b.Have, b.Promise = causal.ReadCoverage(r), hlc.Time(r.Uint())
	b.Ready, b.Wanted, b.Asked = r.Bool(), r.Bool(), r.Bool()
	b.Watermark = causal.ReadContext(r, nil)
}
