// Package invariants is the plain workload of package harness, with its scenarios and its own rules. Its clients send
// plain and conditional writes, reads, listings, watches and admin requests. Each PUT or DELETE is one write, so its
// rules can compare every response with the record of writes. Transactions, idempotency keys, counters, sets and leases
// are left to package mixed.
//
// # Reading order
//
// Scenarios and operations:
//
//	scenarios.go, modifiers.go  the scenario table; each row is a base plus modifiers
//	swarm.go                    the scenario that picks a random row and modifiers per seed
//	scenario.go, system.go      the Scenario type, and its adapter for package lab
//	operation.go                workload generation
//	operation_text.go           operations as capsule lines
//	variety.go, escape.go       unusual request shapes; escaping of keys and values
//	explore.go                  small scenarios for exhaustive exploration
//
// Running a seed:
//
//	runner.go, run.go           from a seed to its result
//	client.go, client_keys.go   a client, and its state about keys
//	tokens.go, condition.go     the tokens and conditions that clients send
//	audit.go                    the requests sent after the faults have ended
//	history.go                  the history that clients observed
//
// Rules:
//
//	rule.go                     how these rules join those of the other layers
//	rules_sessions.go           causality, tokens, correct responses
//	rules_requests.go           late writes
//	rules_conditions.go         conditional writes
//	rules_listings.go           listings and watches
//	rules_queries.go            cluster queries; invalid tokens
//	rules_expiry.go             times to live, wrong clocks
//	rules_availability.go       service while a disk hangs, and during rolling restarts
//	rules_convergence.go        the final contents of the replicas
//	rules_audit.go              the responses to the audit
//	cost.go                     profiling of rules
//
// Checks over a whole sweep:
//
//	review.go                   the review: exemptions, pairs and effort
//	pairs.go                    pairwise coverage of features and faults
//	effort.go, effort.txt       messages, retries and latencies; the last release's baseline
//
// Output:
//
//	trace.go, trace_reasons.go  the failure trace, and the explanation of each response
//	describe.go, stats.go       formatting helpers; statistics of a sweep
//
// Capsules of earlier releases:
//
//	removed_rules.go            the names of former rules, which they may still expect
//	released_scenarios.go       former scenarios with transactions
//	released_requests.go        the requests of those scenarios
package invariants
