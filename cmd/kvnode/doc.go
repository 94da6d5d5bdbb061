// Command kvnode runs one node of a cluster, or a whole cluster on one machine.
//
// # Reading order
//
//	main.go, root_command.go    exit codes; the root command; help.go groups its flags; version.go is kvnode version
//	settings.go                 the table of a node's flags and environment variables
//	settings_parse.go           looking up and parsing flags and variables; byte_size.go parses units such as MiB
//	setting_mistakes.go         rejecting suspicious variables and values; setting_names.go finds misspelled names
//	removed_names.go            the errors for removed flags, variables and commands
//	run_node.go                 running a single node until SIGTERM or SIGINT
//	data_dir.go                 choosing and opening the data directory
//	memory_limit.go             the memory limits of the container (cgroup) and of the garbage collector
//	memory_cgo.go               the C allocator, which Pebble uses in builds with cgo; also memory_nocgo.go
//	logging.go, pprof.go        --log-format and --log-level, ignoring SIGHUP and SIGPIPE; pprof at --debug-address
//	security_settings.go        TLS and authentication settings, and the files in the security directory (--certs-dir)
//	generate_certs.go           kvnode certs, which generates certificates and secrets
//	generate_client_secret.go   kvnode client, which generates the secret of one client
//	local_cluster.go            --local, in one process if in memory; local_cluster_security.go adds --certs-dir
//	local_cluster_pipes.go      the in-memory connections of a large cluster in one process
//	local_cluster_processes.go  --local on disk: one process per node
//	local_cluster_directory.go  rejecting a directory that holds another local cluster
//	resume_process_unix.go      resuming a stopped node process so that it can exit (also resume_process_other.go)
//	demo.go                     kvnode demo; demo_steps.go has its steps, and demo_client.go sends and prints requests
//	node_client.go              how the commands below connect to a node: TLS, the secret, hints if access is denied
//	status.go                   kvnode status; status_table.go prints its table; healthcheck.go is kvnode healthcheck
//	status_problems.go          merging the problems that the nodes report
//	status_progress.go          the notes on lag, and on the progress of transfers and restores
//	status_target.go            choosing the node that kvnode status contacts first
//	member_commands.go          kvnode member, its list, and short names of members; member_add.go, member_remove.go
//	shard_commands.go           kvnode shard
//	cluster_change.go           previewing, starting and following their changes; admin_client.go chooses the node
//	backup.go, restore.go       kvnode backup and kvnode restore; progress_bar.go shows their progress
//	backup_directory.go         --keep: naming the backups in a directory, and deleting the old ones
//	backup_report.go            reporting a verified backup to the cluster
//	backup_fetch.go             the errors and the timeout of a download
//	backup_read.go              reading, validating and describing a backup file
//	restore_parts.go            --part, and the id by which the parts of a backup recognize each other
//	restore_records.go          converting backups to the records that a node imports
//	recover.go                  kvnode recover
//	verify.go                   kvnode verify
//	verify_disk.go              its check of each node's files
//	set_aside.go                kvnode set-aside
//	stopped_nodes.go            reading the directories of stopped nodes, for recover and backup --data-dir
//	snapshot.go                 downloading a snapshot of the cluster; snapshot_sorter.go sorts it in bounded memory
//	filelock.go                 the lock that allows one backup per file at a time (filelock_unix.go, filelock_other.go)
//	export.go, import.go        kvnode export and kvnode import; import_json_splitter.go splits the input into objects
//	export_source.go            exporting backups and directories; export_selection.go has --prefix and --keys
//	export_marks.go             writing the lines, with the marks by which an import notices that some are missing
//	export_continue.go          --continue
//	import_clock.go             the cluster's time, by which lines expire
//	import_lease.go             recognizing the leases that an import leaves out
//	import_effects.go           the effect of each line, with --dry-run and --skip-existing
//	import_window.go            the number of concurrent requests of an import
//	import_client.go            writing its entries with package client
//	import_expiry.go            recognizing a Unix time that is given as a time to live
//	usage.go                    kvnode usage; usage_listing.go fetches the keys
//	key_commands.go             kvnode get and list; key_writes.go has put, delete, add and touch; key_watch.go has watch
//	key_files.go                put --file and get --output; key_write_result.go has --previous and --print-revision
//	key_lock.go                 kvnode lock; key_lock_supervisor.go stops its command before the lease ends
//	process_tree.go             tracking the processes that the command starts
//	process_list_linux.go       reading the process table (also process_list_other.go)
//	process_group_unix.go       passing signals to the command, and suspending it (also process_group_other.go)
//	parent_death_linux.go       ending that command if kvnode is killed (also parent_death_other.go)
//	key_client.go               their flags and connection; key_session.go saves their session; key_output.go prints
package main
