package core

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
)

// importQueue holds the unfinished imports. Each is pending, in flight or failed. The queue keeps their records encoded,
// and if possible in the cold form, so that a backup may be far larger than memory. It has the values of at most one
// batch of cold imports.
type importQueue struct {
	all      []queuedImport
	pending  []importIndex
	failed   []importIndex          // to be retried
	inFlight map[uint64]importIndex // by number

	loading    []importIndex          // the cold ones among the first pending imports, while the disk reads them
	loaded     map[importIndex][]byte // the whole records of pending imports
	unreadable []importIndex          // those whose last load has failed; sorted
}

// importIndex is an index into importQueue.all.
type importIndex uint32

type queuedImport struct {
	number uint64
	value  []byte // of its record; nil once the import is done
}

// readImport decodes the value of an import record. The entry of a cold one has an empty value.
func readImport(r *codec.Reader, isCold bool) (entry BackupEntry, cold store.ColdValue) {
	if isCold {
		cold = readColdHeader(r)
	}
	entry = ReadBackupEntry(r)
	if isCold && (entry.Deleted || len(entry.Value) > 0) {
		r.Fail()
	}
	return entry, cold
}

// add appends a pending import. It copies value.
func (q *importQueue) add(number uint64, value []byte) {
	if q.inFlight == nil {
		q.inFlight = make(map[uint64]importIndex)
		q.loaded = make(map[importIndex][]byte)
	}
	q.pending = append(q.pending, importIndex(len(q.all)))
	q.all = append(q.all, queuedImport{number: number, value: bytes.Clone(value)})
}

// record returns the record of an import, which has no value if the import is done.
func (q *importQueue) record(at importIndex) Record {
	return Record{Key: importRecordKey(q.all[at].number), Value: q.all[at].value}
}

func (q *importQueue) isCold(at importIndex) bool {
	return Record{Key: []byte{recordImport, 0}, Value: q.all[at].value}.IsCold() // any number will do
}

func (q *importQueue) entry(at importIndex) (BackupEntry, store.ColdValue) {
	r := codec.NewReader(q.all[at].value)
	return readImport(&r, q.isCold(at))
}

// needsLoad reports whether the next pending import lacks its value.
func (q *importQueue) needsLoad() bool {
	return len(q.pending) > 0 && q.isCold(q.pending[0]) && q.loaded[q.pending[0]] == nil
}

// take puts the next pending import in flight, if there is one and it has its value.
func (q *importQueue) take() (next pendingImport, ok bool) {
	if len(q.pending) == 0 || q.needsLoad() {
		return next, false
	}
	at := q.pending[0]
	q.pending = q.pending[1:]
	q.inFlight[q.all[at].number] = at
	whole, wasLoaded := q.loaded[at]
	if !wasLoaded {
		whole = q.all[at].value
	}
	delete(q.loaded, at)
	r := codec.NewReader(whole)
	return pendingImport{number: q.all[at].number, BackupEntry: ReadBackupEntry(&r)}, true
}

// finish ends an import that is in flight. Unless it is done, it joins the failed ones.
func (q *importQueue) finish(number uint64, isDone bool) {
	at := q.inFlight[number]
	delete(q.inFlight, number)
	if isDone {
		q.all[at].value = nil
	} else {
		q.failed = append(q.failed, at)
	}
}

// requeueFailed makes the failed imports pending once no others are.
func (q *importQueue) requeueFailed() {
	if len(q.pending) == 0 {
		q.pending = q.failed
		q.failed = nil
	}
}

// beginLoad returns the keys of the records that the next maxCount imports need, up to the one that reaches maxBytes. It
// returns none if the next import has its value, or a load is in flight.
func (q *importQueue) beginLoad(maxCount, maxBytes int) (keys [][]byte) {
	if len(q.loading) > 0 || !q.needsLoad() {
		return nil
	}
	for _, at := range q.pending[:min(len(q.pending), maxCount)] {
		if maxBytes > 0 && q.isCold(at) {
			_, cold := q.entry(at)
			maxBytes -= int(cold.Size)
			q.loading = append(q.loading, at)
			keys = append(keys, importRecordKey(q.all[at].number))
		}
	}
	return keys
}

// endLoad takes the values of the records that beginLoad has named, and reports whether all are intact. The other imports
// join the failed ones.
func (q *importQueue) endLoad(values [][]byte) (ok bool) {
	ok = true
	for n, at := range q.loading {
		isIntact := n < len(values) && q.awaits(n, values[n])
		q.setUnreadable(at, !isIntact)
		if isIntact {
			q.loaded[at] = values[n]
			continue
		}
		ok = false
		copy(q.pending[1:], q.pending[:slices.Index(q.pending, at)]) // those behind it may be millions
		q.pending = q.pending[1:]
		q.failed = append(q.failed, at)
	}
	q.loading = nil
	return ok
}

// awaits reports whether value is the right result for index n of the load in flight.
func (q *importQueue) awaits(n int, value []byte) bool {
	return n < len(q.loading) && q.record(q.loading[n]).Matches(value)
}

// cancelLoad forgets a load whose result will not arrive.
func (q *importQueue) cancelLoad() { q.loading = nil }

func (q *importQueue) setUnreadable(at importIndex, is bool) {
	n, was := slices.BinarySearch(q.unreadable, at)
	switch {
	case is && !was:
		q.unreadable = slices.Insert(q.unreadable, n, at)
	case was && !is:
		q.unreadable = slices.Delete(q.unreadable, n, n+1)
	}
}
