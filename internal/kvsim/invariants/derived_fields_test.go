package invariants

import (
	"reflect"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// primaryFields lists, by type, the fields of a machine that cannot be derived from other fields, because they record
// events or information from peers. A new field needs either an entry here or a consistency check next to its type.
var primaryFields = map[string][]string{
	"placement":         {"nodeEnv", "configuration", "adoptedAt", "detector", "monitor", "serial"},
	"waitingCalls":      {"values"},
	"advertisedVector":  nil,
	"replicationStream": nil,
	"Store":             {"next", "expected", "changed", "limits", "traces", "intentChanges"},
	"slotTable":         {"floor", "gone", "hasClock"},
}

// emptyFields lists the derived fields that stay empty in this workload. TestRareFieldsAreChecked in package
// store corrupts them.
var emptyFields = []string{"Store.intentKeys", "slotTable.open", "slotTable.clock"}

// disturb slightly changes v, or each of its parts in turn, and reports whether notices detects a change. It restores
// v before returning.
func disturb(v reflect.Value, notices func() bool) bool {
	v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem() // makes unexported fields settable
	old := reflect.New(v.Type()).Elem()
	old.Set(v)
	defer v.Set(old)
	switch {
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if disturb(v.Field(i), notices) {
				return true
			}
		}
		return false
	case v.Kind() == reflect.Array:
		for i := range v.Len() {
			if disturb(v.Index(i), notices) {
				return true
			}
		}
		return false
	case v.CanInt():
		v.SetInt(v.Int() + 1)
	case v.CanUint():
		v.SetUint(v.Uint() + 1)
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.IsZero():
		return false
	case v.Kind() == reflect.Slice && v.Len() > 0:
		v.Set(v.Slice(0, v.Len()-1))
	default:
		v.SetZero()
	}
	return notices()
}

// partsOf calls found for each value reachable from v whose type is in primaryFields.
func partsOf(v reflect.Value, found func(reflect.Value)) {
	switch v.Kind() {
	case reflect.Pointer:
		if name := v.Type().Elem().Name(); !v.IsNil() && (name == "Store" || name == "slotTableRow" || name == "slotTable") {
			partsOf(v.Elem(), found)
		}
	case reflect.Array, reflect.Slice:
		for i := range v.Len() {
			partsOf(v.Index(i), found)
		}
	case reflect.Struct:
		if _, known := primaryFields[v.Type().Name()]; known {
			found(v)
		}
		if name := v.Type().Name(); name == "Machine" || name == "Store" || name == "replicaState" || name == "transferManager" || name == "streamReceiver" {
			for i := range v.NumField() {
				partsOf(v.Field(i), found)
			}
		}
	default:
	}
}

// TestDerivedFieldsAreChecked corrupts every derived field of real machines and expects Machine.Check to detect it.
func TestDerivedFieldsAreChecked(t *testing.T) {
	tier.Slow(t)
	open, types := map[string]bool{}, map[string]reflect.Type{}
	look := func(_ *harness.Run, o *harness.Observation) error {
		if !o.Server.IsSampledForSelfCheck() {
			return nil
		}
		m := o.Server.Machine
		partsOf(reflect.ValueOf(m).Elem(), func(part reflect.Value) {
			types[part.Type().Name()] = part.Type()
			for i := range part.NumField() {
				kind, field := part.Type().Name(), part.Type().Field(i).Name
				name := kind + "." + field
				if _, met := open[name]; met && !open[name] || slices.Contains(primaryFields[kind], field) {
					continue
				}
				open[name] = !disturb(part.Field(i), func() bool { return contradicts(m) })
			}
		})
		return m.Check()
	}
	for _, scenario := range []Scenario{scenarioNamed("membership"), scenarioNamed("expiring"), scenarioNamed("confirming"), scenarioNamed("listing")} {
		runner := NewRunner(scenario)
		runner.run.setRules([]*harness.Rule{{Name: "disturbs", At: harness.AtStep, Check: look}})
		for seed := range uint64(4) {
			if result := runner.Run(seed); result.Failure != nil {
				t.Fatalf("%s, seed %d: %s", scenario.Name, seed, result.Failure.Headline())
			}
		}
	}
	for name, unnoticed := range open {
		if unnoticed && !slices.Contains(emptyFields, name) {
			t.Errorf("nothing notices when %s is wrong", name)
		}
	}
	for name, fields := range primaryFields { // a rename in core must not switch the check off
		if types[name] == nil {
			t.Errorf("no machine has a value of type %s", name)
			continue
		}
		for _, field := range fields {
			if _, ok := types[name].FieldByName(field); !ok {
				t.Errorf("%s has no field %s", name, field)
			}
		}
	}
}

// contradicts reports whether a machine's check fails or panics.
func contradicts(m *core.Machine) (yes bool) {
	defer func() { yes = recover() != nil || yes }()
	return m.Check() != nil
}
