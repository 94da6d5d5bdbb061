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
//	api.go                            all that goes in and comes out
//	machine.go, tick.go               Step, the parts of a machine, and what a node does by itself
//	serve.go, call.go                 a request, from the client to the answer
//	forward.go, waiting.go            a request that another node has to answer, or that waits
//	stream.go, learn.go               writes for other replicas
//	transfer.go, install.go           copies for those that lack some
//	founder.go, join.go, stage.go     how a node finds its store, and where its life stands
//	outdated.go, caller.go, contacts.go, stranger.go  how a node that was away, or deleted, hears of it
//	returning.go, ready.go, stopping.go, late.go  a node that comes back, is ready, ends, or stood still
//	clocks.go                         by which time a node goes when clocks differ
//	conditional.go, mandate.go, holder.go  writes that depend on the value of their key, and who decides on them
//	succession.go                     how the mandate goes from one owner to the next
//	confirm.go, expire.go, collect.go answers that wait for replicas; keys that expire; how deletions are forgotten
//	configlog.go, administration.go   the log of who belongs to the store, and requests to change that; watchReshard rolls one back
//	adopt.go                          the one place where a node changes over to a new configuration
//	view, consensus, store, forming   packages that stand alone: who owns what, Raft, what a node holds, how a store begins
//	record.go, saved.go               what is made durable, and how it is read back
//	probe.go                          the situations that a machine reports: a new one has its line there
//	check.go                          what is derived from something else, worked out anew and compared
//
// testdata has the protocol by example: scripts that script_test.go plays. Its first comment lists what a script can say.
package core
