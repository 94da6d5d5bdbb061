package shell

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// AppendRecords encodes the disk records in out and appends them to buf. If out.Forget is set, it first appends a
// record with an empty key, which means that all earlier records are discarded.
func AppendRecords(buf []byte, out *core.Output) []byte {
	if out.Forget {
		buf = codec.AppendBytes(codec.AppendBytes(buf, nil), nil)
	}
	for _, r := range out.Records {
		buf = codec.AppendBytes(codec.AppendBytes(buf, r.Key), r.Value)
	}
	return buf
}

// ReadRecords decodes step, which AppendRecords produced, and appends the result to records. The decoded keys and
// values share memory with step.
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
