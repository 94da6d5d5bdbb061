package shell

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// AppendRecords appends the encoding of the records of one step. An empty key stands for Output.Forget.
func AppendRecords(buf []byte, out *core.Output) []byte {
	if out.Forget {
		buf = codec.AppendBytes(codec.AppendBytes(buf, nil), nil)
	}
	for _, r := range out.Records {
		buf = codec.AppendBytes(codec.AppendBytes(buf, r.Key), r.Value)
	}
	return buf
}

// ReadRecords decodes the output of AppendRecords and appends it to records. The result aliases step.
func ReadRecords(step []byte, records []core.Record) []core.Record {
	for r := codec.NewReader(step); r.Remaining() > 0; {
		record := core.Record{Key: r.Bytes(), Value: r.Bytes()}
		switch {
		case r.Err() != nil:
			panic("the simulated disk returned a malformed record")
		case len(record.Key) == 0:
			records = records[:0]
		default:
			records = append(records, record)
		}
	}
	return records
}
