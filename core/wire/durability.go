package wire

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// DurabilityReport lists the writes that are durable at the sender. Its receivers use it to drop tombstones and to
// confirm that writes are replicated (SPEC §18).
type DurabilityReport struct {
	Have      causal.Coverage // the sender's durable applied vector
	Promise   hlc.Time        // the sender's writes that are not in Have will have later timestamps; or zero
	Ready     bool            // the sender allows dropping tombstones, and makes no more writes with old timestamps
	Wanted    bool            // the sender has tombstones
	Asked     bool            // requests the receiver's report, once its current state is durable
	Watermark causal.Context  // the sender has persisted that tombstones up to here may be dropped; zero for none
	Serial    Serial
	InReplyTo Serial // the Serial of the report that requested this one, or zero; sent only with a Serial
}

func (b *DurabilityReport) kind() kind {
	if b.Serial.Boot != 0 {
		return kindNumberedReport
	}
	return kindDurabilityReport
}

func (b *DurabilityReport) append(buf []byte) []byte {
	if b.Serial.Boot != 0 {
		buf = appendSerial(appendSerial(buf, b.Serial), b.InReplyTo)
	}
	buf = causal.AppendCoverage(buf, b.Have)
	buf = codec.AppendUint(buf, uint64(b.Promise))
	buf = codec.AppendBool(buf, b.Ready)
	buf = codec.AppendBool(buf, b.Wanted)
	buf = codec.AppendBool(buf, b.Asked)
	return causal.AppendContext(buf, b.Watermark)
}

func (b *DurabilityReport) read(r *codec.Reader) {
	if b.Serial == numbered() {
		b.Serial, b.InReplyTo = readSerial(r), Serial{Boot: r.Uint(), Counter: r.Uint()}
	}
	b.Have, b.Promise = causal.ReadCoverage(r), hlc.Time(r.Uint())
	b.Ready, b.Wanted, b.Asked = r.Bool(), r.Bool(), r.Bool()
	b.Watermark = causal.ReadContext(r, nil)
}
