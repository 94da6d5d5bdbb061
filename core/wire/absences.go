package wire

import (
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Absences is the poll with which the leader of the configuration log asks which members should be evicted (SPEC §12),
// or the response to it.
type Absences struct {
	Poll    Serial               // chosen by the leader, and echoed in the response
	Asked   bool                 // the message is the request
	Overdue []view.IncarnationID // response only: the members that the sender agrees to evict
}

func (*Absences) kind() kind { return kindAbsences }

func (b *Absences) append(buf []byte) []byte {
	buf = codec.AppendUint(codec.AppendBool(appendSerial(buf, b.Poll), b.Asked), uint64(len(b.Overdue)))
	for _, id := range b.Overdue {
		buf = codec.AppendFixed64(buf, uint64(id))
	}
	return buf
}

func (b *Absences) read(r *codec.Reader) {
	b.Poll, b.Asked = readSerial(r), r.Bool()
	for range r.Count(incarnationBytes) {
		b.Overdue = append(b.Overdue, view.IncarnationID(r.Fixed64()))
	}
}
