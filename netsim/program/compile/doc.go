//go:build !js && !wasip1

// Package compile makes WebAssembly of ordinary Go programs, for netsim/program to run.
//
// It is go build for GOOS=wasip1 with an overlay: a few lines of the standard library are
// replaced, so that TCP, syncs and the order of goroutines come from the simulated world. No signal
// reaches a program: package signal waits for ever. The installed Go is not touched.
//
// # Reading order
//
//	compile.go, build.go      Program and Tests; go build, which builds a package as for Linux if it has to
//	overlay.go, change.go     the overlay; the replaced lines, each of which must be found exactly once
//	linux.go, borrow.go       the names that package syscall has on Linux
//	gomod.go, module.go       the modules of a build, and the copies of those that are changed
//	port.go, helped.go        modules that know no WebAssembly; what some of them lack
//	points.go                 a call before each statement, where a goroutine can be interrupted
//	race.go, racecompiler.go  -race, and a compiler that allows it for WebAssembly
//
// It has a build constraint because it runs the go command, which WebAssembly cannot.
package compile
