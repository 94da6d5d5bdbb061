// Package disk stores the records of a node's machine durably in a directory, using Pebble. Each record has a key, and
// replaces the earlier record with that key. The package decodes records only to decide which old data to keep.
//
// When a write or a sync fails, the log stops writing and reports the error. The node then halts (onDurable in
// httpnode/engine_durability.go), and its process exits. If the data directory was removed, it becomes read-only
// instead.
//
// # Reading order
//
//	open_and_recover.go   Log: Open, Restore, Close, the default of --min-free
//	record_collector.go   copying the records at startup, without their values if these do not fit
//	load_limit.go         rejecting stored data that exceeds the memory limit
//	append_and_sync.go    Append, group commit and postponed syncs; commit_group.go encodes a batch
//	read.go               reading single records, for values that are not in memory
//	used_bytes.go         the size of the records
//	write_pacing.go       slowing down gradually when compactions fall behind
//	data_directory.go     the lock, marker and format; unusable directories; setting corrupt data aside
//	protections.go        remembering that the node has run with TLS or authentication
//	private_files.go      keeping other users from reading the files
//	removed_directory.go  detecting a directory that is removed or replaced; inodes: file_id_unix.go, file_id_other.go
//	file_id_linux.go      the cheaper check that follows each sync; file_id_nonlinux.go has none
//	set_aside.go          keeping the records of an earlier incarnation until they are replaced
//	set_aside_content.go  which of these copies are worth keeping
//	set_aside_compare.go  finding the writes that only such a copy may have
//	set_aside_evidence.go which of its writes the cluster has had, according to their ids
//	set_aside_kept.go     reporting, listing and discarding the copies with such writes
//	set_aside_deletion.go the last configuration of a deleted node, which that comparison needs
//	synced_watermark.go   the recorded durable position, which detects a truncated log
//	pebble.go             Pebble's options, fatal errors and error messages
//	pebble_filesystem.go  failed writes and syncs of Pebble's write-ahead log and manifest
//	wal_zeroing.go        extending that log with zeros, which makes its syncs cheaper
//	compaction_errors.go  failed or slow flushes and compactions; no space or an exceeded quota counts as a full disk
//	compaction_room.go    aborting a compaction before it takes the last free space
//	reclaim.go            compacting on a full disk, to free the space of deleted values
//	scrub.go              when files are checked and repaired, and the status of that
//	scrub_files.go        checking each kind of file; past the cache: page_cache_linux.go, page_cache_other.go
//	written_files.go      the checksums of Pebble's files other than tables
//	table_errors.go       damage that a compaction or a read meets first
//	repair.go             choosing the repair for each damaged file
//	repair_copies.go      the copies in memory of votes, log entries and small files
//	repair_rebuild.go     building a replacement for a damaged database
//	repair_refill.go      writing the damaged range to it, from memory and from the damaged database
//	repair_lookup.go      finding cold values there, also where Pebble cannot
//	repair_switch.go      putting it in place, also after a crash
//	backup_snapshot.go    reading all records for a backup
//	fill_from_backup.go   filling a new data directory for a restore
//	read_only.go          reading the directory of a stopped node; its lock: read_lock_unix.go, read_lock_other.go
package disk
