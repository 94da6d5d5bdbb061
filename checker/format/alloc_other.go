//go:build !linux

package format

import "github.com/sequitur-kv/sequitur/checker"

// allocOperations returns an empty slice for n operations.
func allocOperations(n int) []checker.Operation { return make([]checker.Operation, 0, n) }
