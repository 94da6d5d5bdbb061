package core_test

import (
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
)

func TestEveryLimitHasADefault(t *testing.T) {
	for field, value := range reflect.ValueOf(core.Limits{}.WithDefaults()).Fields() {
		if value.IsZero() {
			t.Errorf("%s has no default", field.Name)
		}
	}
}
