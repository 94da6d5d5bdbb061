// Package suite implements the benchmarks of the command internal/tools/bench.
//
// Systems that are compared run in alternating rounds, so that they see the same background load; only YCSB runs them
// one after the other. This process generates the load and shares the CPUs with them. With -strict, a missed target is
// an error, and so is a row of the table that is worse than the earlier release.
//
// Throughput is compared with that of a trivial HTTP server, a net/http handler that returns a constant. Its throughput
// is called the ceiling.
//
// # Reading order
//
//	main.go                  the benchmarks and their flags
//	process.go               child processes, which end with the run
//	cluster.go               a cluster of node processes; convergence.go waits for its replicas to converge
//	load_generator.go        connections that send requests as fast as they can
//	keyspace.go              writing and verifying large sets of keys
//	dataset_clients.go       the same for large values
//	fixed_rate_sessions.go   sessions that send requests at a fixed rate; latency.go summarizes their latencies
//	cpu_and_memory.go        CPU time and memory of the nodes
//	markdown.go              formatting tables and their figures
//
// The table that "make bench" prints:
//
//	table_rows.go            the rows
//	table.go                 running the rounds of a row; table_markdown.go prints the results
//	throughput.go            GET and PUT compared with the trivial HTTP server
//	quorum.go                linearizable reads, and the clients' default writes
//	compare_and_swap.go      conditional writes
//	counter_add.go           additions to one counter
//	transactions.go          transactions that transfer an amount between two keys
//	watch_latency.go         latency from a write to its watch event
//	watched_keys.go          10,000 watched keys; watched_keys_targets.go has the systems
//	watch_start.go           starting a watch beside many other keys
//	shard_scaling.go         processor time per request with 1 to 8 shards
//	simulator.go             simulator seeds per second; simulated_programs.go measures ordinary programs in it
//	memory_per_key.go        memory overhead per key
//	relayed_cluster.go       nodes behind links with delay and limited bandwidth
//	replacement.go           replacing a node in another region
//	catch_up.go              time and memory for a node to catch up on missed writes
//	restore_delay.go         how much a delay slows down a restore
//	longest_step.go          the longest step of state transfers, a restore and expiry
//	cold_values.go           one node with more data than memory
//	ycsb_cold.go             YCSB with more data than memory; containers.go limits the memory
//
// YCSB:
//
//	ycsb.go                  the rounds and the table; ycsb_chart.go draws latency against load
//	ycsb_targets.go          starting and loading each system
//	ycsb_load.go             sending requests at full speed or at a fixed rate
//	ycsb_records.go          the records and their verification; zipfian.go chooses among them
//
// The other stores:
//
//	peers.go                 what the module peers supplies, and running its program; a NATS cluster
//	etcd.go, redis.go        their clusters and clients
//
// The other benchmarks:
//
//	ceiling_comparison.go    one of six nodes against the trivial HTTP server, for each request in workload.go
//	ceiling_report.go        the output of that comparison
//	ceiling_server.go        the trivial HTTP server
//	durable.go               sync latency and durable writes (fdatasync_linux.go, fdatasync_other.go)
//	read_latency.go          read latency during writes, on disk and in memory
//	restart_and_backup.go    restart, backup and restore of a node with a million keys
//	reshard.go               going from two shards to three
//	join_and_recovery.go     a node joins, loses its data and recovers
//	listing.go               read latency while all keys are listed
//	lease.go                 fairness and handover time of a contended lease, and of etcd's mutex
//	overload.go              throughput of transactions beyond the saturating load
//	tombstone_collection.go  how soon the memory of deleted keys is freed
//	cluster_comparison.go    comparing two clusters that differ in one respect, for the next four files
//	secured_cluster.go       the cost of TLS and authentication
//	recording.go             the cost of recording a node's inputs
//	many_watchers.go         the cost of thousands of watchers
//	earlier_release.go       this source tree against an earlier release
//
// The soak test:
//
//	soak.go                  the course of the test; soak_record.go collects its results and gives the verdict
//	soak_cluster.go          the nodes in three regions
//	soak_disk_linux.go       delaying their syncs (soak_disk_other.go)
//	soak_faults.go           the faults; soak_upgrade.go upgrades the cluster before them
//	soak_clock.go            a node with a wrong clock
//	soak_balancer.go         the load balancer of one region
//	soak_load.go             the clients, and the final checks
//	soak_session.go          gets, puts and deletes
//	soak_commands.go         counters, conditional updates, transfers and a lease
//	soak_documents.go        large values, which exceed the memory
//	soak_watch.go            watches
//	soak_metrics.go          the check for resource growth; soak_charts.go renders the charts
package suite
