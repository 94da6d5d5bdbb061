// Package core implements a node as a pure state machine: bootstrap, serving, replication, catch-up and failure detection,
// without IO, clocks, goroutines or ambient randomness. A shell feeds the machine inputs and carries out its outputs.
// Package httpnode is the shell for real clocks and connections; the simulator is the shell for simulated ones.
//
// # Driving a machine
//
// A shell calls Step with one input at a time, and acts on the output after each call:
//
//	machine, err := core.New(config, records, position) // read from the disk
//	for input := range inputs {
//		input.Wall, input.Mono, input.Durable = now, monotonic, durable
//		machine.Step(input, &output)
//		if output.Forget {
//			// Discard all earlier records.
//		}
//		// Write output.Records atomically. Once they are durable, Durable is output.Position.
//		// Hold each of output.Sends and output.Replies until Durable reaches its After.
//		// Feed an InputWake at output.WakeAt, and whenever Durable advances.
//	}
//
// Time passes only through inputs. The fields of Input and Output document the rest of the contract, and the example
// shows a minimal shell.
//
// # Reading order
//
// Four types hold the shared state: nodeEnv, journal, placement and replicaState. Components such as commandQueue and
// transferManager keep their own state, and see only the parts that Machine.reset gives them. Machine routes requests
// and messages. Section numbers such as §8 refer to SPEC.md.
//
// The machine:
//
//	api.go               Config, Input, Output, Request and Response
//	status_and_stats.go  accessors and statistics for the shell
//	shard_leader.go      the accessor for the leader of this node's shard
//	limits.go            bounds on memory and on work per step
//	machine.go           the components, New and Step
//	timers.go            running due timers, and the time of the next wake-up
//	node_env.go          the process, its lifecycle stage and the current input
//	journal.go           collecting the disk records of a step
//	record_format.go     the kinds and format numbers of disk records
//	record_restore.go    rebuilding a machine from its records after a restart
//	stored_state.go      reading the records of a stopped node
//	placement.go         the current configuration and this node's slots
//	peer_state.go        what this node knows about each other member
//	replica_state.go     the local data, and the durable part that is advertised to peers
//	message_dispatch.go  dispatch of peer messages; exchange of configurations
//	heartbeat.go         heartbeats, periodic maintenance and failure detection
//	sparse_heartbeats.go failure detection in a large cluster
//	health.go            relaying around bad links, and announcing this node's health
//	problems.go          the bad links, slow disks and failing shards that an operator should know of
//	lag.go               how far this node is behind the other replicas
//	progress.go          the progress of state transfers and restores, for the operator
//	notice.go            the messages that report a node's clock and announce its shutdown
//	boot_number.go       recognizing messages from an earlier process of a member
//	coverage_probes.go   the rare events that the simulator and the metrics count
//	invariants.go        Check, which recomputes derived state
//
// Requests:
//
//	request_execution.go     tokens, routing, reading and writing a key
//	dependency_wait.go       waiting for causal dependencies, and resuming when they arrive
//	request_lifecycle.go     the type call; responses, retries, timeouts and overload
//	waiting_calls.go         the indexes of waiting calls
//	resume_queue.go          resuming many waiting calls over several steps
//	cluster_query.go         queries about members and shards
//	forward.go               forwarding to an owner, retries, proxied reads, "outcome unknown"
//	forward_dedup.go         at-most-once execution of forwarded writes
//	counter_allocator.go     request numbers that stay unique across crashes
//	late_write_rejection.go  rejection of forwarded writes that arrive late
//	pause_detection.go       detection of a paused process
//	write_concern.go         responses that wait for replicas (w=majority, w=all)
//	listing.go, watch.go     one shard's keys for a page; its changes for watchers
//	ttl.go                   expiry of keys
//
// Conditional writes and transactions:
//
//	shard_log_replica.go        the store, disk and peers under the shard logs
//	command_routing.go          sending commands to the leader
//	command_queue.go            their wait there; driving the logs
//	command_obstacles.go        why a shard's commands cannot commit
//	counter_reset.go            plain resets that run as commands while there is a quorum
//	command.go                  evaluating a command (wire/condition.go evaluates the condition); fencing tokens
//	quorum_read.go              evaluating a linearizable read
//	quorum_read_coordinator.go  reading the keys of several shards at one moment
//	read_holds.go               delaying the commands that would keep such a read from finishing
//	contention_queue.go         fairness for the clients of a contended key
//	lease_queue.go              the clients that wait for a lease, in order of arrival
//	internal_request.go         requests that a node makes itself
//	write_coordinator.go        admitting a wire.Write
//	task_driver.go              routing the requests of writes, transactions and recoveries
//	write_execution.go          changing a key, counter or set
//	idempotency.go              idempotency records
//	idempotency_names.go        finding them if nodes disagree about the name of a client
//	idempotency_budget.go       rejecting writes whose records would take too much memory
//	idempotency_streams.go      keeping only the record of a stream's latest call
//	transaction_log.go          locks, decisions and resolutions as commands
//	key_locks.go                which commands those locks block
//	transaction_commit.go       the command that evaluates the home shard and decides
//	transaction_participant.go  decisions and resolutions without a quorum
//	transaction_read.go         reads that meet an intent
//	transaction_recovery.go     intents and decisions that stay open
//
// Replication and storage:
//
//	replication.go             streams of batches, gaps and ordering
//	replication_buffer.go      the batches that some slots cannot apply yet
//	replication_deferral.go    leaving out of batches the slots that a long transfer will bring
//	state_transfer.go          sending pulls, installing their results, and responding to them
//	state_transfer_repair.go   when to fetch missed writes, and from which replica
//	state_transfer_full.go     the same for slots that this node gains
//	tombstone_gc.go            the watermark, and dropping tombstones (--keep-deletions)
//	dropped_slots.go           deleting the disk records of slots that the node has given up
//	background_pacer.go        the pace of that work, of expiry, and of dropping tombstones
//	durability_report.go       the reports that advance the watermark and confirm writes
//	backup_import.go           the keys of a backup, and their import
//	backup_import_flow.go      how many imports are in flight
//	backup_parts.go            reporting this node's part of a backup, and waiting for the others
//	backup_records.go          the idempotency records of a snapshot
//	backup_scan.go             turning a node's disk records into a backup
//	full_disk_or_memory.go     a full or hanging disk, and full memory
//	low_disk.go                a disk that has room only for deletions
//	data_loss_detection.go     detecting that the disk has lost durable writes
//	verification.go            comparing the data with other replicas, and repairing it
//	clock_skew.go              wrong wall clocks: the time that a node uses, and the alarms
//
// Membership:
//
//	bootstrap.go           bootstrapping a cluster; the reason why a node is not serving
//	join.go                joining, being deleted, starting a new incarnation
//	discovery.go           finding nodes that were away or deleted, or have the disk of another cluster
//	config_log.go          running Raft, proposals, compaction
//	config_log_fitness.go  replacing an unfit or departing leader of that log
//	leaving_voters.go      when a leaving member gives up its vote
//	config_apply.go        adopting a new configuration, and rerouting calls
//	location.go            this node's zone and region; choosing the nearest replica, and the region of leaders
//	upgrade.go             the upgrade from release 0.4.0, and what that release leaves behind
//	admin_request.go       membership and reshard requests; rollback of a stalled reshard
//	member_removal.go      expelling a leaving member
//	evicted_voters.go      taking the vote from a member before its eviction
//	member_replacement.go  evicting a member that stays down, and filling its place (--replace-after)
//	catchup.go             fetching missed writes after a restart or pause
//	readiness.go           when a rolling restart may stop the next node
//	shutdown.go            graceful shutdown (CanExit)
//	deprecated.go          former names, kept for compatibility
//
// Several packages work without the machine: view (membership and slot ownership), consensus (the configuration log),
// internal/shardlog (the shard logs), internal/coordinator (retries and transactions), internal/transfer (state
// transfer), internal/antientropy (comparing replicas), internal/health (links and disks), store (the local store) and
// forming (bootstrap). The scripts in testdata show the protocol by example. script_test.go runs them, and
// testdata/README.md lists their commands.
package core
