// Package on selects the active mutant.
//
// Deprecated: this package is an implementation detail of the mutation tests. It forwards the names of release 0.5.0
// and earlier to internal/tools/mutants/on, and gets no new ones.
package on

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/internal/tools/mutants/on"
)

// Variable is the environment variable that holds the number of the initially active mutant.
//
// Deprecated: see the package comment.
const Variable = on.Variable

// RecordingCoverage is the number of the active mutant after RecordCoverage.
//
// Deprecated: see the package comment.
const RecordingCoverage = on.RecordingCoverage

// Set turns a mutant on, and all others off.
//
// Deprecated: see the package comment.
func Set(mutant int) { on.Set(mutant) }

// RecordCoverage turns all mutants off and starts recording which of them are reached.
//
// Deprecated: see the package comment.
func RecordCoverage(mutants int) { on.RecordCoverage(mutants) }

// Reached reports, for each mutant, whether its code has run since RecordCoverage.
//
// Deprecated: see the package comment.
func Reached() []bool { return on.Reached() }

// Is reports whether a mutant is on.
//
// Deprecated: see the package comment.
func Is(mutant int) bool { return on.Is(mutant) }

// Or returns wrong if the mutant is on, and right otherwise.
//
// Deprecated: see the package comment.
func Or[T any](mutant int, right, wrong T) T { return on.Or(mutant, right, wrong) }

// Min returns the minimum, or the maximum if the mutant is on.
//
// Deprecated: see the package comment.
func Min[T cmp.Ordered](mutant int, a, b T) T { return on.Min(mutant, a, b) }

// Max returns the maximum, or the minimum if the mutant is on.
//
// Deprecated: see the package comment.
func Max[T cmp.Ordered](mutant int, a, b T) T { return on.Max(mutant, a, b) }

// Watching is the former name of RecordingCoverage.
//
// Deprecated: use RecordingCoverage.
const Watching = RecordingCoverage

// Watch is the former name of RecordCoverage.
//
// Deprecated: use RecordCoverage.
func Watch(mutants int) { RecordCoverage(mutants) }
