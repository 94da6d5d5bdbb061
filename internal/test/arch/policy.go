//go:build !js && !wasip1

// Package arch enforces the architecture: which packages may import which,
// and what the deterministic packages may not contain. Its test runs as part of
// go test ./...
//
// # Reading order
//
//	policy.go                      the table of which packages may import which; the next files hold its rows
//	policy_store.go                core, httpnode, client and kvnode
//	policy_simulator.go            netsim, kvsim, stack and simulate
//	policy_checker.go              checker and judge
//	policy_try.go                  try
//	policy_support.go              shared helpers, examples, tools and test suites
//	policy_pure.go                 what pure code may use of the standard library, as data; the other files apply both
//	check.go                       checking a source tree against the policy; violations
//	load.go                        loading a source tree
//	imports.go                     the import rules
//	purity.go                      the rules for pure code, which must be deterministic; the next files add to them
//	purity_types.go                no floating-point or channel types
//	purity_pointer_format.go       no formatting of pointers with %p
//	purity_global_declarations.go  no package variables
//	purity_global_writes.go        no writes to the variables of any package
//
// It has a build constraint because it runs the go command, which WebAssembly cannot do.
package arch

import "slices"

// packagePolicy holds the rules for the packages that its pattern matches. Only the first matching entry of the table
// applies.
//
// Patterns are those of the go command: "x/..." is x and everything below it. A pattern that starts with "./" is
// relative to the module root. Any other names a third-party module or, in the field never, a standard package.
type packagePolicy struct {
	packages string

	// pure marks a package that must be deterministic. It may contain no source of nondeterminism, and may import only
	// the standard packages listed in pureStd and in the field std.
	pure bool

	// std lists the standard packages that a deterministic (pure) package may import in addition to pureStd. Packages
	// that are not pure may import the whole standard library.
	std []string

	// allow lists the packages outside the standard library that may be imported directly. except lists packages that
	// are forbidden even though they match allow.
	allow, except []string

	// testAllow lists the packages that test files may import in addition to those in allow and testLibraries.
	testAllow []string

	// never lists packages that may not be imported even indirectly.
	never []string
}

const (
	xxhash    = "github.com/cespare/xxhash/v2"
	siphash   = "github.com/dchest/siphash"
	porcupine = "github.com/anishathalye/porcupine"
	router    = "github.com/julienschmidt/httprouter"
	metrics   = "github.com/prometheus/client_golang/prometheus/..."
	pebble    = "github.com/cockroachdb/pebble/..."
	raft      = "go.etcd.io/raft/v3/..."
	protobuf  = "google.golang.org/protobuf/proto"
	s2        = "github.com/klauspost/compress/s2"
	wazero    = "github.com/tetratelabs/wazero/..."
)

var (
	// terminal lists the libraries that commands may use for their user interface.
	terminal = []string{
		"./internal/base/flaghelp",
		"github.com/spf13/cobra",
		"github.com/vbauerster/mpb/v8/...",
		"github.com/fatih/color",
		"golang.org/x/term",
	}

	testLibraries = []string{
		"pgregory.net/rapid",
		"./internal/test/seeded",
		"./internal/test/poll",
		"./internal/test/load",
		"./internal/test/faultnet",
		"./internal/test/inproc",
		"./internal/test/ports",
		"./internal/test/tier",
		"github.com/cockroachdb/datadriven",
		"github.com/google/go-cmp/cmp/...",
		porcupine,
		"go.uber.org/goleak",
	}

	// portable lists the packages that are forbidden in portable code, which must also run as WebAssembly.
	portable = []string{"./httpnode/...", "net/http", metrics, pebble, wazero}
)

// table holds all rows. Rows whose patterns overlap must be in the same part, with the narrower one first.
var table = slices.Concat(storePolicies, simulatorPolicies, checkerPolicies, tryPolicies, supportPolicies)
