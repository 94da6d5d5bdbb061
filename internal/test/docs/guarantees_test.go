package docs

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var numbered = regexp.MustCompile(`(?m)^(?:\| )?((\d+)\. [^|\n]*[^|\n ])`)

// numberedItems returns the first line of each numbered item or table row between a heading and the next heading of
// level 2.
func numberedItems(t *testing.T, file, heading string) (items []string) {
	t.Helper()
	_, section, _ := strings.Cut("\n"+prose(t, "../../../"+file), "\n"+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for i, item := range numbered.FindAllStringSubmatch(section, -1) {
		if item[2] != strconv.Itoa(i+1) {
			t.Errorf("%s: item %d of %q has the number %s", file, i+1, heading, item[2])
		}
		items = append(items, item[1])
	}
	if len(items) == 0 {
		t.Fatalf("%s has no numbered list under %q", file, heading)
	}
	return items
}

var consistencyTable = regexp.MustCompile(`(?m)^\| setting \| writes \|.*\n(?:\|.*\n)+`)

// TestConsistencyTablesAgree checks that all copies of the table of consistency settings are identical.
func TestConsistencyTablesAgree(t *testing.T) {
	const page = "docs/store/clients.md"
	want := consistencyTable.FindString(prose(t, "../../../"+page))
	if want == "" {
		t.Fatalf("%s has no table of consistency settings", page)
	}
	copies := []string{"client/python/README.md", "client/typescript/README.md"}
	for _, file := range copies {
		got := consistencyTable.FindString(prose(t, "../../../"+file))
		if got != want {
			t.Errorf("%s has the table\n%s\nwant, as in %s:\n%s", file, got, page, want)
		}
	}
}

// TestGuaranteesAgree checks that every page that states the guarantees uses the same words.
func TestGuaranteesAgree(t *testing.T) {
	const page = "docs/store/guarantees.md"
	want := numberedItems(t, page, "## The guarantees")
	for file, heading := range map[string]string{"README.md": "## Guarantees", "SPEC.md": "## 2. Guarantees"} {
		if got := numberedItems(t, file, heading); !slices.Equal(got, want) {
			t.Errorf("%s states the guarantees\n%s\nwant, as in %s:\n%s", file, strings.Join(got, "\n"), page, strings.Join(want, "\n"))
		}
	}
	oracle := prose(t, "../../../internal/kvsim/oracle/doc.go")
	for _, guarantee := range want {
		if !strings.Contains(oracle, " "+guarantee+"\n") {
			t.Errorf("the documentation of package oracle does not state the guarantee %q", guarantee)
		}
	}
}
