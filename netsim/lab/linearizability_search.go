package lab

import (
	"math"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// SearchLinearization looks for a linearization of a history under a model. It is limited by a budget of steps rather
// than by time, so that the verdict is the same on every machine, and returns Undecided if the budget runs out. The
// parts from Model.Partition are searched in sequence and share the budget.
func SearchLinearization(model porcupine.Model, history []porcupine.Operation, budget int) Verdict {
	left := bounded.Budget{Steps: int64(budget), Bytes: math.MaxInt64}
	parts := [][]porcupine.Operation{history}
	if model.Partition != nil {
		parts = model.Partition(history)
		model.Partition = nil // porcupine would search them all at the same time
	}
	for _, part := range parts {
		switch found := left.CheckLinearizable(model, part); {
		case left.IsExceeded():
			return Undecided
		case !found:
			return Violated
		}
	}
	return Holds
}
