// Package bounded runs porcupine within a budget of steps and of memory. It counts work, not time,
// so that a search ends at the same step on every machine.
package bounded

import "github.com/anishathalye/porcupine"

// Estimated allocations of porcupine, in bytes.
const (
	bytesPerOperation = 640 // two entries in a slice that grows, two nodes of a list, a map, a stack
	bytesPerState     = 160 // an entry of its cache, without the set of operations
)

// Budget is the remaining steps and memory for searches. A model may charge its own work to it.
type Budget struct {
	Steps, Bytes int64
}

// Spent reports whether the budget has been exceeded.
func (b *Budget) Spent() bool { return b.Steps < 0 || b.Bytes < 0 }

// Search reports whether the model accepts some order of the history. The result is meaningless if the budget is
// spent afterwards. The model must have no Partition, since porcupine would search all parts concurrently.
//
// Each call of Model.Step costs a step. For each one that succeeds, porcupine may keep a set with a bit for every
// operation of the history. That memory is returned to the budget when the search ends, unless the memory limit was
// exceeded.
func (b *Budget) Search(model porcupine.Model, history []porcupine.Operation) bool {
	held := int64(len(history)) * bytesPerOperation
	if b.Bytes -= held; b.Spent() {
		return false
	}
	set := int64(len(history)+63) / 64 * 9 // the allocator rounds up by at most an eighth
	step := model.Step
	model.Step = func(state, input, output any) (bool, any) {
		if b.Steps--; b.Spent() {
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
