// Package serve runs a state machine of package netsim as a real process: with real timers, TCP between the nodes, a log
// on disk, and HTTP for clients. The machine needs no change.
//
//	func main() {
//		serve.Main(serve.Config[Msg]{Nodes: 3, Request: number, Answers: isResponse}, New)
//	}
//
// A program with its own flags or routes uses [Start] instead.
//
// # What the machine sees
//
// The process keeps the simulator's contract. The machine handles one event at a time. A message leaves only when the
// position that it waits for is durable, and a restart finds a prefix of the log that includes all durable records.
// Messages can be lost: a node drops them while a peer is unreachable or too slow, and if they are too large. A panic in
// the machine ends the process, and a failed write stops the node.
//
// As in a simulation, a client is a node with an ID above those of the servers, and has one request in flight. Any server
// may respond to it. The process keeps a pool of such clients, and each HTTP request borrows one.
//
// A few things differ from a simulation:
//
//   - The IDs of clients are large, and change at each start. Boot.Names lists only the servers.
//   - Clock.Mono has a different origin at each node.
//   - Boot.Crashed and Boot.Torn are nil, and Boot.Wiped is false: an empty directory is a first start.
//   - Outbox.Buggify and the other sources of faults return false, except for Outbox.DiskFull.
//
// # Security
//
// Peers are neither authenticated nor encrypted, and neither are the clients of [Main]. Both listen on the loopback
// unless an address names another host.
//
// # Reading order
//
//	main.go, config.go  the program and its settings
//	node.go             starting, calling and stopping a node
//	process.go          the loop that runs the machine
//	log.go              its log on disk
//	peers.go, json.go   the connections between nodes, and the default encoding of messages
//	clients.go          the pool of clients
//	handler.go          HTTP
package serve
