package shell

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
)

// AppendRecords encodes the disk records in out and appends them to buf. If out.Forget is set, it first appends a
// record with an empty key, which means that all earlier records are discarded, except for unfinished imports.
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
			records = slices.DeleteFunc(records, func(r core.Record) bool { return !core.SurvivesForget(r.Key) })
		default:
			records = append(records, record)
		}
	}
	return records
}

// ReadSteps decodes the records of several steps, in order.
func ReadSteps(steps [][]byte) (records []core.Record) {
	for _, step := range steps {
		records = ReadRecords(step, records)
	}
	return records
}

// StartsOver reports whether step, which AppendRecords produced, begins a new incarnation.
func StartsOver(step []byte) bool {
	r := codec.NewReader(step)
	return r.Remaining() > 0 && len(r.Bytes()) == 0
}

// LatestRecords returns the contents of a disk to which the given records were written, sorted by key.
func LatestRecords(written []core.Record) (disk []core.Record) {
	seen := make(map[string]bool)
	for _, record := range slices.Backward(written) {
		if !seen[string(record.Key)] && len(record.Value) > 0 {
			disk = append(disk, record)
		}
		seen[string(record.Key)] = true
	}
	slices.SortFunc(disk, func(a, b core.Record) int { return bytes.Compare(a.Key, b.Key) })
	return disk
}
