package core

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// importMark tells the request of an import from those of clients; the rest is the number of the import.
const importMark RequestID = 1 << 63

// imports is what this node brings from a backup into the store that it belongs to. Each is a write of
// its own: an owner of the key makes it under the time of the original, unless it has a version that is as new.
// So the order makes no difference, nor how often one is made, and nothing new is overwritten.
type imports struct {
	*journal
	submit func(RequestID, Saved) // makes a write, which comes back to finish

	inProgress bool   // the restore that put them on record was not cut short, and not all are done
	total      uint64 // that were on record then
	pending    []pendingImport
	failed     []pendingImport // to be tried again
	active     int             // with other nodes
	overloaded bool            // the last one found no room to wait: the next one begins when another one has ended
	waitFor    Position        // no more before this one is durable
	resume     time.Duration   // when those that failed are tried again
}

// pendingImport is an import under its number.
type pendingImport struct {
	number uint64
	Saved
}

// left counts what is not known to be durable at an owner.
func (i *imports) left() uint64 { return uint64(len(i.pending) + len(i.failed) + i.active) }

func (i *imports) mayRun() bool {
	return i.inProgress && i.stage == member && i.durable >= i.waitFor && !i.readOnly && !i.stopping
}

// window is how many imports may wait for other nodes. Clients keep about half of the room for waiting requests.
func (i *imports) window() int {
	if i.overloaded {
		return 0
	}
	return min(i.config.Limits.ImportWindow, (i.config.MaxWaiting+1)/2)
}

// importSome begins imports, as many as clients do not notice, once this node belongs to a store.
func (i *imports) importSome() {
	if !i.mayRun() {
		return
	}
	if len(i.pending) == 0 && len(i.failed) > 0 && i.mono >= i.resume {
		i.pending, i.failed = i.failed, nil
	}
	for range i.config.Limits.ImportBatch {
		if len(i.pending) == 0 || i.active >= i.window() {
			break
		}
		next := i.pending[0]
		i.pending[0] = pendingImport{}
		i.pending = i.pending[1:]
		i.active++
		i.submit(importMark|RequestID(next.number), next.Saved)
	}
	i.waitFor = i.latest()
	if i.left() == 0 {
		i.record(recordImport, nil, nil)
		i.log("the restore is done: the store has all %d keys of it, or newer versions", i.total)
		i.inProgress, i.total, i.pending, i.failed = false, 0, nil, nil
	}
}

// due is when importSome may have something to do that no other input tells of.
func (i *imports) due() (due time.Duration, ok bool) {
	switch {
	case !i.mayRun() || i.active >= i.window():
		return 0, false
	case len(i.pending) > 0:
		return i.mono, true
	case len(i.failed) > 0:
		return i.resume, true
	default:
		return 0, false
	}
}

// finish takes how an import ended. When it did not, it is made again: nothing is lost by that if it was made all
// the same.
func (i *imports) finish(c *call, r result) {
	number := uint64(c.request &^ importMark)
	i.active--
	i.overloaded = r.status == wire.StatusOverloaded && i.active > 0
	if r.status.Succeeded() && !i.readOnly { // else it cannot be put on record that it is done
		i.record(recordImport, codec.AppendFixed64(nil, number), nil)
		return
	}
	i.probe(ProbeImportFailed)
	i.resume = i.mono + i.config.RetryInterval
	i.failed = append(i.failed, pendingImport{number, Saved{Key: c.key, Value: c.value, Deleted: c.op == wire.OpDelete, Time: c.time, TTL: c.ttl}})
}

// persist puts those that are not done on record once more, for a new life.
func (i *imports) persist() {
	if !i.inProgress {
		return
	}
	for _, p := range slices.Concat(i.pending, i.failed) {
		if p.TTL != 0 {
			i.needSchema(expiringSchema)
		}
		r := ImportRecord(p.number, &p.Saved)
		i.record(recordImport, r.Key[1:], r.Value)
	}
	i.record(recordImport, nil, codec.AppendUint(nil, i.total))
}

// check compares the number of imports that are under way with the calls that wait.
func (i *imports) check(calls []*call) error {
	active := 0
	for _, c := range calls {
		if c.fromRestore() {
			active++
		}
	}
	if i.active != active {
		return fmt.Errorf("%d imports are said to be under way, %d are", i.active, active)
	}
	return nil
}

