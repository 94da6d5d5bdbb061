// Package netsim runs deterministic state machines in a simulated world, on one goroutine, with virtual time and
// fault injection for the network and disks. A seed produces the same run on every platform.
//
// # The world
//
// A World holds nodes, a link between each pair of them, one disk and one wall clock per node, and an event queue
// ordered by time. An event is a process start, a message, a timer, a disk sync, or the beginning or end of a fault.
// Each event runs to completion before the next, and handling it takes no virtual time.
//
// A Node is a state machine that handles Start, Receive and Wake and acts through an Outbox: it sends messages,
// appends records to its log, sets its single timer, and reports rare events as coverage probes. It must take time
// only from the Clock and randomness only from Boot.Random. Clients are nodes too. Package serve runs
// the same node as a real process.
//
// # Faults
//
// Faults are data. A Schedule is a list of faults with a text form of one line each; see ParseSchedule. Swarm
// generates a schedule from a seed. Faults also affect messages that are already in flight. All faults end at
// Config.ChaosEnd, and the system has until Config.End to recover and finish its work. Only Kill is permanent;
// World.Killed returns the nodes that will not come back.
//
// Stop and Replace ask a process to shut down gracefully. A node that implements Stopper keeps running until it calls
// Outbox.Exit, or is killed when the fault ends.
//
// Random timing rarely hits a critical moment, so a fault can be triggered by a probe instead of a time. "when
// reshard.switch then pause n1..n3 but met for 3s" begins as soon as a node reports that probe, and spares that node.
// The fault begins immediately after the event that reported the probe, before other events due at the same time.
// A fault can also be triggered by a class of messages, or be restricted to one (Config.Class). Config.Intercept can drop
// or delay any message, and Config.Clocks gives each process its own monotonic clock.
//
// Config.StartAt lets nodes join late. In a world of more than MaxNodes nodes, some share their faults (Config.Hosts).
//
// # Disk guarantees
//
// The log preserves order: a restarted node finds a prefix of it, in whole records (Boot.Records). The prefix
// includes every record reported by Syncer.Synced, and every record that a transmitted message waited for
// (Outbox.Send), so a machine can avoid acknowledging data that it might lose. Config.Stored sets the log for the
// first start.
//
// After a graceful shutdown, all appended records survive (Boot.Ended).
//
// Otherwise there is no guarantee for unsynced records. A Crash loses them. After a Tear, or a crash caused by
// FailDisk, any prefix of the records being written may survive, such as an unacknowledged write or a vote that was
// never sent. The next record may survive in part (Boot.Torn). FillDisk asks the machine to stop accepting new writes
// for a while (Outbox.DiskFull). FalseSync violates the durability guarantee itself.
//
// Memory use is not simulated. ShortMemory and FillMemory signal memory pressure to the machine (Outbox.MemoryShort,
// Outbox.MemoryFull).
//
// A crash can be triggered at each stage of a disk's work; see DiskWriteStages. "when 17th disk.durable at n1 then
// crash met for 2s" crashes the node after a sync completes and before the process is notified.
//
// # Exhaustive exploration
//
// A small world can be run through every order of events instead of a random one. Choices lists the events that can
// run next, RunChoice runs one, and InjectFault injects a fault. Package explore implements the search.
//
// # Checks
//
// Config.Invariant is called after every event and can inspect all nodes. A panic in a node is also a violation. Run
// returns the first one as a *Violation. Check liveness after Run returns, for example that every request got a
// response and that all replicas agree.
//
// # Tracing
//
// Config.Trace receives a line for each event. Config.Observe receives the same events as data: each Observation is
// numbered and refers to its cause. Package picture renders them as a page that shows how a run reached its outcome.
//
// # Randomness
//
// Random values are keyed rather than sequential; see Seed. A message's latency, loss and duplication depend only on
// the seed, its link and its index on that link. Removing a fault from a schedule does not affect other messages,
// which makes failing runs shrink well.
//
// Digest hashes a run to 64 bits; equal digests mean equal runs. Package netsimtest sweeps seeds from a Go test, and
// example/gossip is a machine and test to copy from.
//
// # Reading order
//
//	config.go, world.go        configuration, including latencies; World and its event loop
//	node.go, outbox.go         the Node interface; sending, appending and exiting
//	host.go                    an outbox for a node that runs outside the simulator
//	timers.go, buggify.go      several timers per node; making a node take rare paths
//	probe.go                   counting coverage probes
//	interrupt.go               delaying a program's goroutine between two statements
//	event.go, event_queue.go   event dispatch, including paused nodes; the event queue
//	process.go, shutdown.go    boot, crash, kill and restart; graceful shutdown and disk replacement
//	unmount.go                 running on a temporary disk
//	network.go, clock.go       message delay, loss, duplication, partitions and bandwidth; clock faults
//	monotonic.go               monotonic clocks with their own origin and rate
//	disk.go                    the log: syncs, slow and failing disks, torn writes, messages held for a sync
//	fault.go, fault_kind.go    Fault, its validation and format; the table of fault kinds
//	fault_lifecycle.go         beginning and ending faults; fault reports
//	schedule.go, trigger.go    parsing schedules; faults triggered by probes ("when … then")
//	generate_faults.go         Swarm, which generates a random fault schedule from a seed
//	generate_triggers.go       random triggers for those faults
//	random.go, seed_branch.go  keyed randomness; switching to another seed during a run
//	event_choice.go            letting the caller choose the order of events
//	violation.go, digest.go    invariant failures, panics, livelock; the digest and modified messages
//	trace.go, observe.go       text traces; structured observations with causes
//	inspect.go                 listing pending events and held messages
//	time.go, nodeset.go        virtual time and its format; node sets such as n1,n4..n6
package netsim
