// Command kvnode runs a node of the store, or a whole store on one machine.
//
// # Reading order
//
//	main.go, root.go            exit codes; the commands and their help; version.go prints the release
//	settings.go                 every flag and variable of a node: a new setting is one row there
//	source.go, size.go          a flag beats a variable, quotes are dropped, values are parsed; units such as MiB
//	node.go                     a single node, from its start to SIGTERM or SIGINT; a second signal ends it at once
//	storage.go, memory.go       the default --data-dir; the memory limit of the container (cgroup), and of Go's collector
//	logging.go, debug.go        --log-format, --log-level, SIGHUP and SIGPIPE are ignored; pprof at --debug-address
//	doors.go, makedoors.go      the files in --doors; kvnode doors makes and renews them; client.go is kvnode client
//	local.go, localdoors.go     --local: a store in one process, and what it prints; --local with --doors
//	processes.go                --local with disks: a process for each node (wake_unix.go, wake_other.go)
//	demo.go, tour.go, stops.go  kvnode demo: its store and ports; how it asks and prints; the steps that it shows
//	visitor.go                  how the commands below get into a node: TLS, the secret, advice after a denial
//	status.go, table.go         kvnode status: asking all members; its table. healthcheck.go is kvnode healthcheck
//	backup.go, restore.go       kvnode backup, which verifies its file; kvnode restore; progress.go draws the bar
//	alone.go                    the lock that allows one backup to a file at a time (lock_unix.go, lock_other.go)
//	export.go, import.go        kvnode export, and continuing one; kvnode import (objects.go splits its input into JSON
//	                            objects); endpoint.go sends the requests of both, and retries them
package main
