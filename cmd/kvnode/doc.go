// Command kvnode runs a node of the store, or a whole store on one machine.
//
// # Reading order
//
//	main.go, root.go            exit codes and commands; version.go prints the release
//	settings.go                 the table of settings: a new setting is one row there
//	source.go, size.go          how a flag or a variable is read; units of bytes
//	node.go                     a single node, from its start to the signal that stops it
//	storage.go, memory.go       its data directory; the memory limit of its container
//	logging.go, debug.go        its log; its profiles
//	doors.go, makedoors.go      the files of a closed store, and the command that makes them; client.go adds a client
//	local.go, localdoors.go     --local: a store in one process, and its doors
//	processes.go                --local with disks: a process for each node (wake_unix.go, wake_other.go)
//	demo.go, tour.go, stops.go  the demo: its store, how it asks, what it asks
//	visitor.go                  how the commands below get into a node
//	status.go, table.go         kvnode status, and its table; healthcheck.go asks one node
//	backup.go, restore.go       a shard in a file; progress.go draws the bar
//	alone.go                    one backup to a file at a time (lock_unix.go, lock_other.go)
//	export.go, import.go        keys as JSON lines; endpoint.go asks the store, objects.go splits the input
//
// What a node does is in package httpnode, and what a store is in package core.
package main
