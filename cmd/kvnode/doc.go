// Command kvnode runs a node of the store, or a whole store on one machine.
//
// # Reading order
//
//	main.go, root.go          the commands, and what they take from their surroundings
//	settings.go               every setting, as flag and as variable of the environment: a new one has its line there
//	node.go, storage.go       a node of its own: its directory, its signals
//	local.go, demo.go         a store on one machine; tour.go and stops.go are the tour of the demo
//	processes.go              the same with disks, as a process for each node
//	status.go, healthcheck.go what a running node says of itself
//	backup.go, restore.go     keys of a shard in a file; export.go and import.go do the same for people
//	doors.go, client.go       secrets and certificates; makedoors.go makes them
//
// What a node does is in package httpnode, and what a store is in package core.
package main
