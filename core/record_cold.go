package core

import (
	"bytes"
	"math"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
)

// The cold form of a version or import record stands for a record whose value stays on disk. It consists of coldPrefix,
// the value's size and hash, and the record with an empty value. It is never written to disk.
//
// The lost form begins with lostPrefix instead. A repair writes it in place of a record that it cannot read.
//
// Both prefixes are overlong varints, so the decoders of whole records reject them.
const (
	coldPrefix = "\x80\x00"
	lostPrefix = "\x81\x00"
)

// holdsValue reports whether r is of a kind that ends with a client's value.
func (r Record) holdsValue() bool {
	return len(r.Key) > 1 && (r.Key[0] == recordVersion || r.Key[0] == recordImport)
}

// IsCold reports whether r is in the cold form or in the lost form.
func (r Record) IsCold() bool {
	return r.holdsValue() && bytes.HasPrefix(r.Value, []byte(coldPrefix)) || r.IsLost()
}

// IsLost reports whether r is in the lost form; see AsLost.
func (r Record) IsLost() bool { return r.holdsValue() && bytes.HasPrefix(r.Value, []byte(lostPrefix)) }

// AsLost returns the record that a repair writes if it cannot read the record whose cold form is r. New treats the value
// as cold and unreadable. AsLost panics if r is not cold.
func (r Record) AsLost() Record {
	if !r.IsCold() {
		panic("core: AsLost called on a record that is not cold")
	}
	return Record{Key: r.Key, Value: append([]byte(lostPrefix), r.Value[len(coldPrefix):]...)}
}

// AppendCold appends the cold form of r.Value, which New accepts in its place. It has the size and hash of the client's
// value instead of that value. AppendCold appends nothing if the record must stay whole, is malformed, or is cold already.
func (r Record) AppendCold(buf []byte) []byte {
	if !r.holdsValue() {
		return buf
	}
	reader := codec.NewReader(r.Value)
	if r.Key[0] == recordImport {
		entry := ReadBackupEntry(&reader)
		imported := store.Version{Key: entry.Key, Value: entry.Value}
		if reader.Close() != nil || !imported.CanEject(store.DefaultMinColdBytes) {
			return buf
		}
		buf = appendColdHeader(buf, store.ColdValueOf(entry.Value))
		entry.Value = nil
		return AppendBackupEntry(buf, &entry)
	}
	v := store.BorrowVersion(&reader)
	if reader.Close() != nil || !v.CanEject(store.DefaultMinColdBytes) {
		return buf
	}
	return appendColdVersion(buf, v)
}

// appendVersionOrColdForm appends the record of v, or its cold form if v is cold.
func appendVersionOrColdForm(buf []byte, v *store.Version) []byte {
	if v.IsCold() {
		return appendColdVersion(buf, *v)
	}
	return store.AppendVersion(buf, v)
}

// appendColdVersion appends the cold form of the record of v, which may be cold or resident.
func appendColdVersion(buf []byte, v store.Version) []byte {
	buf = appendColdHeader(buf, store.ColdValue{Size: uint32(v.ValueSize()), Hash: v.ValueHash()})
	v.Value = nil
	v.Cold = store.ColdValue{}
	return store.AppendVersion(buf, &v)
}

// appendColdHeader begins a cold form. The record with an empty value must follow.
func appendColdHeader(buf []byte, value store.ColdValue) []byte {
	buf = append(buf, coldPrefix...)
	return codec.AppendFixed64(codec.AppendUint(buf, uint64(value.Size)), value.Hash)
}

// readColdHeader reads the beginning of a record for which IsCold is true.
func readColdHeader(r *codec.Reader) store.ColdValue {
	r.Raw(len(coldPrefix))
	value := store.ColdValue{Size: uint32(r.UintMax(math.MaxInt32)), Hash: r.Fixed64()}
	if value.Size == 0 {
		r.Fail()
	}
	return value
}

// Matches reports whether r is the cold or lost form of a record whose Value is whole.
func (r Record) Matches(whole []byte) bool {
	if !r.IsCold() {
		return false
	}
	cold := codec.NewReader(r.Value)
	want := readColdHeader(&cold)
	if cold.Err() != nil || cold.Remaining() == 0 {
		return false
	}
	head := cold.Raw(cold.Remaining() - 1) // without the length of the empty value
	rest, hasHead := bytes.CutPrefix(whole, head)
	tail := codec.NewReader(rest)
	return hasHead && store.ColdValueOf(tail.Bytes()) == want && tail.Close() == nil
}
