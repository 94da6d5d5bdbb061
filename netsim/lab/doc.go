// Package lab runs a system of state machines in simulated worlds and searches for seeds that make it fail.
//
// A Plan describes a system: its nodes, its clients' requests, and the properties that must hold always, eventually,
// and for the history that the clients observe. All tools work from that description:
//
//	system, err := lab.New(plan)         // validate the plan
//	swept := lab.Sweep(ctx, system, …)   // run many seeds in parallel
//	capsule := lab.Record(system, &r)    // save a failed run as editable text
//	shrunk, err := lab.Shrink(capsule,…) // reduce it to the faults and requests that matter
//	decided := lab.Decided(&capsule, …)  // find when the failure became inevitable
//	explored := lab.Explore(ctx, …)      // try every order of a few events
//
// Package netsimtest automates this in a Go test.
//
// # Reading order
//
//	plan.go, system.go          Plan, its defaults and generated requests; the System interface
//	case.go, result.go          the inputs of a run; verdicts and failures
//	outcome.go, percentiles.go  counting responses; distributions of durations
//	run.go, plan_run.go         running any system; running a Plan, with its checks and failure trace
//	client.go, request.go       the clients of a Plan and their timeouts; requests as text
//	encode.go                   the default encoding of messages for the digest
//	sweep.go, coverage.go       running many seeds; whether more seeds still add coverage
//	review.go                   per-run counters, and checks of a whole sweep
//	known.go                    counting the failures that known defects cause
//	capsule.go, parse.go        writing and comparing capsules; parsing them
//	shrink.go, weaken.go        removing faults and requests from a failure; weakening the rest
//	interrupts.go               generating and shrinking goroutine interruptions
//	decided.go                  finding when a failure became inevitable
//	fault_text.go, activity.go  faults and node activity in failure traces
//	picture.go, inspect.go      rendering a run; showing its state at one moment
//	explore.go                  exhaustive exploration of any system; plan_explore.go of a Plan
//	compose.go                  cases from fuzzer input; detecting nondeterminism
//	registers.go, causal.go     history checks: linearizable registers; causal convergence
//	linearizability.go          History, and the check for any model; search.go bounds the search
//	deprecated.go               former names
//
// A system that needs more than a Plan offers can implement System directly.
package lab
