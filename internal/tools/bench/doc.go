// Command bench benchmarks clusters of real processes, and the simulator. "make bench WHAT=help" lists the
// benchmarks.
//
//	go run ./internal/tools/bench table [ROW...] [FLAGS]
//	go run ./internal/tools/bench [MEASUREMENT] [FLAGS]
//
// Systems that are compared run in alternating rounds, so that they see the same background load. This process
// generates the load and shares the CPUs with them. With -strict, a missed target is an error.
//
// The "ceiling" is the baseline for throughput: a net/http handler that returns a constant.
//
// # Reading order
//
//	main.go                     the benchmarks and their flags
//	process.go                  child processes, which end with the run
//	cluster.go, settle.go       a cluster of processes; waiting for its replicas to converge
//	repeat.go                   clients that repeat a request for one round
//	load.go, keys.go            connections that send as fast as they can; large key sets
//	session.go, latency.go      sessions that send at a fixed rate; their latencies
//	cpu.go                      CPU time and memory of the nodes
//
// The table that "make bench" prints:
//
//	rows.go                     the rows and their goals
//	table.go, markdown.go       running the rounds of a row; the output
//	throughput.go               GET and PUT compared with the ceiling
//	cas.go                      conditional writes
//	add.go, transfers.go        additions to one counter; two-key transactions
//	watchlatency.go             latency from a write to its watch event
//	simulator.go, programs.go   simulator seeds per second; ordinary programs in the simulator
//	footprint.go                memory per key
//	competitors.go, redis.go    the other stores; the Redis client
//	etcd.go, grpc.go            the etcd client; protobuf.go encodes its messages
//
// The other benchmarks:
//
//	measure.go, report.go       one of six nodes against the ceiling, for each request in workload.go
//	ceiling.go                  the ceiling server
//	durable.go                  sync latency and durable writes (fdatasync_linux.go, fdatasync_other.go)
//	reads.go                    read latency during writes, on disk and in memory
//	restart.go                  restart, backup and restore of a node with a million keys
//	reshard.go, members.go      going from two shards to three; then a node joins and loses its data
//	listing.go, deletions.go    read latency while all keys are listed; tombstone collection
//	pair.go                     comparing two clusters that differ in one of the following:
//	secured.go, recording.go    TLS and authentication; recording
//	watchers.go, release.go     thousands of watchers; an earlier release
//	soak.go, soaksession.go     the soak test, a long run in which every response is checked
//	soakfaults.go               its fault injection
//	soakmetrics.go              its check for resource growth; soakcharts.go renders the charts
package main
