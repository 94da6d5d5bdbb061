// Package lab runs a system of state machines in simulated worlds and looks for the seed that breaks it.
//
// A Plan describes a system once: who its nodes are, what clients ask of them, and what must hold always, eventually
// and in what the clients saw. All tools work on that description:
//
//	system, err := lab.New(plan)         // the description, checked
//	swept := lab.Sweep(ctx, system, …)   // many seeds, on all processors
//	capsule := lab.Record(system, &r)    // a failed run as a text to keep and edit
//	shrunk, err := lab.Shrink(capsule,…) // the few faults and requests that matter
//	decided := lab.Decided(&capsule, …)  // since when it was bound to fail
//	explored := lab.Explore(ctx, …)      // every order of few events
//
// In a go test, package netsimtest does all of this by itself.
//
// # Reading order
//
//	plan.go, system.go       the description of a system, its defaults and drawn requests; what tools ask of any system
//	case.go, result.go       what decides a run; verdict and failure. outcome.go counts answers, spread.go percentiles
//	run.go, play.go          how a run of any system is played; the run of a Plan, with its rules and story
//	client.go, request.go    the clients of a Plan and their time-outs; a request as text; encode.go digests messages
//	sweep.go, ground.go      many seeds on workers, and their verdict; whether more seeds still show something new
//	review.go                what a system counts in each run, and its judgement of a whole sweep
//	capsule.go, parse.go     writing a capsule, and whether a replay differs; reading one
//	shrink.go, weaken.go     dropping faults and requests while the failure stays the same (first); making the rest weaker
//	interrupts.go            goroutines that are held back, drawn and shrunk
//	decided.go               since when a run was bound to fail, by trying other futures
//	words.go, deeds.go       a story's faults; what nodes tell in it. draw.go makes the picture, look.go serves inspect
//	explore.go, orders.go    every order of a few events: for any system; for a Plan
//	compose.go               cases from the bytes of a fuzzer; the first difference of two runs that should be equal
//	registers.go, causal.go  judges of a history: linearizable registers; causal convergence
//	linearizability.go       History, and the judge for any model; search.go looks for an order
//
// A system that needs more than a Plan offers implements System itself.
package lab
