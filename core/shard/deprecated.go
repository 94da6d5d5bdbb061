package shard

// Even is the former name of DivideEvenly.
//
// Deprecated: use DivideEvenly.
func Even(total, count int, current []int) []int { return DivideEvenly(total, count, current) }

// Moves is the former name of CountMovedSlots.
//
// Deprecated: use CountMovedSlots.
func Moves(from, to *Layout) int { return CountMovedSlots(from, to) }

// Initial is the former name of InitialLayout.
//
// Deprecated: use InitialLayout.
func Initial(count int) *Layout { return InitialLayout(count) }

// IsHidden is the former name of IsSystemKey.
//
// Deprecated: use IsSystemKey.
func IsHidden[Key string | []byte](key Key) bool { return IsSystemKey(key) }

// Hide is the former name of SystemKey.
//
// Deprecated: use SystemKey.
func Hide(slot Slot, name []byte) string { return SystemKey(slot, name) }

// HiddenPrefix is the former name of SystemKeyPrefixLen.
//
// Deprecated: use SystemKeyPrefixLen.
const HiddenPrefix = SystemKeyPrefixLen
