package record

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// WithPossibleRetries returns a copy of h that accounts for a client library that silently retries, and may have sent
// each write or transaction up to attempts times. Each earlier attempt becomes an indeterminate write before the
// recorded one. It has the same version, or none if the write has both a Value and a version.
//
// Appends, and transactions that contain one, are not repeated: a list that contains an element twice is always a
// violation.
func WithPossibleRetries(h checker.History, attempts int) checker.History {
	if attempts <= 1 {
		return h
	}
	number := 0
	for i := range h.Operations {
		number = max(number, h.Operations[i].Transaction)
	}
	next := func() int { number++; return number }

	recorded := slices.Clone(h.Operations)
	before := make(map[int][]checker.Operation) // by the first operation of a transaction
	for _, indices := range h.Transactions() {
		last := make([]checker.Operation, len(indices))
		for i, index := range indices {
			last[i] = recorded[index]
		}
		if earlier := earlierAttempts(last, attempts, next); len(earlier) > 0 {
			before[indices[0]] = slices.Concat(earlier...)
		}
		for i, index := range indices {
			recorded[index] = last[i]
		}
	}
	h.Operations, h.Exact = nil, false
	for i := range recorded {
		h.Operations = append(append(h.Operations, before[i]...), recorded[i])
	}
	return h
}

// earlierAttempts returns the writes of all attempts before the last one. next supplies the numbers of the repeated
// transactions.
//
// Appends are not repeated, since a list that contains an element twice is always a violation. But if the last attempt
// failed, an earlier one may have succeeded, so its operations become indeterminate.
func earlierAttempts(last []checker.Operation, attempts int, next func() int) [][]checker.Operation {
	if attempts <= 1 {
		return nil
	}
	if slices.ContainsFunc(last, func(op checker.Operation) bool { return op.Kind == checker.Append }) {
		for i := range last {
			if last[i].Outcome == checker.Failed {
				last[i].Outcome = checker.Indeterminate
			}
		}
		return nil
	}
	var writes []checker.Operation
	for _, op := range last {
		if !op.Kind.Writes() {
			continue
		}
		op.Outcome, op.Token, op.Stamp, op.Note = checker.Indeterminate, "", checker.Stamp{}, "an earlier attempt"
		if op.Value != "" {
			op.Version = "" // the store assigns each attempt a different version
		}
		writes = append(writes, op)
	}
	if len(writes) == 0 {
		return nil
	}
	earlier := make([][]checker.Operation, attempts-1)
	for i := range earlier {
		earlier[i] = slices.Clone(writes)
		if writes[0].Transaction != 0 {
			number := next()
			for j := range writes {
				earlier[i][j].Transaction = number
			}
		}
	}
	return earlier
}
