package record

import "github.com/sequitur-kv/sequitur/checker"

// Repeated is the former name of WithPossibleRetries.
//
// Deprecated: use WithPossibleRetries.
func Repeated(h checker.History, attempts int) checker.History {
	return WithPossibleRetries(h, attempts)
}
