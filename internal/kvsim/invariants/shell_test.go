package invariants

import (
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
)

// TestEveryLimitIsLowered checks that some scenario lowers each field of core.Limits to a quarter of its default or
// less, or to one. Code behind a limit that no run reaches is untested.
func TestEveryLimitIsLowered(t *testing.T) {
	defaults := reflect.ValueOf(core.Limits{}.WithDefaults())
	lowered := make([]bool, defaults.NumField())
	for _, name := range ScenarioNames() {
		s := scenarioNamed(name)
		for node := range s.Servers {
			c := s.Core
			s.VaryNodeSettings(1, node, &c)
			limits := reflect.ValueOf(c.Limits.WithDefaults())
			for i := range lowered {
				lowered[i] = lowered[i] || limits.Field(i).Int() <= max(1, defaults.Field(i).Int()/4)
			}
		}
	}
	for i := range lowered {
		switch name := defaults.Type().Field(i).Name; {
		case defaults.Field(i).Int() <= 0:
			t.Errorf("core.Limits.%s has no default: give it one in WithDefaults", name)
		case !lowered[i]:
			t.Errorf("no scenario lowers core.Limits.%s: add it to lowerLimits", name)
		}
	}
}
