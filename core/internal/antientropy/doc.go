// Package antientropy compares a replica's data with its siblings' copies, and finds the versions that it has lost
// (SPEC §8). Replication trusts the applied vector, so it cannot notice that a disk was rolled back and dots were used
// twice, or that a record is missing.
//
// In a pass, a replica sends a sibling the checksums of its slots, a few at a time. The sibling responds with its
// versions in the buckets that differ. Concurrent writes make checksums differ too, so they are only a filter. The
// verdict is per key, and exact: two replicas whose applied vectors cover each other's version of a key must hold the
// same one. Each replica repairs only its own copy, and never removes a key.
//
// The package does no IO, and does not modify the store.
//
// # Reading order
//
//	checksum.go  the checksums of a request, and the response
//	verdict.go   whether a key differs, and which version it must get
//	verifier.go  the passes, and their pace
package antientropy
