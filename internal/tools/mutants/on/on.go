// Package on selects the active mutant. It is imported only by the instrumented copy of the code and by the mutation
// tools.
package on

import (
	"cmp"
	"os"
	"strconv"
)

// Variable is the environment variable that holds the number of the initially active mutant.
const Variable = "PLANTED_MUTANT"

// RecordingCoverage is a special value for the number of the active mutant, set by RecordCoverage. It means that no
// mutant is active, and that coverage is being recorded for Reached.
const RecordingCoverage = -1

var (
	active, _ = strconv.Atoi(os.Getenv(Variable)) // 0 means that no mutant is active
	reached   []bool
)

// Set turns a mutant on, and all others off.
func Set(mutant int) { active = mutant }

// RecordCoverage turns all mutants off and starts recording which of them are reached.
func RecordCoverage(mutants int) { active, reached = RecordingCoverage, make([]bool, mutants+1) }

// Reached reports, for each mutant, whether its code has run since RecordCoverage.
func Reached() []bool { return reached }

// Is reports whether a mutant is on.
func Is(mutant int) bool { return active == mutant || active < 0 && markReached(mutant) }

func markReached(mutant int) bool {
	reached[mutant] = true
	return false
}

// Observe marks a mutant as reached if coverage is being recorded and triggers returns true or panics. It always
// returns false.
func Observe(mutant int, triggers func() bool) bool {
	if active < 0 && !reached[mutant] {
		observe(mutant, triggers)
	}
	return false
}

func observe(mutant int, triggers func() bool) {
	active = 0 // the run itself does not reach the code that triggers calls
	defer func() {
		active = RecordingCoverage
		if recover() != nil {
			reached[mutant] = true
		}
	}()
	reached[mutant] = triggers()
}

// Or returns wrong if the mutant is on, and right otherwise.
func Or[T any](mutant int, right, wrong T) T {
	if Is(mutant) {
		return wrong
	}
	return right
}

// Min returns the minimum, or the maximum if the mutant is on.
func Min[T cmp.Ordered](mutant int, a, b T) T { return Or(mutant, min(a, b), max(a, b)) }

// Max returns the maximum, or the minimum if the mutant is on.
func Max[T cmp.Ordered](mutant int, a, b T) T { return Or(mutant, max(a, b), min(a, b)) }
