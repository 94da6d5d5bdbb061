// Command loadtest measures stores of real processes, and the simulator; "make bench WHAT=help" lists
// the measurements.
//
//	go run ./internal/loadtest table [ROW...] [FLAGS]
//	go run ./internal/loadtest [MEASUREMENT] [FLAGS]
//
// Whatever is compared takes turns, so that both sides see the same load of the machine. The load
// generator, this process, shares the processors with them. With -strict a missed bar is an error.
//
// # Reading order
//
//	main.go                   the measurements, with their flags
//	process.go                child processes, which end with the run
//	store.go, settle.go       a store of processes; waiting until its replicas are equal
//	repeat.go                 clients that repeat a step for the time of a turn
//	load.go, keys.go          connections that send as fast as they can; many keys
//	session.go, latency.go    sessions that send at a fixed rate; their latencies
//	cpu.go                    processor time and memory of the nodes
//
// The table of "make bench":
//
//	rows.go                   its rows and their goals
//	table.go, markdown.go     the systems of a row take turns; the output
//	flood.go                  GET and PUT beside the ceiling
//	counting.go               conditional writes
//	adding.go, transfers.go   additions to one counter; writes of two keys
//	delay.go                  from a write to its watcher
//	simulator.go, programs.go the simulator's seeds a second; ordinary programs in it
//	footprint.go              memory of a key
//	rival.go, redis.go        the other stores; the client of Redis
//	etcd.go, grpc.go          the client of etcd; protobuf.go has its messages
//
// The other measurements:
//
//	measure.go, report.go     one of six nodes beside the ceiling, for each request of workload.go
//	ceiling.go                the ceiling: a handler behind net/http that returns a constant
//	durable.go                the time of a sync, and writes on disk (fdatasync_linux.go, fdatasync_other.go)
//	reads.go                  reads beside such writes, on disk and in memory
//	restart.go                restart, backup and restore of a node with a million keys
//	reshard.go, members.go    two shards become three; then a node joins, and loses its memory
//	listing.go, deletions.go  reads while all keys are listed; how soon deleted keys are forgotten
//	pair.go                   two stores that differ in one thing, which is one of the following
//	closed.go, recording.go   TLS and secrets; recording
//	watchers.go, earlier.go   thousands of subscribers; an earlier release
//	soak.go, soaksession.go   a store that is used for long, with every answer judged
//	soakfaults.go             what disturbs it
//	soakwatch.go              whether it grows; soakpicture.go draws that
package main
