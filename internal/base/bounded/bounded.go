// Package bounded runs the linearizability checker porcupine with limits on its steps and its memory. It counts steps
// instead of time, so that a search ends at the same point on every machine.
package bounded

import "github.com/anishathalye/porcupine"

// Estimates of the memory that the linearizability checker porcupine allocates, in bytes.
const (
	bytesPerOperation = 640 // two entries in a slice that grows, two nodes of a list, a map, a stack
	bytesPerState     = 160 // an entry of its cache, without the set of operations
)

// Budget holds the number of steps and the bytes of memory that linearizability searches may still use. A porcupine
// model may subtract the cost of its own work from it.
type Budget struct {
	Steps, Bytes int64
}

// IsExceeded reports whether the budget has been exceeded.
func (b *Budget) IsExceeded() bool { return b.Steps < 0 || b.Bytes < 0 }

// CheckLinearizable reports whether history is linearizable under model. The result is meaningless if b.IsExceeded() is
// true afterwards. The model must have no Partition, since porcupine would search all parts concurrently.
//
// Each call of Model.Step costs one step of the budget. Each successful call also costs memory, because porcupine may
// keep a bit set with one bit per operation. That memory is returned to the budget when the search ends, unless the
// memory limit was exceeded.
func (b *Budget) CheckLinearizable(model porcupine.Model, history []porcupine.Operation) bool {
	held := int64(len(history)) * bytesPerOperation
	if b.Bytes -= held; b.IsExceeded() {
		return false
	}
	set := int64(len(history)+63) / 64 * 9 // the allocator rounds up by at most an eighth
	step := model.Step
	model.Step = func(state, input, output any) (bool, any) {
		if b.Steps--; b.IsExceeded() {
			return false, state
		}
		ok, next := step(state, input, output)
		if ok {
			held += bytesPerState + set
			b.Bytes -= bytesPerState + set
		}
		return ok, next
	}
	found := porcupine.CheckOperations(model, history)
	if b.Bytes >= 0 {
		b.Bytes += held
	}
	return found
}
