// Package rewrite transforms the WebAssembly that Go's linker writes into modules for wazero.
//
// The rewritten code has the same effects on memory and calls the host in the same order, so it produces the same
// runs. It differs in three ways:
//
//   - It is faster. Jumps become direct branches, stack addresses become constant offsets, and memory accesses share
//     bounds checks. A function that this package does not understand keeps its structure.
//   - It is split. A core module has the functions that are likely to run, and every other function gets a module of
//     its own (a "part"), so unused functions are never compiled to machine code.
//   - It terminates. Loops and recursion consume fuel between host calls, and trap when it runs out. Stacks have a
//     limit that is the same on every platform.
//
// # Reading order
//
//	parse_module.go, binary.go     a module's sections and initial data; integer and vector encodings
//	instruction.go                 a function's code as a list; works around wazero's miscompiled a&b > 0
//	core_and_parts.go, helpers.go  splitting a program into modules; the helper functions that they contain
//	segments.go                    how Go's assembler encodes jumps, and how they are recovered
//	stack_frame.go                 turning stack addresses into constant offsets within a segment
//	bounds_checks.go               sharing bounds checks between memory accesses; copying and zeroing
//	loops.go, emit_branches.go     sorting segments into nested loops; emitting them with branches
//	unoptimized.go                 functions that keep their structure
//	fuel.go, stack_depth.go        stopping endless loops and recursion; deep recursion, and its limit
package rewrite
