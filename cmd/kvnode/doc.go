// Command kvnode runs one node of a cluster, or a whole cluster on one machine.
//
// # Reading order
//
//	main.go, root.go          exit codes; the root command; help.go groups its flags; version.go is kvnode version
//	settings.go               every flag and variable of a node, one row each
//	settings_parse.go         looking up and parsing flags and variables; size.go parses units such as MiB
//	aliases.go                the older names of flags, variables and commands, which still work
//	node.go                   running a single node until SIGTERM or SIGINT
//	storage.go, memory.go     the data directory; the memory limits of the container (cgroup) and the garbage collector
//	logging.go, debug.go      --log-format and --log-level, ignoring SIGHUP and SIGPIPE; pprof at --debug-address
//	security.go               TLS and authentication settings, and the files in the security directory (--certs-dir)
//	security_generate.go      kvnode certs, which generates certificates and secrets; client_secret.go is kvnode client
//	local.go                  --local: a cluster in one process; security_local.go handles --local with --certs-dir
//	local_processes.go        --local with --data-dir: one process per node (resume_unix.go, resume_other.go)
//	demo.go                   kvnode demo; demo_steps.go has its steps, and demo_client.go sends and prints requests
//	node_client.go            how the commands below connect to a node: TLS, the secret, hints after a denial
//	status.go                 kvnode status; status_table.go prints its table; healthcheck.go is kvnode healthcheck
//	backup.go, restore.go     kvnode backup and kvnode restore; progress.go shows the progress bar
//	filelock.go               the lock that allows one backup to a file at a time (filelock_unix.go, filelock_other.go)
//	export.go, import.go      kvnode export and kvnode import; import_split.go splits the input into JSON objects
//	endpoint.go               sending and retrying the requests of export and import
package main
