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
// Four types hold the shared state: env, journal, placement and replicaState. Components such as lease and
// transferManager keep their own state, and see only the parts that Machine.reset gives them. Machine routes calls and messages.
// Section numbers such as §8 refer to SPEC.md.
//
// The machine:
//
//	api.go, inspect.go     Config, Input, Output, Request and Response; accessors and statistics
//	limits.go              bounds on memory and on work per step
//	machine.go, tick.go    the components and Step; timers, heartbeats, failure detection, detection of data loss
//	env.go                 the process and the current input
//	journal.go, record.go  the records of a step; kinds of records, and restoring from them
//	placement.go, peer.go  the current configuration and this node's slots; the state of other members
//	replica_state.go       the local data, and the durable part that is advertised to peers
//	receive.go             dispatch of peer messages; heartbeats and notices
//	probe.go               coverage probes
//	invariants.go          Check, which recomputes derived state
//
// Requests:
//
//	serve.go              tokens, routing, dependencies, new versions, waking parked calls
//	call.go, waiting.go   responses, timeouts and overload; the indexes of waiting calls
//	forward.go            forwarding to an owner, retries, proxied reads, "outcome unknown"
//	forward_dedup.go      at-most-once execution of forwarded writes
//	pause.go              rejection of late writes; detection of a paused process
//	write_concern.go      responses that wait for replicas (w=majority, w=all)
//	listing.go, watch.go  one shard's keys for a page; its changes for watchers
//	ttl.go                expiry of keys
//
// Conditional writes and transactions:
//
//	conditional_write.go      deciding a conditional write (wire/condition.go evaluates the condition)
//	leader_lease.go           the choice of the leaseholder, and voting
//	leader_lease_holder.go    acquiring and renewing the leader lease, counting votes
//	leader_lease_handover.go  passing the leader lease to another owner
//	contention_queue.go       fairness for the clients of a contended key
//	internal_request.go       requests that a node makes itself
//	write_coordinator.go      running a wire.Write, retries, checks for older releases
//	write_execution.go        changing a key, counter or set at its owner; leases and fencing tokens
//	idempotency.go            idempotency records
//	transaction.go            the coordinator of the two-phase commit
//	transaction_commit.go     decisions, locks and settling at the owners
//	transaction_read.go       reads that meet an intent
//	transaction_recovery.go   intents and decisions that stay open
//
// Replication and storage:
//
//	replication.go             streams of batches, gaps and ordering
//	state_transfer.go          sending pulls and responding to them
//	state_transfer_install.go  installing a transfer; full transfers and their pacing
//	tombstone_gc.go            the watermark, and dropping tombstones (--keep-deletions)
//	durability_report.go       the reports that advance the watermark and confirm writes
//	backup_import.go           the keys of a backup, and their import
//	disk_full.go               a full or hanging disk, and full memory
//	clock_skew.go              wrong wall clocks: the time that a node uses, and the alarms
//
// Membership:
//
//	bootstrap.go             bootstrapping a cluster; the reason why a node is not serving
//	join.go                  joining, being deleted, starting a new incarnation
//	discovery.go             finding nodes that were away or deleted, or have the disk of another cluster
//	config_log.go            running Raft, proposals, compaction
//	config_apply.go          adopting a new configuration, and rerouting calls
//	administration.go        membership and reshard requests; rollback of a stalled reshard
//	member_removal.go        expelling a leaving member
//	catchup.go, shutdown.go  readiness after a restart; graceful shutdown (CanExit)
//	deprecated.go            former names, kept for compatibility
//
// Four packages work without the machine: view (membership and slot ownership), consensus (Raft), store (the local store)
// and forming (bootstrap). The scripts in testdata show the protocol by example. script_test.go runs them, and
// testdata/README.md lists their commands.
package core
