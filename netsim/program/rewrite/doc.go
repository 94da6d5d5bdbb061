// Package rewrite makes modules for wazero of the WebAssembly that Go's linker writes.
//
// The code does the same with its memory and calls the host in the same order, so a run is the same
// with it. It differs in three ways:
//
//   - It is faster. Jumps are branches, addresses on the stack are constant offsets, and accesses to
//     memory share their bounds checks. A function that this package does not understand keeps its shape.
//   - It comes in pieces. Module.Core has the functions that are likely to run, and Module.Part has
//     one more. So the others never need machine code.
//   - It ends. Loops and recursion count down between calls of the host, and trap at zero. A stack
//     has a limit, which is the same on each machine.
//
// # Reading order
//
//	module.go, binary.go   the sections of a module, and its initial data; numbers and lists
//	instruction.go         the code of a function as a list; works around wazero's miscompiled a&b > 0
//	link.go, helpers.go    Core and Part; the functions that they add
//	segments.go            how Go's assembler writes jumps, and how they are found again
//	frame.go, memory.go    a segment with constant offsets on the stack; bounds checks, copies and zeros
//	loops.go, flow.go      segments sorted into nested loops; written with branches
//	plain.go, fuel.go      a function that keeps its shape; the count of loops
//	depth.go               deep recursion, and its limit
package rewrite
