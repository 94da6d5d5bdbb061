package wire

import "github.com/sequitur-kv/sequitur/core/codec"

// Serial orders the heartbeats, notices and durability reports of one incarnation. A message with the zero Serial has a
// different kind, whose encoding omits it.
type Serial struct {
	Boot    uint64 // the boot number, which increases with each process of the incarnation; never zero
	Counter uint64 // increases within a boot
}

// numbered returns the mark of an empty body whose encoding includes a Serial.
func numbered() Serial { return Serial{Boot: 1} }

func appendSerial(buf []byte, s Serial) []byte {
	return codec.AppendUint(codec.AppendUint(buf, s.Boot), s.Counter)
}

// readSerial decodes the Serial of a message's sender.
func readSerial(r *codec.Reader) Serial {
	s := Serial{Boot: r.Uint(), Counter: r.Uint()}
	if s.Boot == 0 {
		r.Fail()
	}
	return s
}
