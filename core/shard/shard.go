// Package shard maps keys to slots and slots to shards.
package shard

import (
	"strconv"

	"github.com/cespare/xxhash/v2"
)

// Slots is the fixed number of slots that keys are spread over.
const Slots = 1024

// MaxShards bounds the number of shards: each has at least one slot.
const MaxShards = Slots

// Slot is a number in [0, Slots).
type Slot uint16

// ID identifies a shard, starting at 1. Zero means none.
type ID uint32

// String formats the id as clients see it, and zero as "none".
func (id ID) String() string {
	if id == 0 {
		return "none"
	}
	return strconv.FormatUint(uint64(id), 10)
}

// ParseID parses a nonzero id as String formats it. ok is false for anything else.
func ParseID(text string) (id ID, ok bool) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil || n == 0 || strconv.FormatUint(n, 10) != text {
		return 0, false
	}
	return ID(n), true
}

// SlotOf returns the slot of a key: the highest bits of its XXH64 hash. A system key contains its slot instead.
func SlotOf(key string) Slot {
	if IsSystemKey(key) {
		return (Slot(key[len(systemKeyMarker)])<<8 | Slot(key[len(systemKeyMarker)+1])) % Slots
	}
	return Slot(xxhash.Sum64String(key) >> (64 - 10))
}

// systemKeyMarker is the prefix of system keys, which hold the store's own state. It is not valid text in any encoding.
const systemKeyMarker = "\xff\x00\xfe\x01sq\x00\xff"

// SystemKeyPrefixLen is the length of the prefix that SystemKey puts before a name to form a system key.
const SystemKeyPrefixLen = len(systemKeyMarker) + 2

// IsSystemKey reports whether key is a system key, in which the store keeps its own state. Clients can neither read nor
// write such a key.
func IsSystemKey[Key string | []byte](key Key) bool {
	return len(key) > SystemKeyPrefixLen && key[0] == systemKeyMarker[0] && string(key[:len(systemKeyMarker)]) == systemKeyMarker
}

// SystemKey returns the system key (a key that clients cannot access) with the given name in slot. The name must not be
// empty.
func SystemKey(slot Slot, name []byte) string {
	return systemKeyMarker + string([]byte{byte(slot >> 8), byte(slot)}) + string(name)
}
