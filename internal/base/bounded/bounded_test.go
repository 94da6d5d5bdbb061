package bounded

import (
	"testing"

	"github.com/anishathalye/porcupine"
)

// TestMemory: the sets of a search grow with the square of the history, and return to the budget.
func TestMemory(t *testing.T) {
	model := porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, _, _ any) (bool, any) { return true, state },
	}
	const n = 20_000 // its sets take 50 MB
	history := make([]porcupine.Operation, n)
	for i := range history {
		history[i].Call, history[i].Return = int64(2*i), int64(2*i+1)
	}
	if b := (Budget{Steps: n, Bytes: 100e6}); !b.CheckLinearizable(model, history) || b != (Budget{Bytes: 100e6}) {
		t.Errorf("with enough memory, %+v is left", b)
	}
	if b := (Budget{Steps: 10 * n, Bytes: 50e6}); b.CheckLinearizable(model, history) || b.Bytes >= 0 || b.Steps < 0 {
		t.Errorf("with too little memory, %+v is left", b)
	}
}
