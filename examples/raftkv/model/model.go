// Package model is the sequential specification of package raftkv. Both the simulated runs and the real processes are
// checked against it.
package model

import (
	"fmt"
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/examples/raftkv"
)

// Store describes each key as a register of its own.
var Store = porcupine.Model{
	Partition:         byKey,
	Init:              func() any { return "" },
	Step:              step,
	DescribeOperation: func(request, response any) string { return fmt.Sprintf("%v: %v", request, response) },
}

// step reports whether a key with the given value can give the response to the request, and returns its next value. The
// response is nil if the client got none.
func step(value, request, response any) (bool, any) {
	r, want := request.(raftkv.Message), raftkv.Message{Op: raftkv.Done, Value: value.(string)}
	switch {
	case r.Op == raftkv.Swap && r.Old != value:
		want.Op = raftkv.Mismatch
	case r.Op != raftkv.Get:
		want.Value = r.Value
	}
	got, known := response.(raftkv.Message)
	return !known || got.Op == want.Op && got.Value == want.Value, want.Value
}

func byKey(history []porcupine.Operation) (parts [][]porcupine.Operation) {
	all := map[string][]porcupine.Operation{}
	for _, o := range history {
		key := o.Input.(raftkv.Message).Key
		all[key] = append(all[key], o)
	}
	for _, key := range slices.Sorted(maps.Keys(all)) { // the order of a map would make runs differ
		parts = append(parts, all[key])
	}
	return parts
}
