package main

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

// TestPruneRows checks that one of two rows that find the same bug stays, and that a row is not kept for a bug that it
// does not find.
func TestPruneRows(t *testing.T) {
	var rows []*scenarioSweep
	for name := range strings.FieldsSeq("base twin blind other alone covered") {
		rows = append(rows, &scenarioSweep{Name: name})
	}
	bugs := []planted.Bug{{Name: "shared", Scenario: "other"}, {Name: "rare", Scenario: "blind"}, {Name: "own", Scenario: "alone"}, {Name: "easy", Scenario: "covered"}}
	foundBy := map[string]string{"shared": "twin other", "own": "alone", "easy": "covered base"}
	var out strings.Builder
	err := pruneRedundantScenarios(&out, rows, bugs, func(r *scenarioSweep, bug *planted.Bug) (bool, error) {
		return strings.Contains(foundBy[bug.Name], r.Name), nil
	})
	const want = "covered is redundant; base finds easy alone is needed: no other scenario finds own " +
		"other is redundant; twin finds shared blind is redundant twin is needed: no other scenario finds shared"
	if got := strings.Join(strings.Fields(out.String()), " "); err != nil || got != want {
		t.Errorf("%v\n%s", err, out.String())
	}
}
