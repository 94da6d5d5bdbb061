//go:build !js && !wasip1

// Package compile makes WebAssembly of ordinary Go programs, for netsim/program to run.
//
// It is go build for GOOS=wasip1 with an overlay: a few lines of the standard library are
// replaced, so that TCP, syncs and the order of goroutines come from the simulated world. No signal
// reaches a program: package signal waits for ever. The installed Go is not touched.
//
// It builds what go build builds: with vendor, with go.work, and with modules of any age. The go.mod, go.sum and go.work of
// the user are not touched either. A module that needs changes is copied to the cache directory of the user, and the copy
// replaces it for this build.
//
// # Reading order
//
//	compile.go, build.go      Program and Tests; go build, again as for Linux if it fails
//	list.go, failure.go       the packages and modules of a program; why a build has failed, and whether go build fails as well
//	locate.go, edit.go        select a syntax node by declaration and structure; rewrite it and keep the line numbers
//	change.go                 the edits of the standard library. The code that they call is in std/:
//	                          errors (Linux's texts), net, os, poll, runtime (scheduling), signal, testing, race
//	overlay.go                applies the edits to the installed Go, and caches the overlay
//	linux.go, borrow.go       which names of Linux a package lacks; their generated constants and failing functions
//	gomod.go, vendor.go       the go.mod or go.work of the build, and the user's added files; vendored modules
//	module.go, pinned.go      the copies of modules that are changed; the versions of golang.org/x/sys and SQLite that all share
//	port.go, helped.go        a package gets its Linux files, without assembly; edits for SQLite, bbolt, bcrypt (modules/)
//	points.go                 inserts a call before each statement, where a goroutine can be interrupted
//	race.go, racecompiler.go  -race, and a compiler that allows it for WebAssembly
//
// It has a build constraint because it runs the go command, which WebAssembly cannot.
package compile
