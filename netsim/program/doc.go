//go:build !js && !wasip1

// Package program runs ordinary Go programs as nodes of a simulated world: goroutines,
// net/http, timers and files, under one seed, beside state machines if one likes.
//
//	wasm, err := compile.Program(ctx, "./cmd/server") // or programtest.Build in a test
//	server, err := program.New(wasm)
//	plan := lab.Plan[program.Message]{Nodes: lab.Nodes("s", 3, server.Boot), …}
//
// A program is compiled to WebAssembly, with a few lines of the standard library replaced (package compile).
// Package rewrite gives its code a faster shape, and wazero runs it.
// All that it learns of the outside goes through calls.go, and comes from the world: time,
// randomness, the order of its goroutines, connections, files. So the same seed is the same run, and the faults of
// netsim, its capsules, its shrinker and its stories work as for any node.
//
// # A node is a machine
//
// Node has a network (stack.go), a disk (disk.go) and a process (process.go). A fault that crashes it is a loss of
// power. A process that ends by itself leaves its machine on: its connections are closed, and what it wrote is there
// for the next one, see Program.Restart.
//
// A process runs while its node handles an event, until all of its goroutines wait, and
// takes no time for that but what its calls cost. In between it stands still.
//
// # Network
//
// The nodes have the addresses 10.0.0.1, 10.0.0.2 and so on, and their names are in /etc/hosts. Segments of a
// connection are messages of the world, so they may get lost, come twice and out of order; what programs read is
// whole (conn.go). A partition is silence until somebody's patience ends, and so is a loss of power; then the machine
// that is back resets what it does not know. Datagrams of UDP are messages, too. Unix sockets stay inside of the
// process.
//
// State machines and the clients of a lab.Plan need no TCP: they send a Message with a
// request, and get one with the answer (request.go).
//
// # Disk
//
// Each machine has a file system of its own. What of it survives a loss of power is in
// the log of the node, so the disks and their faults are those of package netsim; promise.go
// says what needs which sync. What a process does with its files is told (deed.go).
//
// # Data races
//
// A program that is built with -race reports them as it does natively (package races). The first one ends the run by the
// rule "race", unless package testing is there to judge it.
//
// # Limits
//
// Goroutines switch where they wait or call, and between the statements of the module that is built (points.go). A
// loop elsewhere that never calls anything ends the run after some seconds (package rewrite). There is no cgo, no other
// process to start, and no user. A process has up to 1 GiB of memory.
//
// # Reading order
//
//	program.go, node.go          Program and its options; a machine: boot, exit status, restart, the failure of a run
//	message.go, request.go       what travels between nodes; an HTTP request of a client without TCP
//	process.go, module.go        one run of a program: its clock, randomness and the cost of calls; machine code, made when needed
//	needed.go                    the functions that processes have called, in the cache directory of the user
//	memory.go                    a process's memory (memory_mapped.go, memory_copied.go)
//	calls.go, errno.go           the table of system calls, those for arguments, time and sockets; error numbers, no texts
//	calls_fd.go, descriptor.go   read, write and close; /dev/null and /dev/urandom
//	poll.go, output.go           waiting for descriptors and timers; standard output and error, and their last lines
//	stack.go, conn.go            listen, dial, ports; TCP: retransmission, time-outs, resets. segment.go is what
//	                             travels; datagram.go is UDP
//	forward.go, gateway.go       Program.Forward, and the names that it gives addresses; a machine in front of a real server
//	calls_file.go, file.go       open, stat, rename, fsync; an open file, paths and symbolic links, a write to a full disk
//	directory.go, attributes.go  the order in which a directory is listed; chmod and chown
//	lock.go, map.go              flock and fcntl; mmap
//	disk.go, record.go           the file system as processes see it; its records in the log of the node
//	promise.go, loss.go          what a sync makes durable and a power loss leaves (remains); damaged pages, and the story
//	given.go, files.go, tree.go  the default environment and /etc/hosts; Program.Files; a host folder on the disk
//	points.go, path.go           interrupts between statements (reach); the way of a process through its source
//	races.go                     -race: hands a process's accesses to package races
//	deed.go, condition.go        for stories: what a process did to files; that it has ended, or does not listen
//	inside.go, goroutines.go     the files of a machine, for inspect; what its goroutines wait for, also in failures
//
// It has a build constraint because it maps memory, which WebAssembly cannot.
package program
