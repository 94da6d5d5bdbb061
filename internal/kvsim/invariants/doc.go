// Package invariants is the white-box harness of the store's simulator. It provides nodes, client sessions and faults,
// and rules that inspect each step of a node as well as the responses to clients.
//
// The clients of this package send plain and conditional writes, reads, listings, watches and admin requests.
// Transactions, idempotency keys, counters, sets and leases are left to package mixed. Both use package shell.
//
// Rule names, JSON fields and some identifiers use older terms, which docs/glossary.md lists: a situation is a
// coverage probe, an excuse is an exemption from a rule, and a life is an incarnation of a node.
//
// # Reading order
//
// Scenarios, workloads and faults:
//
//	scenarios.go, modifiers.go  the scenario table; each row is a base plus modifiers
//	swarm.go                    the scenario that picks a random row and modifiers per seed
//	scenario.go, system.go      the Scenario type, and its adapter for package lab
//	operation.go                workload generation
//	operation_text.go           operations as capsule lines
//	variety.go, escape.go       unusual request shapes; escaping of keys and values
//	faults.go                   fault generation
//	initial_members.go          scenarios that remove or wipe the initial members
//	rolling_restart.go          rolling restarts
//	admin.go                    operators' requests
//	backups.go                  imports from backups
//	explore.go                  small scenarios for exhaustive exploration
//
// Running a seed:
//
//	runner.go, run.go           from a seed to its result
//	server.go, shell.go         a node: the core, plus the IO that httpnode does in production
//	waits.go                    a node's waiting requests
//	client.go, client_keys.go   a client, and its state about keys
//	tokens.go, condition.go     the tokens and conditions that clients send
//	arena.go                    the memory of network packets
//	audit.go                    the requests sent after the faults have ended
//	probes.go                   coverage probes that the harness detects
//
// Rules:
//
//	rule.go                     the rule type, and the hooks at which rules are checked
//	rule_state.go               the private state of rules
//	observe.go, check.go        detecting when each hook fires; running rules and handling violations
//	observe_forwards.go         tracking forwarded requests
//	rules_sessions.go           causality, tokens, correct responses, w=
//	rules_requests.go           exactly one timely response; forwarding
//	rules_conditions.go         conditional writes
//	rules_listings.go           listings and watches
//	rules_queries.go            cluster queries; invalid tokens
//	rules_expiry.go             times to live, wrong clocks, tombstones
//	rules_durability.go         crashes, write-ahead ordering, full disks and memory
//	rules_replication.go        dots, applied vectors, state transfers
//	rules_messages.go           receivers and rates of messages
//	rules_stops.go              rolling restarts, readiness
//	rules_backups.go            restores
//	rules_configuration.go      bootstrap, the configuration log
//	rules_admin.go              linearizability of admin requests
//	rules_members.go            joins, removals, deaths
//	rules_owners.go             reshards and handovers
//	removed_rules.go            the names of former rules, which capsules may still expect
//	cost.go                     profiling of rules
//	exemption.go                how a rule requests an exemption
//	exemption_table.go          the exemptions
//	exemption_causes.go         the observed causes that can justify an exemption
//
// Checks over a whole sweep:
//
//	review.go                   the review: exemptions, pairs and effort
//	pairs.go                    pairwise coverage of features and faults
//	effort.go, effort.txt       messages, retries and latencies; the last release's baseline
//
// State and checks shared by rules:
//
//	oracle.go, history.go       every write that was made; the history that clients observed
//	oracle_revealed.go          what delivered messages reveal about their senders
//	shard_log.go                the proposed and the committed writes of each shard's log
//	disk_records.go             a process's disk records
//	write_ahead.go              the outputs that must wait for them
//	write_ahead_log.go          the same for the logs of the shards
//	coverage.go                 comparisons of applied vectors
//	config_log.go               replay and fuzzing of the configuration log
//	config_reports.go           the members' reports in that log
//	lost_writes.go              lost writes and collected tombstones
//	duplicate_dots.go           writes that share a dot after a false sync
//	fault_impact.go             what the faults of a run have done
//	unrecoverable.go            faults beyond the store's guarantees
//
// Output:
//
//	trace.go, trace_reasons.go  the failure trace, and the explanation of each response
//	describe.go, stats.go       formatting helpers; statistics of a sweep
package invariants
