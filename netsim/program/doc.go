//go:build !js && !wasip1

// Package program runs ordinary Go programs as nodes of a simulated world. Their goroutines, net/http, timers and
// files are all driven by one seed, and they can run alongside state machines.
//
//	server := programtest.Build(t, "./cmd/server") // or New, with the output of the command netsim/program/build
//	plan := lab.Plan[program.Message]{Nodes: lab.Nodes("s", 3, server.Boot), …}
//
// Package wasmbuild builds a program for WebAssembly, with a few lines of the standard library replaced. Package
// rewrite optimizes the code, and wazero runs it. All input reaches the program through the host calls in host_calls.go
// and comes from the world: time, randomness, goroutine scheduling, connections and files. The same seed therefore
// produces the same run, and netsim's faults, capsules, shrinker and failure traces work as for any other node.
//
// # Nodes
//
// A Node is a simulated host with a network stack (network_stack.go), a disk (disk.go) and a process (process.go). A
// crash fault is a power loss. When a process exits by itself, the host stays up: its connections are closed, and its
// files remain for the next process; see Program.Restart.
//
// "Host call" has its WebAssembly meaning: a call from the program into the simulator, such as a system call.
//
// A process runs while its node handles an event, until all of its goroutines block. Only its host calls take
// simulated time. Between events it is suspended.
//
// # Network
//
// Nodes have the addresses 10.0.0.1, 10.0.0.2 and so on, and their names are in /etc/hosts. TCP segments are messages
// of the world, so they can be lost, duplicated and reordered; programs still read an intact stream (tcp_conn.go). A
// partition or a power loss is visible only as a timeout. After a restart, the host resets connections that it does
// not know. UDP datagrams are messages too. Unix sockets work only within a process.
//
// State machines and the clients of a lab.Plan do not need TCP: they send a request in one Message and receive the
// response in another (http_request.go).
//
// # Disk
//
// Each host has its own file system. Its durable state is stored in the node's log, so the disk model and disk faults
// are those of package netsim; durability.go defines which sync makes which change durable. File operations appear in
// failure traces (file_trace.go).
//
// # Data races
//
// A program built with -race reports data races as it does natively (package races). The first race fails the run
// with the rule "race", unless the program is a test binary, in which case package testing handles it.
//
// # Limits
//
// Goroutines switch when they block or make a host call, and between the statements of the main module
// (interruption_points.go). A loop in other code that never makes a call fails the run after some seconds (package
// rewrite). There is no cgo, no way to start another process, and no user database. A process has up to 1 GiB of
// memory.
//
// # Reading order
//
//	program.go, node.go               Program and its options; a host: boot, exit status, restart, run failures
//	message.go, http_request.go       messages between nodes; HTTP requests from clients without TCP
//	process.go                        a process: its clock, its randomness and the simulated duration of its calls
//	lazy_compile.go                   generating machine code for each function on its first call
//	called_functions.go               the list of functions called so far, kept in the user's cache directory
//	memory.go                         process memory (memory_mapped.go, memory_copied.go)
//	host_calls.go, errno.go           the system call table, calls for arguments, time and sockets; error numbers
//	host_calls_fd.go, descriptor.go   read, write and close; /dev/null and /dev/urandom
//	poll.go, stdout.go                waiting for descriptors and timers; standard output and error
//	network_stack.go, tcp_conn.go     listen, dial, ports; TCP retransmission, timeouts and resets
//	tcp_segment.go, udp.go            TCP segments; UDP
//	port_forward_dns.go, gateway.go   Program.Forward and DNS; a proxy node in front of a real server
//	gateway_observe.go                observing and delaying the responses of a real server
//	host_calls_file.go, open_file.go  open, stat, rename, fsync; open files, path resolution, writes to a full disk
//	directory.go, file_attributes.go  directory listing order; chmod and chown
//	file_lock.go, mmap.go             flock and fcntl; mmap
//	inotify.go, inotify_events.go     inotify instances and their watches; the events of each file operation
//	pipe.go                           os.Pipe
//	disk.go, disk_record.go           the file system as processes see it; its records in the node's log
//	durability.go                     what each sync makes durable, and which unsynced changes survive a power loss
//	power_loss.go                     recovering a disk and reporting lost data; lost, corrupted and misplaced writes
//	environment.go, read_files.go     the default environment and /etc/hosts; reading real files for Program.Files
//	initial_tree.go                   a real directory as the initial content of the disk
//	interruption_points.go            counting the points between statements, and delaying a goroutine at one
//	execution_path.go                 recording the interruption points that a process passes
//	test_run.go                       test binaries: delays, busy loops, and goroutines that can never continue
//	external_effects.go               test binaries: their effects outside the process
//	test_inputs.go                    test binaries: their inputs and their sources of variation
//	races.go                          -race: passes memory accesses to package races
//	file_trace.go, process_status.go  for failure traces: file operations; why a program does not respond
//	crash.go                          the invariant that no process panics or exits unexpectedly
//	inspect.go, goroutine_stacks.go   a host's files and blocked goroutines, for inspection and failure reports
//
// The package has a build constraint because it maps memory, which is not possible in WebAssembly.
package program
