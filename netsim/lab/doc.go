// Package lab runs a system of state machines in simulated worlds and searches for seeds that make it fail.
//
// A Plan describes a system: its nodes, its clients' requests, and the properties that must hold always, eventually,
// and for the history that the clients observe. All tools work from that description:
//
//	system, err := lab.New(plan)                    // validate the plan
//	summary := lab.Sweep(ctx, system, …)            // run many seeds in parallel
//	capsule := lab.NewCapsule(system, &r)           // save a failed run as editable text
//	shrunk, err := lab.Shrink(capsule,…)            // reduce it to the faults and requests that matter
//	entries := lab.FindInevitablePoint(&capsule, …) // find when the failure became inevitable
//	found, _ := lab.SearchNearby(ctx, &capsule, …)  // after a fix, look for a similar run that still fails
//	explored := lab.Explore(ctx, …)                 // try every order of a few events
//
// Package netsimtest automates this in a Go test.
//
// # Reading order
//
//	plan.go, system.go               Plan and its defaults; the System interface
//	plan_generate.go                 the faults and requests of a seed
//	plan_class.go, plan_census.go    the class of a message; finding the classes at which to aim faults
//	case.go, result.go               the inputs of a run; verdicts and failures
//	outcome.go, histogram.go         counting responses; distributions of durations
//	run.go, plan_run.go              running any system; running a Plan, with its checks
//	plan_monitor.go                  watching, dropping and delaying the messages of a run
//	plan_watchdog.go                 detecting a machine that blocks
//	plan_client.go, plan_request.go  the clients of a Plan and their timeouts; requests as text
//	plan_typed_json.go               requests behind interfaces as text
//	liveness.go, progress.go         when requests must succeed; the default check for a system that stalls
//	plan_encode.go, plan_copy.go     the default encoding of messages for the digest; copying requests
//	sweep.go, pair_coverage.go       running many seeds; whether more seeds still add coverage
//	sweep_review.go                  per-run counters, and checks of a whole sweep
//	capsule.go, capsule_parse.go     writing and comparing capsules (replay files); parsing them
//	shrink.go, shrink_weaken.go      removing faults and requests from a failure; weakening the rest
//	shrink_search.go                 shrinking a storm, by searching for its failure again
//	nearby.go                        searching around a capsule that no longer fails
//	interrupts.go                    generating and shrinking goroutine interruptions
//	inevitable_failure.go            finding when a failure became inevitable
//	plan_trace.go, state_changes.go  the failure trace of a Plan; the changes of state in it
//	state_snapshot.go                reading a node's fields
//	state_compare.go                 comparing two such readings
//	value_format.go                  fields and messages as text
//	fault_text.go, node_activity.go  faults and node activity in failure traces
//	picture.go, inspect.go           rendering a run's timeline; showing its state at a given time
//	explore.go, plan_explore.go      exhaustive exploration of any system, and of a Plan
//	fuzz_case.go, determinism.go     cases from fuzzer input; detecting nondeterminism
//	registers.go, causal.go          history checks: linearizable registers; causal convergence
//	history.go                       calls, their outcomes, and the type of history checks
//	linearizability.go               the linearizability check for any model
//	linearizability_search.go        limiting porcupine's search to a budget of steps
//	linearizability_witness.go       finding the operations that conflict
//
// A system that needs more than a Plan offers can implement System directly.
package lab
