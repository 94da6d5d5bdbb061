// Package wire defines the messages between nodes and their canonical encoding (SPEC §30).
//
// To add a message, define a type that implements Body and a new kind in wire.go. A node skips kinds that it does not
// know (ErrUnknownKind). It rejects unknown fields, so new fields must wait until the cluster is upgraded.
//
// # Reading order
//
//	wire.go               Message, its kinds, encoding and decoding
//	membership.go         hello, welcome and the other messages of bootstrap and of the configuration log
//	replication.go        heartbeats, batches and state transfers
//	deferral.go           the slots that a node in a long transfer does not need in batches
//	missing_write.go      a write for which a request is waiting, reported to its author
//	forwarded_request.go  forwarded requests and their replies; operations and statuses
//	condition.go          the condition of a write
//	atomic_write.go       idempotent writes, transactions, counters, sets and leases; their outcome
//	stream_release.go     releasing the records of idempotency streams
//	listing.go            queries for keys or recent writes
//	listing_part.go       the parts that are returned for them
//	key_filter.go         the keys and prefixes that such a query selects
//	durability.go         the durability report
//	notice.go             a node's clocks, shutdown and release
//	serial.go             the boot number and counter of heartbeats, notices and durability reports
//	health.go             reports of bad links and slow disks; the routes of relayed messages
//	verification.go       the checksums with which replicas are compared
//	absences.go           the poll before a dead member is evicted
//	shard_log.go          the entries and messages of a shard's log
package wire
