package docs

import (
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/test/tutorial"
)

// TestOwnMachine follows the tutorial on state machines, whose real servers use the store's disk code.
func TestOwnMachine(t *testing.T) {
	tier.Long(t)
	tutorial.Follow(t, "../../../docs/simulator/your-own-machine.md", 3, 2)
}
