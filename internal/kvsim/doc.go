// Package kvsim joins the core of the store to the simulated world of netsim: nodes, client
// sessions, faults, and the rules that judge them. A run is a pure function of scenario and seed.
//
// # Reading order
//
// What happens:
//
//	scenarios.go, additions.go  the table: a scenario is one row, a base with additions
//	swarm.go                    the scenario in which each seed draws a row and additions
//	scenario.go, system.go      what a row comes to, and how package lab takes it
//	operation.go, request.go    the workload that a seed draws; an operation as a line of a capsule
//	variety.go, spelling.go     all shapes of requests; keys of any bytes as words
//	deeds.go, deeds_text.go     writes with ids and of several keys, counters, sets and leases; their words
//	faults.go, founders.go      the faults that a seed draws; the plans that take founders away
//	turns.go                    stops in turns, and how long a run is in order
//	administration.go           the requests of operators
//	backups.go                  what nodes import
//	explore.go                  the small worlds of which every order is tried
//
// A run:
//
//	runner.go, run.go           from a seed to its result
//	server.go, shell.go         a node: the core, and what httpnode does around it
//	pages.go, waits.go          the pages that a node makes; the requests that wait there
//	client.go, knowledge.go     a session; what it knows of keys
//	tokens.go, condition.go     the tokens that it sends; its conditions, and what they mean
//	packet.go, arena.go         what travels, and its memory
//	audit.go                    the questions to a store that has healed
//	situations.go               rare events that only the harness sees
//
// What must hold:
//
//	rule.go                     a rule is one value; the moments at which rules look
//	memory.go                   what rules remember
//	observe.go, judge.go        when those moments come; what follows from a breach
//	rules_sessions.go           causality, tokens, true answers, w=
//	rules_requests.go           one answer in time; forwards
//	rules_conditions.go         conditional writes and leases
//	rules_deeds.go              writes of several keys are whole in every view
//	rules_once.go               ids, counters, sets and the leases of clients
//	rules_listings.go           pages and subscribers
//	rules_questions.go          questions about the store; wrong tokens
//	rules_expiry.go             times to live, wrong clocks, tombstones
//	rules_durability.go         crashes, the order of writing, full disks and memory
//	rules_replication.go        dots, coverage, copies
//	rules_messages.go           encoding, purpose, and how often nodes ask
//	rules_stops.go              stops in turns, readiness
//	rules_backups.go            restores
//	rules_configuration.go      forming, the configuration log, administrative requests
//	rules_members.go            joins, deletions, deaths
//	rules_owners.go             reshards and handovers
//	rules_timing.go             prompt answers; time-outs that are neither cut short nor overrun
//	rules_duties.go             steps of the protocol that a second way would hide: repeats, handovers
//	rules_excuses.go            losses, refusals, doubts and suspicions have a cause in the run
//	cost.go                     the time that each rule takes
//	excuse.go, excuses.go       how a rule asks for an excuse; the table of them
//	excuses_deeds.go            those of deeds
//	grounds.go                  what the steps of a run show that an excuse may rest on
//
// What a whole sweep shows:
//
//	review.go                   the three chapters: excuses, and
//	pairs.go                    which features have met each other, and which faults
//	effort.go, effort.txt       messages, tries and times; those of the last release
//
// The evidence that rules share:
//
//	shadow.go, history.go       every write that was made; what the sessions saw
//	books.go, made.go           what clients saw of deeds; the versions that their steps made
//	ledger.go, cover.go         the records of a process; comparisons of coverage
//	entries.go, reports.go      the configuration log entry by entry, also made up; what its reports say
//	losses.go, namesakes.go     writes that count no more; two writes with one dot
//	ruin.go                     faults beyond what the store promises to survive
//	damage.go                   damaged and senseless messages
//	administration_judge.go, administration_model.go, administration_search.go
//	                            whether the requests of operators are linearizable
//
// What people read:
//
//	story.go, explaining.go     a run in sentences; why an answer was given
//	words.go, stats.go          the words for that; the figures of a sweep
package kvsim
