// Package lab runs a system of state machines in simulated worlds and looks for
// the seed that breaks it.
//
// A Plan describes a system once: who its nodes are, what clients ask of them, and
// what must hold always, eventually and in what the clients saw. All tools work on
// that description:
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
//	plan.go, system.go       the description of a system; what the tools ask of any system
//	case.go, result.go       what decides a run; what it comes to (outcome.go, spread.go)
//	run.go, play.go          how a run is played, for any system and for a Plan
//	client.go, request.go    the clients of a Plan, and their requests; encode.go digests messages
//	sweep.go, ground.go      many seeds; whether more seeds still show something new
//	capsule.go, parse.go     a run as text, written and read
//	shrink.go, weaken.go     making a failure small while it stays the same failure (first)
//	interrupts.go            goroutines that are held back, drawn and shrunk
//	decided.go               since when a run was bound to fail
//	words.go, deeds.go       the story of a run; draw.go makes its picture, look.go stops it to look inside
//	explore.go, orders.go    every order of a few events
//	compose.go               cases from the bytes of a fuzzer; the first difference of two runs
//	registers.go, causal.go  judges of a history: linearizable registers; causal convergence
//	linearizability.go       the judge for any model; search.go looks for an order
//
// A system that needs more than a Plan offers implements System itself.
package lab
