package invariants

import (
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestMain makes garbage collection as infrequent as in cmd/simulate. Runs have a small live heap but allocate a lot.
func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	os.Exit(m.Run())
}

// findSystem returns a scenario of this package, or a swarm that runs only mixes.
func findSystem(name string) (lab.System, error) {
	if parts := strings.Split(name, "+"); parts[0] == SwarmName {
		return Swarm(parts[1:], func(uint64, harness.Tier) lab.System { return nil })
	}
	s, err := ScenarioNamed(name)
	return s.System(), err
}

func plainSwarm() lab.System {
	system, _ := findSystem(SwarmName)
	return system
}

func parseCapsule(text string) (lab.Capsule, error) { return lab.ParseCapsule(text, findSystem) }
