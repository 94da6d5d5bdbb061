package store

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// TransactionTable holds the open transactions of one slot. It is the value of a system key that only the shard's log
// writes, always as a whole, so removing an intent or a decision leaves no tombstone (SPEC §24).
type TransactionTable struct {
	Open []Version // the intents and decisions, as if they were system keys of their own
	// Floor aborts the attempts with a time up to this one, if their decision would be in this slot and they have none.
	Floor hlc.Time
	// Finished covers the log entries that resolved the intents of the commits which were removed from Open. Its time
	// is not before any of these commits.
	Finished causal.Context
}

// TransactionTableKey returns the system key of a slot's table.
func TransactionTableKey(slot shard.Slot) string { return shard.SystemKey(slot, []byte{KindTable}) }

// Find returns the intent or decision with the given key, or nil.
func (t *TransactionTable) Find(key string) *Version {
	if i := slices.IndexFunc(t.Open, func(v Version) bool { return v.Key == key }); i >= 0 {
		return &t.Open[i]
	}
	return nil
}

// Remove removes the intent or decision with the given key.
func (t *TransactionTable) Remove(key string) {
	t.Open = slices.DeleteFunc(t.Open, func(v Version) bool { return v.Key == key })
}

// Encode returns the value to store under the table's key. It begins with the number of open intents and decisions.
func (t *TransactionTable) Encode() []byte {
	size := 0
	for i := range t.Open {
		size += 24 + len(t.Open[i].Key) + len(t.Open[i].Context) + len(t.Open[i].Value)
	}
	buf := codec.AppendUint(make([]byte, 0, size+64), uint64(len(t.Open)))
	for i := range t.Open {
		buf = AppendVersion(buf, &t.Open[i])
	}
	return causal.AppendContext(codec.AppendUint(buf, uint64(t.Floor)), t.Finished)
}

// TransactionTableOf decodes the version of a table's key, which may be nil. The result aliases v.
func TransactionTableOf(v *Version) (t TransactionTable) {
	if v == nil {
		return t
	}
	r := codec.NewReader(v.Value)
	n := r.Count(8)
	t.Open = slices.Grow(t.Open, n)
	for ; n > 0 && r.Err() == nil; n-- {
		t.Open = append(t.Open, BorrowVersion(&r))
	}
	t.Floor = hlc.Time(r.Uint())
	t.Finished = causal.ReadContext(&r, nil)
	if r.Close() != nil {
		return TransactionTable{}
	}
	return t
}

// isOpenTransaction reports whether v, a version of a system key of the given kind, holds an unresolved intent or an
// unfinished decision.
func isOpenTransaction(kind byte, v *Version) bool {
	return mayBeOpen(kind) && !v.Deleted && v.TTL == 0 && (kind != KindTable || len(v.Value) > 0 && v.Value[0] != 0)
}