// Saved is what a backup keeps of a key: its value, or that it was deleted, and since when. It says nothing of
// the store that it was in, so that any store can import it.
type Saved struct {
	Key     string
	Value   []byte // JSON text; nil if Deleted
	Deleted bool
	Time    hlc.Time // of the write; never zero, and before maxImportTime
	TTL     uint32   // seconds after Time at which the key expires; 0: never
}

// maxImportTime is in the year 6429. A write of a later time would leave the clocks of a store little room: it is damage.
const maxImportTime hlc.Time = 1 << 63

// AppendSaved appends the canonical encoding of s.
func AppendSaved(buf []byte, s *Saved) []byte {
	buf = codec.AppendString(buf, s.Key)
	buf = codec.AppendUint(buf, uint64(s.Time))
	buf = store.AppendLifetime(buf, s.Deleted, s.TTL)
	if !s.Deleted {
		buf = codec.AppendBytes(buf, s.Value)
	}
	return buf
}

// ReadSaved reads what AppendSaved wrote; the result shares no memory with the input.
func ReadSaved(r *codec.Reader) Saved {
	s := Saved{Key: r.String(), Time: hlc.Time(r.Uint())}
	s.Deleted, s.TTL = store.ReadLifetime(r)
	if !s.Deleted {
		s.Value = bytes.Clone(r.Bytes())
	}
	if s.Time == 0 || s.Time >= maxImportTime {
		r.Fail()
	}
	return s
}

// SavedOf is what a backup keeps of a record of a node; ok is false if that is nothing. A node that imports has some
// keys twice. Errors: ErrRecords.
func SavedOf(record Record) (s Saved, ok bool, err error) {
	if len(record.Key) == 0 {
		return Saved{}, false, fmt.Errorf("%w: empty key", ErrRecords)
	}
	r := codec.NewReader(record.Value)
	switch kind := record.Key[0]; {
	case kind == recordVersion:
		v := store.ReadVersion(&r)
		s = (Saved{Key: v.Key, Value: v.Value, Deleted: v.Deleted, TTL: v.TTL})
		if r.Err() == nil && shard.IsHidden(v.Key) {
			return Saved{}, false, nil
		}
		if r.Err() == nil {
			s.Time = v.Clock()
		}
	case kind == recordImport && len(record.Key) > 1:
		s = ReadSaved(&r)
	default:
		return Saved{}, false, nil
	}
	if r.Close() != nil || s.Time == 0 {
		return Saved{}, false, fmt.Errorf("%w: malformed record of kind %q", ErrRecords, record.Key[0])
	}
	return s, true, nil
}

// ImportRecord is a record that has a node import s, which is number n of all that it is to import, from 1 on.
func ImportRecord(n uint64, s *Saved) Record {
	return Record{Key: codec.AppendFixed64([]byte{recordImport}, n), Value: AppendSaved(nil, s)}
}

// ImportsEnd are the records that come last, when n imports are on record: without them a node takes
// the rest for cut short, and does not start.
func ImportsEnd(n uint64) []Record { return importsEnd(n, firstSchema) }

// ExpiringImportsEnd is ImportsEnd when some of the imports may expire. Earlier releases refuse them by it.
func ExpiringImportsEnd(n uint64) []Record { return importsEnd(n, expiringSchema) }

func importsEnd(n, schema uint64) []Record {
	return []Record{
		{Key: []byte{recordFormat}, Value: codec.AppendUint(nil, schema)},
		{Key: []byte{recordImport}, Value: codec.AppendUint(nil, n)},
	}
}

// Hide returns the record with what hide makes of the values in it.
func (r Record) Hide(hide func(value []byte) []byte) Record {
	if len(r.Key) == 0 || len(r.Value) == 0 {
		return r
	}
	reader := codec.NewReader(r.Value)
	switch kind := r.Key[0]; {
	case kind == recordVersion:
		if v := store.ReadVersion(&reader); reader.Close() == nil {
			v = hidden.Mask(hide).Version(v)
			r.Value = store.AppendVersion(nil, &v)
		}
	case kind == recordImport && len(r.Key) > 1:
		if s := ReadSaved(&reader); reader.Close() == nil {
			s.Value = hide(s.Value)
			r.Value = AppendSaved(nil, &s)
		}
	}
	return r
}
