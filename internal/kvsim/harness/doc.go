// Package harness runs a cluster of the store in the simulator, under any Workload. It provides the nodes, the faults
// and the operators, keeps a record of every request and write, and calls rules at its hooks.
//
// A run has three layers of checks. Package noderules reads steps, records, messages and configurations. Package
// writerules also reads the record of writes. The workload, in package invariants or mixed, checks the responses. This
// package and the first two layers know no workload. They read the exported fields of Run and Server, which only this
// package may change, unless a field's comment says otherwise.
//
// Some identifiers use older terms: a situation is a coverage probe, an excuse is an exemption from a rule, and a life
// is an incarnation of a node.
//
// # Reading order
//
// Clusters, faults and operators:
//
//	cluster.go, modifiers.go         the Cluster type, and what can be added to it
//	tier.go                          the contract of a run, and the faults that it admits
//	service.go, loss_budget.go       the limits of the tiers Service and Safety
//	remedy.go, forked_log.go         when the operator gives a cluster up after a disaster
//	faults.go, disaster_faults.go    fault generation
//	storm.go                         dense patterns of faults, aimed at messages and probes
//	rare_branches.go                 forcing the actions that timers and limits usually delay
//	record_budget.go                 exhausting the budget of idempotency records
//	cold_values.go, read_faults.go   the budget for values; hung reads and damaged records
//	unreadable_values.go             the values that no replica can read
//	initial_members.go               removing or wiping the initial members
//	rolling_restart.go               rolling restarts
//	upgrade.go                       upgrades of a migrated configuration
//	auto_replace.go                  dead members that the cluster replaces by itself
//	admin.go, admin_text.go          admin requests, and their syntax in capsules
//	operator.go                      a client that sends only those
//	scaling.go                       requests and losses in a cluster with a replica count
//	backups.go                       imports from backups
//	backup_parts.go                  wrong parts of a snapshot, and the operator's remedies
//
// Running a case:
//
//	run.go                           the state of a run, and the interface to its workload
//	server.go, shell.go              a node: the core, plus the IO that httpnode does in production
//	server_requests.go, waits.go     a node's requests, and those that wait
//	loads.go, readable_records.go    a node's loads of cold values, and the records that they read
//	clocks.go                        a node's monotonic clock, and the time of the simulation
//	wrong_clocks.go                  the faults of wall clocks
//	call.go                          the record of a request
//	arena.go                         the memory of network packets
//	probes.go                        coverage probes that the harness detects
//	effort.go, trace.go              the work done; the failure trace
//
// Calling rules:
//
//	rule.go, rule_groups.go          the Rule type and its hooks; the order of rules
//	rule_state.go                    the private state of rules
//	observe.go, check.go             detecting when each hook fires; running rules and handling violations
//	exemption.go                     how a rule requests an exemption
//	exemption_table.go               the exemptions
//	exemption_causes.go              the observed causes that can justify one
//
// The facts that rules read:
//
//	knowledge.go, observe_writes.go  the record of writes, and how it is kept
//	knowledge_revealed.go            what delivered messages reveal about their senders
//	observe_forwards.go              forwarded requests
//	shard_log.go, entry_copies.go    the proposed and the committed writes of each shard's log; their disk records
//	disk_records.go                  a process's disk records
//	coverage.go                      comparisons of applied vectors
//	config_log.go, admin_log.go      replay and fuzzing of the configuration log; its decisions
//	lost_writes.go                   lost writes and collected tombstones
//	deferrals.go                     the deferrals that a node has received
//	rollback.go                      putting an earlier image of a disk back
//	fault_impact.go                  what the faults of a run have done
//	missing_volumes.go               nodes that run without their volumes, and the losses that the operator accepts
//	lost_nodes.go                    nodes that are dead, or have lost their data
package harness
