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
//	api.go, inspect.go           all that goes in and comes out; what a shell may look at between two steps
//	machine.go, tick.go          the parts and Step; what a node does by itself
//	env.go, journal.go           the process and the current input; the records of a step
//	place.go, peer.go            the configuration in force; what is known of another member
//	contents.go                  what a node holds, and what it may say that it holds
//	serve.go, call.go            a request, from the client to the answer. execute refuses values at the memory limit
//	waiting.go                   calls that wait. wake (serve.go) runs a waiting GET, called by stream.go and install.go
//	forward.go, dedup.go         a request that another node has to answer; how it runs at most once
//	confirm.go                   answers that wait for replicas (w=)
//	conditional.go, lease.go     writes that depend on the value of their key; the lease, as its voters see it
//	leaseholder.go, handover.go  the owner that decides, and how the lease goes to the next one
//	listing.go, changes.go       pages of keys, and changes for subscribers. When slots move, list answers "moved" to a
//	                             question of another epoch, and reroute (adopt.go) ends the questions that wait
//	receive.go, stream.go        messages, heartbeats and notices; writes for other replicas
//	transfer.go, install.go      copies for replicas that lack writes, or whole slots
//	expire.go                    keys that expire
//	collect.go, holdings.go      how tombstones are dropped; what members tell each other for that
//	clocks.go                    by which time a node goes when clocks differ
//	forming.go, join.go          how a node founds a store, joins one, or starts over
//	contacts.go                  how a node that was away, deleted, or given the wrong disk hears of that
//	configlog.go, adopt.go       the log of who belongs to the store; the one place where a configuration comes into force
//	administration.go, leaver.go requests to change members and shards; a reshard that stalls; members that leave
//	catchup.go, stopping.go      a node that comes back and gets ready; a node that ends
//	pause.go, readonly.go        a node that was paused; a full or hanging disk, and full memory
//	record.go, imports.go        what is durable, and how it is read back; backups, and how they are imported
//	probe.go, check.go           the situations that a machine reports; derived state, worked out anew and compared
//
// Packages view, consensus, store and forming stand alone: who owns what, Raft, what a node holds, how a store begins.
// testdata has the protocol by example: scripts that script_test.go plays. Its first comment lists what a script can say.
package core
