package lab

import (
	"testing"

	"github.com/anishathalye/porcupine"
)

// TestSearchOfParts checks that the parts of a history share one budget, which runs out deterministically.
func TestSearchOfParts(t *testing.T) {
	model := porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, _, output any) (bool, any) { return output == nil, state },
		Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
			parts := make([][]porcupine.Operation, 8)
			for _, o := range history {
				parts[o.Input.(int)] = append(parts[o.Input.(int)], o)
			}
			return parts
		},
	}
	var history []porcupine.Operation
	for i := range 800 {
		history = append(history, porcupine.Operation{ClientId: i % 8, Input: i % 8, Call: int64(i), Return: int64(i) + 8})
	}
	for budget, want := range map[int]Verdict{800: Holds, 799: Undecided} {
		for range 20 {
			if got := SearchLinearization(model, history, budget); got != want {
				t.Fatalf("with %d steps it %v, want %v", budget, got, want)
			}
		}
	}
	history[100].Output = "what no order explains"
	if got := SearchLinearization(model, history, 1<<20); got != Violated {
		t.Errorf("a bad history %v", got)
	}
}
