// Package health judges the links and disks of a cluster from one node's point of view, and finds routes around bad
// links (SPEC §4). It has no IO, clocks or goroutines.
//
// Each node measures its inbound links and its own disk, and reports any problems in its heartbeats. From these reports
// every node learns the graph of the links that work in both directions, and relays its messages along that graph. A
// partial partition thus becomes either a connected cluster or a clean partition, and the protocols above need to
// handle only those two cases.
//
// # Reading order
//
//	monitor.go     Monitor: its inputs, and this node's report
//	link.go        the quality of one link
//	disk.go        the latency of this node's disk
//	routes.go      the best route to each member
//	impairment.go  the impairment of each member
package health
