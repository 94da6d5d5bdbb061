package try

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/internal/try/stepper"
)

var withoutSeparators = strings.NewReplacer("_", "", "-", "")

func foldName(name string) string { return strings.ToLower(withoutSeparators.Replace(name)) }

// addSchemaHints adds the values of the database's enumerations to the hints of the fields with the same name. If path
// names the tables of some of them, it uses only those.
func addSchemaHints(fields []routes.Field, path string, enumerations []stepper.Enumeration) {
	for i := range fields {
		f := &fields[i]
		addSchemaHints(f.Fields, path, enumerations)
		var all, related []string
		for _, e := range enumerations {
			resource := strings.TrimRight(foldName(e.Table), "ies")
			if name := foldName(f.Name); f.Kind == routes.Text && (name == foldName(e.Column) || name == resource+foldName(e.Column)) {
				if all = append(all, e.Values...); strings.Contains(foldName(path), resource) {
					related = append(related, e.Values...)
				}
			}
		}
		if related != nil {
			all = related
		}
		for _, value := range slices.Backward(all) { // they are more certain than the hints from the source
			f.Hints = slices.Insert(slices.DeleteFunc(f.Hints, func(hint string) bool { return hint == value }), 0, value)
		}
	}
}
