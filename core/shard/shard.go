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

// ID names a shard, counted from 1. Zero is none.
type ID uint32

// String prints the id as clients see it; zero prints as "none".
func (id ID) String() string {
	if id == 0 {
		return "none"
	}
	return strconv.FormatUint(uint64(id), 10)
}

// ParseID reads what String prints; ok is false for anything else.
func ParseID(text string) (id ID, ok bool) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil || n == 0 || strconv.FormatUint(n, 10) != text {
		return 0, false
	}
	return ID(n), true
}

// SlotOf hashes a key (XXH64, its highest bits). A hidden key names its slot.
func SlotOf(key string) Slot {
	if IsHidden(key) {
		return (Slot(key[len(hiddenMark)])<<8 | Slot(key[len(hiddenMark)+1])) % Slots
	}
	return Slot(xxhash.Sum64String(key) >> (64 - 10))
}

// hiddenMark begins the keys in which the store keeps its own state. It is no text in any encoding.
const hiddenMark = "\xff\x00\xfe\x01sq\x00\xff"

// HiddenPrefix is the length of what Hide puts before a name.
const HiddenPrefix = len(hiddenMark) + 2

// IsHidden tells whether a key is one of the store itself. Clients can neither read nor write it.
func IsHidden[Key string | []byte](key Key) bool {
	return len(key) > HiddenPrefix && key[0] == hiddenMark[0] && string(key[:len(hiddenMark)]) == hiddenMark
}

// Hide returns the hidden key of a name in a slot. The name must not be empty.
func Hide(slot Slot, name []byte) string {
	return hiddenMark + string([]byte{byte(slot >> 8), byte(slot)}) + string(name)
}
