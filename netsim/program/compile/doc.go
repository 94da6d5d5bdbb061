//go:build !js && !wasip1

// Package compile makes WebAssembly of ordinary Go programs, for netsim/program to run.
//
// It is go build for GOOS=wasip1 with an overlay: a few lines of the standard library are
// replaced, so that TCP, syncs and the order of goroutines come from the simulated world. No signal
// reaches a program: package signal waits for ever. The installed Go is not touched.
//
// # Reading order
//
//	compile.go, build.go      Program and Tests; go build, again as for Linux if it fails, and why it failed in words
//	change.go                 each replaced line of the standard library. The code that these lines call is in std/:
//	                          errors (Linux's texts), net, os, poll, runtime (scheduling), signal, testing, race
//	overlay.go                applies the changes, each exactly once, to the installed Go, and caches the overlay
//	linux.go, borrow.go       which names of Linux a package lacks; their generated constants and failing functions
//	gomod.go, module.go       go.mod, vendor and the user's added files; the copies of modules that are changed
//	port.go, helped.go        a package gets its Linux files, without assembly; patches for SQLite, bbolt, Pebble (modules/)
//	points.go                 inserts a call before each statement, where a goroutine can be interrupted
//	race.go, racecompiler.go  -race, and a compiler that allows it for WebAssembly
//
// It has a build constraint because it runs the go command, which WebAssembly cannot.
package compile
