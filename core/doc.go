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
// Four types hold the shared state: nodeEnv, journal, placement and replicaState. Components such as callRouter and
// transferManager own their fields, and see only the parts that wiring.go gives them. Machine passes each input to a
// component, and coordinates the changes that concern many, such as a new configuration. No component can reach it.
// Section numbers such as §8 refer to SPEC.md.
//
// The machine:
//
//	api.go               Config, Input, Output, Request and Response
//	limits.go            bounds on memory and on work per step
//	machine.go           the components, New and Step
//	wiring.go            which component uses which
//	timer.go             the type timer
//	timers.go            running due timers, and the time of the next wake-up
//	client_request.go    admitting a request; tokens; queries about members and shards
//	message_dispatch.go  dispatch of peer messages
//	heartbeat.go         the periodic maintenance; receiving a heartbeat
//	config_apply.go      applying the configuration log, and adopting a new configuration
//	join.go              joining, being deleted, starting a new incarnation
//	missing_volume.go    when a node with an empty disk may replace a member
//	proxy.go             forwarding requests until it may, or the volume returns
//	second_cluster.go    giving up a cluster that was bootstrapped by mistake
//	quarantine.go        keeping data that must not be served
//	shutdown.go          graceful shutdown (CanExit)
//	record_restore.go    rebuilding a machine from its records after a restart
//	status_and_stats.go  accessors and statistics for the shell
//	wait_status.go       what a request is waiting for
//	invariants.go        Check, which recomputes derived state
//
// The shared state:
//
//	node_env.go             the process, its lifecycle stage and the current input
//	coverage_probes.go      the rare events that the simulator and the metrics count
//	rare_branches.go        the hook with which the simulator forces rare actions
//	journal.go              collecting the disk records of a step
//	record_cold.go          the forms of a record whose value stays on disk, or is lost
//	record_redact.go        removing values from the records and inputs of a recording
//	record_lost.go          reading lost records without a machine
//	record_scan.go          recreating disk records, to repair a damaged disk
//	record_format.go        the kinds and format numbers of disk records
//	stored_state.go         reading the records of a stopped node
//	placement.go            the current configuration and this node's slots
//	peer_state.go           what this node knows about each other member
//	peer_heartbeats.go      the part from its heartbeats and pings
//	peer_notices.go         the part from its notices: its boot, shutdown and clocks
//	peer_reports.go         the part from its durability reports and state transfers
//	neighbors.go            the members that exchange heartbeats in a large cluster
//	quorums.go              whether enough voters of a shard are available
//	owner_choice.go         choosing the owner or the leader for a call
//	location.go             choosing the nearest replica, and the region of leaders
//	health.go               the health monitor; relaying around bad links
//	boot_number.go          the serials that order the messages of a node
//	replica_state.go        the local data, and the durable part that is advertised to peers
//	unreplicated_writes.go  the writes that no other owner has
//	full_disk_or_memory.go  a full or hanging disk, and full memory
//	low_disk.go             a disk that has room only for deletions
//
// Requests:
//
//	call.go                  the type call, its state while it waits, and its result
//	call_kinds.go            classifying a call
//	waiting_calls.go         the indexes of waiting calls
//	request_routing.go       deciding where a call runs
//	dependency_wait.go       waiting for causal dependencies, and resuming when they arrive
//	value_wait.go            the calls that wait for cold values
//	resume_queue.go          resuming many waiting calls over several steps
//	request_timeouts.go      retries and timeouts
//	evaluator.go             passing a call to package apply
//	plain_execution.go       reading and writing a key without a quorum
//	version_writer.go        storing and sending new versions
//	write_concern.go         responses that wait for replicas
//	responder.go             responses, suspending a call, and overload
//	forward.go               forwarding to an owner or a leader; proxied reads
//	forward_receipt.go       receiving forwarded calls and their replies; "outcome unknown"
//	reply_budget.go          the memory of replies to forwarded reads
//	forward_dedup.go         at-most-once execution of forwarded writes
//	counter_allocator.go     request numbers that stay unique across crashes
//	late_write_rejection.go  recognizing forwarded writes that arrive late
//	listing.go               one shard's keys for a page
//	listing_intents.go       the intents on these keys, and their decisions
//	listing_gaps.go          whether keys may be missing, because writes were dropped for lack of space
//	watch.go                 its changes for watchers
//	watch_scan.go            finding these changes
//	watch_wait.go            watch queries that wait for a change
//	ttl.go                   expiry of keys
//	expiry_time.go           the time that decides it
//
// Conditional writes and transactions:
//
//	shard_log_replica.go        the store, disk and peers under the shard logs
//	command_queue.go            the wait of commands at the leader; driving the logs
//	command_order.go            which of them go first, and which are rejected under overload
//	command_obstacles.go        why a shard's commands cannot commit
//	command.go                  running a command, and acting on its verdict
//	quorum_read.go              the rounds of a linearizable read at one leader
//	quorum_read_coordinator.go  reading the keys of several shards at one moment
//	listing_position.go         the writes that a strong page waits for
//	read_holds.go               delaying the commands that would keep such a read from finishing
//	contention_queue.go         fairness for the clients of a contended key
//	contention_turns.go         giving these clients their turns
//	lease_queue.go              the clients that wait for a lease, in order of arrival
//	internal_request.go         requests that a node makes itself
//	write_coordinator.go        admitting a wire.Write
//	task_driver.go              routing the requests of writes, transactions and recoveries
//	idempotency_budget.go       the memory that idempotency records may take
//	command_loads.go            the commands that wait for cold values
//	lock_wait.go                the commands that wait for a locked key
//	lock_window.go              the limit on the locks of a shard
//	intents.go                  finding the intents and decisions that a call depends on
//	transaction_read.go         making a call wait for these decisions
//	transaction_recovery.go     intents and decisions that stay open
//
// Replication and storage:
//
//	replication.go            receiving streams of batches: gaps and ordering
//	replication_buffer.go     the batches that some slots cannot apply yet
//	replication_deferral.go   leaving out of batches the slots that a long transfer will bring
//	state_transfer.go         sending pulls, installing their results, and responding to them
//	state_transfer_repair.go  when to fetch missed writes, and from which replica
//	state_transfer_full.go    the same for slots that this node gains
//	catchup.go                fetching missed writes after a restart or pause
//	pause_detection.go        detection of a paused process
//	tombstone_gc.go           the watermark (--keep-deletions)
//	tombstone_removal.go      dropping the tombstones below it
//	deletion_log.go           remembering them for watchers
//	dropped_slots.go          deleting the disk records of slots that the node has given up
//	background_pacer.go       the pace of that work, of expiry, and of dropping tombstones
//	durability_report.go      the reports that advance the watermark and confirm writes
//	backup_entry.go           the keys of a backup, and their disk records
//	backup_import.go          when imports start, and their results
//	backup_import_queue.go    the imports that remain
//	backup_import_flow.go     how many imports are in flight
//	backup_parts.go           waiting for the other parts of a backup
//	backup_records.go         the idempotency records of a snapshot
//	backup_scan.go            turning a node's disk records into a backup
//	data_loss_detection.go    detecting that the disk has lost durable writes
//	peer_loads.go             the pulls and comparisons that wait for cold values
//	verification.go           comparing the data with other replicas, and repairing it
//	cold_values.go            ejecting values, and loading them from the disk or a sibling
//
// Other members:
//
//	announcer.go          this node's heartbeat and health report
//	failure_detection.go  deciding which members are up
//	sparse_heartbeats.go  failure detection in a large cluster
//	notice.go             clocks, boot numbers and shutdowns of other members
//	clock_skew.go         the time of the majority, and the time for timestamps
//	clock_bounds.go       bounds on the time from several clocks
//	clock_confirmation.go new readings before a time to live starts ahead of the local clock
//	clock_wait.go         plain requests that wait for the members' clocks after a start
//	clock_alarms.go       reporting wrong clocks
//	problems.go           the bad links, slow disks and failing shards that an operator should know of
//	lag.go                how far this node is behind the other replicas
//	progress.go           the progress of state transfers and restores, for the operator
//	readiness.go          when a rolling restart may stop the next node
//
// Membership:
//
//	incarnation.go           persisting and restoring the identity of the node
//	bootstrap.go             bootstrapping a cluster; the reason why a node is not serving
//	discovery.go             finding nodes that were away or deleted, or have the disk of another cluster
//	config_exchange.go       sending the configuration to peers that lack it
//	config_log.go            running Raft; compaction
//	config_log_proposals.go  proposals and progress reports
//	config_log_voters.go     the voters of that log, and their quorum
//	config_log_fitness.go    replacing an unfit or departing leader of that log
//	leaving_voters.go        when a leaving member gives up its vote
//	upgrade.go               raising the minimum release
//	inherited_receipts.go    the receipts that release 0.4.0 stored in tombstones
//	admin_request.go         membership and reshard requests; rollback of a stalled reshard
//	planned_change.go        previews, and the requests that the planner judges
//	liveness_check.go        which members are running when such a request arrives
//	member_removal.go        expelling a leaving member
//	evicted_voters.go        taking the vote from a member before its eviction
//	member_replacement.go    observing members, and proposing the steps of the planner in package view
//
// Several packages work without the machine: view (membership and slot ownership), consensus (the configuration log),
// internal/apply (what a request does to the keys), internal/shardlog (the shard logs), internal/coordinator (retries
// and transactions), internal/transfer (state transfer), internal/antientropy (comparing replicas), internal/health
// (links and disks), internal/loader (cold values), store (the local store) and forming (bootstrap). The scripts in
// testdata show the protocol by example. script_test.go runs them, and testdata/README.md lists their commands.
package core
