// Package rewrite transforms the WebAssembly that Go's linker writes into modules for wazero.
//
// The rewritten code has the same effects on memory and calls the host in the same order, so it produces the same
// runs. It differs in three ways:
//
//   - It is faster. Jumps become direct branches, stack addresses become constant offsets, and memory accesses share
//     bounds checks. A function that this package does not understand keeps its structure.
//   - It is split. Module.Core has the functions that are likely to run, and each Module.Part has one more, so unused
//     functions are never compiled to machine code.
//   - It terminates. Loops and recursion consume fuel between host calls, and trap when it runs out. Stacks have a
//     limit that is the same on every platform.
//
// # Reading order
//
//	module.go, binary.go   a module's sections and initial data; integer and vector encodings
//	instruction.go         a function's code as a list; works around wazero's miscompiled a&b > 0
//	link.go, helpers.go    Core and Part; the helper functions that they add
//	segments.go            how Go's assembler encodes jumps, and how they are recovered
//	frame.go, memory.go    constant stack offsets within a segment; bounds checks, copying and zeroing
//	loops.go, flow.go      sorting segments into nested loops; emitting them with branches
//	plain.go, fuel.go      functions that keep their structure; fuel for loops and recursion
//	depth.go               deep recursion, and its limit
package rewrite
