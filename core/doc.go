// Package core is a whole node as a pure state machine: forming, serving, replication, catch-up and failure detection, without IO,
// clock, goroutine or ambient randomness. A shell feeds it inputs and carries out its outputs. Package httpnode does so with real
// clocks and connections, the simulator with simulated ones.
//
// # Driving a machine
//
// A shell calls Step with one input after the other, and does after each call what the output says:
//
//	machine, err := core.New(config, records, position) // what the disk had
//	for input := range inputs {
//		input.Wall, input.Mono, input.Durable = now, monotonic, durable
//		machine.Step(input, &output)
//		if output.Forget {
//			// all earlier records are void
//		}
//		// Write output.Records as one unit; when it is durable, Durable is output.Position.
//		// Hold back each of output.Sends and output.Replies until Durable reaches its After.
//		// Feed an InputWake at output.WakeAt, and whenever Durable has grown.
//	}
//
// Time passes only by inputs. Everything else that a shell must know is said beside the fields of Input and Output. The example drives a
// machine in this way.
//
// # Reading order
//
// Four shared parts hold what all others need: env, journal, place and contents. The parts that act, like lease or
// copier, each keep their own state, and see only what Machine.reset hands to them. Machine routes calls and messages.
//
//	api.go, inspect.go            Config, Input and Output, Request and Response; getters, Figures, WaitsFor
//	limits.go                     every bound of what a node remembers, or does in one step
//	machine.go, tick.go           the parts and Step; timers, heartbeats sent, silent members, a disk that was rolled back
//	env.go, journal.go            the process and the current input; the records of a step, and their schema
//	place.go, peer.go             the configuration in force and the own slots; what is known of another member
//	contents.go                   what a node holds, and the durable part that it may claim to hold
//	serve.go                      a request: tokens, route, dependencies, the new version, no value at the memory limit.
//	                              wake runs a waiting GET once its write has come
//	call.go, waiting.go           the answer and its token, time-outs, too many waiting calls; where calls are stored
//	forward.go, dedup.go          forwards to an owner, retries, proxied reads, "outcome unknown"; at most one execution
//	pause.go                      a forwarded write that is late, or that its client gave up, is not made; a paused node
//	confirm.go                    answers that wait for replicas (w=majority, w=all)
//	conditional.go, lease.go      what follows from a condition (wire/condition.go compares); who is leaseholder, and how an owner votes
//	leaseholder.go, handover.go   winning and renewing the lease, counting votes; passing it to the next owner
//	contest.go                    turns for the clients of a key on which many conditions fail
//	errand.go, change.go          requests that a node makes itself; a wire.Write of one key, its repetition, earlier releases
//	step.go, receipt.go           an owner changes a key, a counter or a set, or takes a lease; the first answer to an id
//	joint.go, decision.go         a write of several keys at the node that was asked; its decision, locks and end at the owners
//	pending.go, recover.go        readers that meet an intent; intents and decisions that stay open
//	listing.go, changes.go        one shard's keys for a page, "moved" after a reshard; its changes for subscribers
//	receive.go, stream.go         messages by kind, heartbeats received, notices; replication in batches, gaps, their order
//	transfer.go, install.go       asking for a copy and answering a pull; installing it, full copies and their pace
//	expire.go                     when a key with a ttl becomes a tombstone
//	collect.go, holdings.go       the watermark that drops tombstones (--keep-deletions); what members report for it
//	clocks.go                     a wrong or skewed wall clock: by which time a node goes, and the warning
//	forming.go, join.go           founding a store, why a node does not serve; joining, being deleted, starting a new life
//	contacts.go                   how a node that was away, deleted, or given the disk of another store hears of that
//	configlog.go, adopt.go        running Raft, proposals, compaction; a new configuration takes effect, and reroutes calls
//	administration.go, leaver.go  requests on members and shards, rollback of a stalled reshard; expelling a leaver
//	catchup.go, stopping.go       when a restarted node takes writes and is ready; when a stopping one may end (MayEnd)
//	readonly.go                   a full or hanging disk, or full memory: writes are forwarded or refused
//	record.go, imports.go         the kinds of records, and the checks at a restart; the keys of a backup, and their import
//	probe.go, check.go            the names of rare situations; Check works derived state out anew and compares
//
// Packages view, consensus, store and forming stand alone: who owns what, Raft, what a node holds, how a store begins.
// testdata has the protocol by example: scripts that script_test.go plays. Its first comment lists what a script can say.
package core
