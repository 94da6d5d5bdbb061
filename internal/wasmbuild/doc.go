//go:build !js && !wasip1

// Package wasmbuild builds ordinary Go programs as WebAssembly for netsim/program to run.
//
// It runs go build for GOOS=wasip1 with an overlay that replaces a few lines of the standard library, so that TCP,
// syncs and goroutine scheduling come from the simulated world. The Go installation is not modified.
//
// It supports the same setups as go build: vendoring, go.work, and modules of any age. The user's go.mod, go.sum and
// go.work are not modified either. A module that needs patches is copied to the user's cache directory, and the copy
// replaces it for this build.
//
// # Reading order
//
//	compile.go, build.go       Program and Tests; running go build, and retrying with Linux files if it fails
//	goflags.go                 the flags in GOFLAGS that the build must interpret
//	list_packages.go           listing a program's packages and modules
//	build_errors.go            diagnosing a failed build, and comparing it with a native build
//	syntax_locator.go          selecting a syntax node by declaration and structure
//	syntax_edit.go             rewriting a syntax node without changing line numbers
//	stdlib_edits.go            the edits of the standard library. The code that they call is in std/:
//	                           errors (Linux's messages), net, os, poll, runtime (scheduling), signal, testing, race
//	machine_edits.go           the edits for signals, pipes, time zones and Unix sockets
//	effect_edits.go            the edits that report the effects of a test outside its process
//	test_edits.go              the edits for test binaries only: interruption points in libraries, loaded time zones
//	variation_edits.go         those that report the inputs of a test and its sources of variation
//	overlay.go                 applies the edits to the installed Go, and caches the overlay
//	linux.go, linux_stubs.go   finding the Linux declarations that a package lacks; generating constants and stubs
//	linux_port.go              building a package from its Linux files
//	linux_goos.go              replacing runtime.GOOS with "linux" in the main module of a test
//	gomod.go, vendor.go        the go.mod or go.work of the build, and files that the user adds; vendored modules
//	module_copy.go             creating patched copies of modules
//	module_patches.go          the patches for SQLite, bbolt, bcrypt and others; their files are in modules/
//	pinned_modules.go          the pinned versions of golang.org/x/sys and SQLite
//	instrument_source.go       inserts an interruption point before each statement of the user's source
//	race.go, race_compiler.go  -race, and a compiler that allows it for WebAssembly
//
// The package has a build constraint because it runs the go command, which is not possible in WebAssembly.
package wasmbuild
