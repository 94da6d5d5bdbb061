package store

import (
	"encoding/binary"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// ColdValue identifies a value that is only on disk. The zero value means that the value is resident.
type ColdValue struct {
	Size uint32 // length in bytes
	Hash uint64 // XXH64
}

// ColdValueOf returns the summary that stays in memory when value is ejected.
func ColdValueOf(value []byte) ColdValue {
	return ColdValue{Size: uint32(len(value)), Hash: xxhash.Sum64(value)}
}

// coldValueBytes is the size of a ColdValue in an entry.
const coldValueBytes = 12

func (c ColdValue) appendTo(buf []byte) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(buf, c.Size), c.Hash)
}

func decodeColdValue(data []byte) ColdValue {
	return ColdValue{Size: binary.LittleEndian.Uint32(data), Hash: binary.LittleEndian.Uint64(data[4:])}
}

// IsCold reports whether the value is only on disk.
func (v *Version) IsCold() bool { return v.Cold.Size != 0 }

// ValueSize returns the length of the value, whether it is cold or resident.
func (v *Version) ValueSize() int { return len(v.Value) + int(v.Cold.Size) }

// ValueHash returns the XXH64 of the value, whether it is cold or resident.
func (v *Version) ValueHash() uint64 {
	if v.IsCold() {
		return v.Cold.Hash
	}
	return xxhash.Sum64(v.Value)
}

// CanEject reports whether v has a resident value of at least minBytes that MergeVersions never reads. A merge cannot
// wait for the disk, so system keys, counters, sets, numbers and arrays stay in memory.
func (v *Version) CanEject(minBytes int) bool {
	if len(v.Value) < max(1, minBytes) {
		return false
	}
	isArrayOrNumber := strings.IndexByte("[-0123456789", v.Value[0]) >= 0
	return !isArrayOrNumber && !shard.IsSystemKey(v.Key) && !v.IsCounterOrSet()
}

// RestoreCold is like Restore for a version whose value stays on disk. The encoded version has an empty value.
func (s *Store) RestoreCold(r *codec.Reader, value ColdValue, position uint64) {
	v := BorrowVersion(r)
	if len(v.Value) > 0 || v.Deleted || shard.IsSystemKey(v.Key) || v.IsCounterOrSet() {
		r.Fail()
	}
	if r.Err() == nil {
		v.Value = nil
		v.Cold = value
		s.PutIfNewer(&v, position)
	}
}

// Warm makes the cold value of key resident. It returns false, and changes nothing, unless the key has a cold value with
// the size and hash of value. A value that is loaded for a scan is ejected before all others, unless MarkUsed follows.
func (s *Store) Warm(key string, value []byte, forScan bool) bool {
	e, st := s.find(key)
	if e == nil || !e.has(entryCold) {
		return false
	}
	v := e.version()
	if v.Cold != ColdValueOf(value) {
		return false
	}
	v.Key = key
	v.Value = value
	v.Cold = ColdValue{}
	st.rewrite(e, &v, e.position())
	e.setFlag(entryUsed, !forScan)
	if forScan && e.has(entryEjectable) {
		st.setScanned(e, true)
		s.ejector.scanned = append(s.ejector.scanned, key)
	}
	return true
}

// MarkUsed records a read of key, which keeps its value resident for another turn of the clock; see Eject.
func (s *Store) MarkUsed(key string) {
	e, st := s.find(key)
	if e == nil || !e.has(entryEjectable) {
		return
	}
	e.setFlag(entryUsed, true)
	if e.has(entryScanned) {
		st.setScanned(e, false)
	}
}
